/** The volume agent's actions that prepare, erase and locate a disk outside the cluster. */
import { describe, expect, test } from 'vitest';
import { type Machine, ownId, useMachines } from './machine.ts';

const { secondary, stopped } = useMachines();

const withEmptyDisk = (): Machine => stopped().addDisk('sdb');
function initialized(): Machine {
  const node = withEmptyDisk();
  expect(node.run('initialize').code).toBe(0);
  return node;
}

describe('initialize', () => {
  test("writes the copy's ID to an empty disk, and syncs it", () => {
    const node = withEmptyDisk();
    expect(node.run('initialize').calls.at(-1)).toBe('sync -d /dev/sdb');
    expect(node.disk()).toMatchObject({ id: ownId, state: 'Inconsistent' });
  });

  test('leaves a disk that already has the copy unchanged', () => {
    const node = stopped();
    const before = node.disk();
    expect([node.run('initialize').code, node.disk()]).toEqual([0, before]);
  });

  const blank = '0000000000000004:0000000000000000:0000000000000000:0000000000000000';
  test.for([
    ['a file system', { fileSystem: 'xfs' }, 128, 'signature of type xfs'],
    ['another copy', { id: '1111111111111111', generation: blank }, 128, 'signature of type drbd'],
    [
      "another DRBD resource's data",
      { id: '0000000000000000', generation: `1${blank.slice(1)}` },
      128,
      'signature of type drbd',
    ],
    [
      'blank metadata and a file system',
      { id: '0000000000000000', generation: blank, fileSystem: 'ext4' },
      128,
      'not empty',
    ],
    ['a user', { held: 'yes' }, 128, 'Device or resource busy'],
    ['no room for the metadata', {}, 65, 'too small'],
  ] as const)('refuses a disk with %s', ([, state, sizeMib, text]) => {
    const node = stopped().addDisk('sdb', state, sizeMib);
    const before = node.disk();
    expect(node.run('initialize').reason).toContain(text);
    expect(node.disk()).toEqual(before);
  });

  test('refuses a missing disk', () => {
    expect(stopped().removeDisk('sdb').run('initialize').reason).toBe('/dev/sdb is not a block device');
  });
});

describe('format', () => {
  test('creates the file system, limits the size, marks the copy as the source, and mounts it', () => {
    const node = initialized();
    expect([node.run('format').code, node.mountPoints]).toEqual([0, ['/run/systole-volumes/wiki']]);
    expect(node.disk()).toMatchObject({ fileSystemMib: '64', sectors: '131072', state: 'Consistent' });
    expect([node.run('format').code, node.run('stop').code, node.mountPoints]).toEqual([0, 0, []]);
  });

  test('never formats a copy twice', () => {
    const node = initialized();
    node.run('format');
    node.write('run/systole-volumes/wiki/page', 'text').run('stop');
    expect([node.run('format').code, node.read('run/systole-volumes/wiki/page')]).toEqual([0, 'text']);
  });

  test('refuses a copy that has been replicated, because writes would bypass DRBD', () => {
    const node = stopped();
    expect(node.run('format').reason).toContain('has already been replicated');
    expect(node.mountPoints).toEqual([]);
  });

  test("refuses a disk that has another copy's ID, even if it is blank", () => {
    const node = initialized().setDisk('sdb', { id: '1111111111111111' });
    const before = node.disk();
    expect([node.run('format').code, node.disk()]).toEqual([1, before]);
  });

  test('refuses a volume that the cluster is running', () => {
    expect(secondary().run('format').reason).toContain('already running');
  });

  test('a start unmounts the disk that the set-up has left mounted', () => {
    const node = initialized().hurry();
    node.run('format');
    expect([node.run('start').code, node.mountPoints, node.drbd.up]).toEqual([0, [], 'yes']);
  });
});

describe('erase', () => {
  test("removes the signatures of the copy's disk, even while the set-up has it mounted", () => {
    const node = initialized();
    node.run('format');
    expect(node.run('erase').code).toBe(0);
    expect(node.disk()).toMatchObject({ id: '', fileSystem: '' });
  });

  test('removes what an interrupted initialization has left', () => {
    const node = withEmptyDisk().fail('drbdmeta * write-dev-uuid *');
    node.run('initialize');
    expect([node.disk().id, node.run('erase').code, node.disk().id]).toEqual(['0000000000000000', 0, '']);
  });

  test.for(['1111111111111111', '0000000000000000', ''])('leaves data alone whose ID is "%s"', (id) => {
    const node = stopped().setDisk('sdb', { id });
    const before = node.disk();
    expect([node.run('erase').code, node.disk()]).toEqual([0, before]);
  });

  test('fails if neither wipefs nor drbdmeta removes the ID', () => {
    const node = stopped()
      .after('wipefs --all /dev/sdb', { shell: `store disks/sdb id=${ownId}` })
      .fail('drbdmeta * wipe-md');
    expect([node.run('erase').code, node.disk().id]).toEqual([1, ownId]);
  });

  test('refuses the disk of a started volume, even while DRBD has detached it', () => {
    const node = secondary().set({ drbd: { disk: 'Diskless' } });
    expect([node.run('erase').code, node.disk().id]).toEqual([1, ownId]);
  });
});

describe('locate', () => {
  test('prints the device that has the copy', () => {
    const node = stopped();
    node.addDisk('sdc', node.disk('sdb')).addDisk('sdb');
    expect(node.run('locate')).toMatchObject({ code: 0, stdout: '/dev/sdc\n' });
  });

  test.for([
    [{ state: 'Inconsistent' }, 'incomplete'],
    [{ id: '1111111111111111' }, 'no disk has the copy'],
  ] as const)('refuses a disk with %o', ([state, text]) => {
    const { code, stdout, reason } = stopped().setDisk('sdb', state).run('locate');
    expect([code, stdout]).toEqual([1, '']);
    expect(reason).toContain(text);
  });
});
