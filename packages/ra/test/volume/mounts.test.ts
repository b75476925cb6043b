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
    expect(node.replicationCodes).toEqual(['not-promotable']);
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

describe("a primary's monitor", () => {
  function swapping(usedKib: number, directory?: string) {
    const node = primary().write('proc/meminfo', 'MemTotal: 9000 kB\nMemAvailable: 4000 kB\n');
    node.write('proc/swaps', `${directory ?? node.directory}/swap\\040file\tfile\t8188\t${usedKib}\t-2\n`);
    const { code, reason, calls } = node.run('monitor');
    return { node, code, reason, disabled: calls.filter((call) => call.includes('swapoff ')) };
  }

  test('disables a swap file on the volume before a demotion has to', () => {
    const { node, code, reason, disabled } = swapping(2000);
    expect([code, reason]).toEqual([degradedPromoted, expect.stringContaining('is being disabled')]);
    expect(disabled.at(-1)).toContain(`swapoff ${node.directory}/swap file`);
    expect(node.write('proc/swaps', '').run('monitor').code).toBe(promoted);
  });

  test('only reports one whose contents would exhaust the memory', () => {
    expect(swapping(2001)).toMatchObject({
      code: degradedPromoted,
      reason: expect.stringContaining('too full') as string,
      disabled: [],
    });
  });

  test('leaves a swap file on another disk alone', () => {
    expect(swapping(0, '/var')).toMatchObject({ code: promoted, disabled: [] });
  });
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

  test('disables a swap file on the volume, and no other', () => {
    const node = primary();
    const swaps = [`${node.directory}/swap\\040file`, `${node.directory}2/swap`];
    node.write('proc/swaps', swaps.map((path) => `${path}\tfile\t8188\t0\t-2\n`).join(''));
    const { code, calls } = node.fail('umount --all-targets *', { last: 1 }).run('demote');
    expect([code, ...calls.filter((call) => call.startsWith('swapoff'))]).toEqual([
      0,
      `swapoff ${node.directory}/swap file`,
    ]);
  });

  test('unmounts an overlay that has a layer on the volume, and terminates its users', () => {
    const node = primary().write('proc/80/comm', 'build\n');
    node.after('umount --all-targets *', { shell: 'echo "7f00-7f01 r--s 0 08:01 12 /merged/tool" >proc/80/maps' });
    const overlays = [
      `40 1 0:45 / /merged rw - overlay overlay rw,lowerdir=/base:${node.directory}/layer,upperdir=/up,workdir=/work`,
      '41 1 0:46 / /other rw - overlay overlay rw,lowerdir=/base:/layer',
    ];
    node.after('umount --all-targets *', { shell: `echo '${overlays.join('\n')}' >proc/self/mountinfo` });
    node.before('umount --recursive *', { shell: '[ -d proc/80 ] && exit 32; exit 0' });
    const { code, calls } = node.fail('drbdsetup secondary *', { last: 2 }).run('demote');
    expect([code, ...calls.filter((call) => /^(?:kill|umount --recursive)/u.test(call))]).toEqual([
      0,
      'umount --recursive /merged',
      'kill -s TERM 80',
      'umount --recursive /merged',
    ]);
  });

  test.for([
    [1, ['exportfs -f']],
    [4, ['exportfs -f', 'rpc.nfsd 0', 'rpc.nfsd 8']],
  ] as const)('with an NFS export that is busy for %i rounds, runs %j', ([last, expected]) => {
    const node = primary().write('proc/fs/nfsd/threads', '8\n');
    node.write('proc/net/rpc/nfsd.export/content', `${node.directory}/files\t*(rw)\n`);
    const { code, calls } = node.fail('umount --all-targets *', { last }).run('demote');
    expect([code, ...new Set(calls.filter((call) => /^(?:exportfs|rpc)/u.test(call)))]).toEqual([0, ...expected]);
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
