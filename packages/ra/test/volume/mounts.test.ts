/** Mounting and releasing a volume, its file system's health, and its secret. `contract/volume-file-system.test.ts` uses a real kernel. */
import { describe, expect, test } from 'vitest';
import { disconnected, type Machine, useMachines } from './machine.ts';

const { stopped, secondary, primary } = useMachines();

const [promoted, failedPromoted, degradedPromoted] = [8, 9, 191];
const errorCount = 'sys/fs/ext4/drbd100/errors_count';
const configurationOf = (node: Machine): string | undefined => node.read('etc/drbd.d/systole-wiki.res');

describe('a secondary that could not mount the volume', () => {
  test.for<[string, (node: Machine) => unknown]>([
    ['is not empty', (node) => node.write('../srv/wiki/.flag', '')],
    ['is not a directory', (node) => node.remove('../srv/wiki').write('../srv/wiki', '')],
    ['ext4 cannot be loaded', (node) => node.write('proc/filesystems', '').fail('modprobe ext4')],
    ['mount is missing', (node) => node.uninstall('mount')],
  ])('reports "%s", but neither fails nor gives up its promotion score', ([text, arrange]) => {
    const node = secondary();
    arrange(node);
    expect(node.run('monitor').code).toBe(0);
    expect(node.replication).toMatch(new RegExp(`^broken: cannot be promoted: .*${text}`, 'u'));
    expect(node.score).toBe('100');
  });

  test('is in sync again when the obstacle is gone, and needs no existing mount point', () => {
    const node = secondary().write('../srv/wiki/flag', '');
    node.run('monitor');
    node.remove('../srv/wiki').run('monitor');
    expect(node.replication).toBe('in-sync');
    expect(node.run('promote').code).toBe(0);
  });

  test('reports a problem of its replication first', () => {
    const node = secondary().write('../srv/wiki/flag', '').set({ drbd: disconnected });
    node.run('monitor');
    expect(node.replication).not.toContain('cannot be promoted');
  });

  test('never hides the files in its mount point', () => {
    const node = secondary().write('../srv/wiki/flag', '');
    expect(node.run('promote')).toMatchObject({ code: 1, reason: expect.stringContaining('is not empty') as string });
    expect(node.mountPoints).not.toContain(node.directory);
  });
});

describe('file system errors', () => {
  test('an intact file system is not checked', () => {
    expect(secondary().run('promote').calls.join('\n')).not.toContain('e2fsck');
  });

  test.for(['superblock', 'journal'])('an error in the %s is repaired through DRBD, before the mount', (errors) => {
    const node = secondary().setDisk('sdb', { errors });
    expect(node.run('promote').calls).toContain('e2fsck -p /dev/drbd100');
    expect(node.disk().errors).toBe('');
    expect(node.run('monitor').code).toBe(promoted);
  });

  test('a file system that has not been repaired is mounted, and is degraded until it has been', () => {
    const node = secondary().setDisk('sdb', { errors: 'superblock' }).before('e2fsck *', { shell: 'exit 4' });
    expect(node.run('promote').code).toBe(0);
    expect(node.run('monitor')).toMatchObject({
      code: degradedPromoted,
      reason: expect.stringContaining('e2fsck') as string,
    });
    node.clearHooks().run('demote');
    node.run('promote');
    expect(node.run('monitor').code).toBe(promoted);
  });

  test('a new error fails the monitor, although the mount table shows nothing', () => {
    expect(primary().write(errorCount, '1\n').run('monitor').code).toBe(failedPromoted);
  });

  test('errors from before the mount do not fail the monitor', () => {
    const node = secondary().write(errorCount, '3\n');
    node.run('promote');
    expect(node.run('monitor').code).toBe(degradedPromoted);
  });

  test('after an upgrade in place, only later errors fail the monitor', () => {
    const node = primary().remove('run/resource-agents/volume-wiki/errors-at-mount').write(errorCount, '3\n');
    expect(node.run('probe').code).toBe(degradedPromoted);
    expect(node.write(errorCount, '4\n').run('monitor').code).toBe(failedPromoted);
  });
});

test('a nearly full volume is degraded until it clearly has room again', () => {
  const node = primary();
  const monitorAt = (usedSpacePercent: string) => node.setDisk('sdb', { usedSpacePercent }).run('monitor').code;
  expect(['89', '90', '89', '87'].map(monitorAt)).toEqual([promoted, degradedPromoted, degradedPromoted, promoted]);
  expect(node.setDisk('sdb', { usedInodesPercent: '95' }).run('monitor').reason).toContain('running out of inodes');
});

describe('a demotion', () => {
  const signalsIn = (calls: readonly string[]): readonly string[] => calls.filter((call) => call.startsWith('kill '));

  test('terminates the users of the volume gracefully first', () => {
    const node = primary().addUser(50).addUser(60, 'TERM');
    const { code, calls } = node.run('demote');
    expect([code, node.drbd.role]).toEqual([0, 'Secondary']);
    expect([...new Set(signalsIn(calls))]).toEqual(['kill -s TERM 50', 'kill -s TERM 60', 'kill -s KILL 60']);
  });

  test('never signals init, and reports why the device is still in use', () => {
    const { code, reason, calls } = primary().addUser(1).run('demote', { CRM_meta_timeout: '1000' });
    expect([code, signalsIn(calls)]).toEqual([1, []]);
    expect(reason).toMatch(/is still in use: .*target is busy/u);
  });

  test('terminates a namespace only after it could not be unmounted', () => {
    const node = primary().write('proc/70/comm', 'sandbox\n').write('proc/70/mountinfo', '30 1 147:100 / /data rw\n');
    const { code, calls } = node.fail('drbdsetup secondary *', { last: 1 }).run('demote');
    expect(code).toBe(0);
    expect(calls.flatMap((call) => /^(?:perl|kill)/u.exec(call) ?? [])).toEqual(['perl', 'kill']);
  });
});

describe('the secret', () => {
  const derived = { secret: '' };

  test("comes from the daemon unless it is a parameter, and follows the cluster key's rotation", () => {
    const node = stopped().write('run/systole/volume-secret', 'abc\n');
    expect(node.run('start', derived).code).toBe(0);
    expect(configurationOf(node)).toContain('shared-secret "abc-100"');
    node.write('run/systole/volume-secret', 'def\n').run('monitor', derived);
    expect(configurationOf(node)).toContain('shared-secret "def-100"');
    node.run('monitor', { secret: 'given' });
    expect(configurationOf(node)).toContain('shared-secret "given"');
  });

  test('is needed to start, but a running volume continues without it', () => {
    expect(stopped().run('start', derived).reason).toContain('cannot read the replication secret');
    const node = primary();
    const before = configurationOf(node);
    expect(node.run('monitor', derived).code).toBe(promoted);
    expect(configurationOf(node)).toBe(before);
  });

  test.for(['', 'lrm://'])('is not needed to copy the data back, if the parameter is %j', (secret) => {
    expect(stopped().run('locate', { secret })).toMatchObject({ code: 0, stdout: '/dev/sdb\n' });
  });
});
