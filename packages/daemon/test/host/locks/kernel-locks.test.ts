/** Checks what is written to the kernel, using a directory in place of its configfs and sysfs files. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { readQuestion, withAnswer } from '../../../src/host/locks/file-lock-device.ts';
import { KernelFiles, socketAddress } from '../../../src/host/locks/kernel-files.ts';
import { KernelLocks } from '../../../src/host/locks/kernel-locks.ts';
import type { NodeInput } from '../../../../node/src/index.ts';
import { nodeIdOf } from '@systole/kernel';

describe('an address', () => {
  test("is encoded in the kernel's format", () => {
    expect([...socketAddress('10.1.2.3').subarray(0, 8)]).toEqual([2, 0, 0, 0, 10, 1, 2, 3]);
    const ipv6 = socketAddress('fd00::1:2%eth0');
    expect(ipv6.length).toBe(128);
    expect([...ipv6.subarray(0, 2), ...ipv6.subarray(8, 10), ...ipv6.subarray(20, 24)]).toEqual([
      10, 0, 0xfd, 0, 0, 1, 0, 2,
    ]);
  });
});

describe('a byte-range lock request', () => {
  const question = Buffer.alloc(64);
  question.writeUInt8(1, 12); // lock
  question.writeUInt8(1, 13); // exclusive
  question.writeUInt32LE(77, 16);
  question.writeUInt32LE(5, 28);
  question.writeBigUInt64LE(0xffff_8880_1234_5678n, 56);
  question.writeBigUInt64LE(9n, 48);

  test('is decoded, and encoded again with its reply', () => {
    const { space, request } = readQuestion(question);
    expect(space).toBe(5);
    expect(request).toEqual({
      what: 'lock',
      file: '0',
      owner: String(0xffff_8880_1234_5678n),
      pid: 77,
      start: '0',
      end: '9',
      isExclusive: true,
      isPatient: false,
      isClose: false,
    });
    expect(withAnswer(question, { type: 'refused' }, () => 0).readInt32LE(24)).toBe(-11);
    expect(withAnswer(question, { type: 'done' }, () => 0)).toEqual(question);
    const by = { node: 'n2', owner: '1', pid: 8, start: '3', end: '4', isExclusive: false };
    const held = withAnswer(question, { type: 'held', by }, () => 2);
    expect([held.readInt32LE(24), held.readInt32LE(20), held.readUInt32LE(16), held.readBigUInt64LE(40)]).toEqual([
      1,
      2,
      8,
      3n,
    ]);
  });
});

describe('the kernel', () => {
  let root = '';
  let given: NodeInput[] = [];
  let problems: string[] = [];
  let locks: KernelLocks;

  const sys = (path: string): string => join(root, 'sys/kernel', path);
  const peers = (): readonly string[] => readdirSync(sys('config/dlm/cluster/comms')).toSorted();

  const open = (): KernelLocks => {
    const [inputs, reported] = [given, problems]; // captured, so that late callbacks cannot reach another test
    return new KernelLocks({
      self: 'n1',
      clusterName: 'web',
      ownAddress: () => '10.0.0.1',
      directory: join(root, 'run'),
      files: new KernelFiles(join(root, 'sys')),
      events: undefined,
      device: join(root, 'dlm_plock'),
      give: (input) => void inputs.push(input),
      problem: (text) => void reported.push(text),
    });
  };
  /** Simulates a kernel request, which arrives through the helper program. */
  const asks = (action: string, space: string): void => {
    mkdirSync(sys(`dlm/${space}`), { recursive: true });
    appendFileSync(join(root, 'run/events'), `KERNEL[1.5] ${action.padEnd(8)} /kernel/dlm/${space} (dlm)\n`);
  };

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'systole-locks-'));
    [given, problems] = [[], []];
    for (const directory of ['comms', 'spaces/fs/nodes'])
      mkdirSync(sys(`config/dlm/cluster/${directory}`), { recursive: true });
    mkdirSync(sys('dlm'), { recursive: true });
    writeFileSync(join(root, 'dlm_plock'), '');
    locks = open();
  });

  afterEach(() => {
    locks.close();
    rmSync(root, { recursive: true, force: true });
  });

  test('is configured once the service is enabled, and its requests are forwarded', async () => {
    writeFileSync(
      join(root, 'run/events'),
      'monitor will print the received events for:\nKERNEL - the kernel uevent\n',
    );
    await vi.waitFor(() => expect(peers()).toEqual([String(nodeIdOf('n1'))]));
    expect(readFileSync(sys('config/dlm/cluster/cluster_name'), 'utf8')).toBe('web');
    asks('online', 'fs');
    await vi.waitFor(() => expect(given).toEqual([{ type: 'wanted', space: 'fs', want: 'join' }]));
    expect(problems).toEqual([]);
  });

  test('has its pending requests picked up by a restarted daemon', async () => {
    asks('online', 'fs');
    asks('online', 'gone');
    rmSync(sys('dlm/gone'), { recursive: true });
    locks.begin();
    await vi.waitFor(() => expect(given).toEqual([{ type: 'wanted', space: 'fs', want: 'join' }]));
  });

  test('is still served if state cannot be saved', async () => {
    asks('online', 'fs');
    rmSync(join(root, 'run'), { recursive: true });
    locks.do({ type: 'saveLocks', spaces: {} });
    locks.do({ type: 'saveFileLocks', note: { type: 'all', tables: [], asked: [] } });
    const members = [{ node: 'n1', boot: 'a', address: '10.0.0.1' }];
    locks.do({ type: 'startLocks', space: 'fs', isNew: true, died: {}, members });
    await vi.waitFor(() => expect(existsSync(sys('dlm/fs/event_done'))).toBe(true));
    expect(problems[0]).toContain('ENOENT');
  });

  test('identifies peers by boot, and a dead peer is removed before the others continue', async () => {
    asks('online', 'fs');
    const member = (node: string, boot: string) => ({ node, boot, address: '10.0.0.9' });
    const start = { type: 'startLocks', space: 'fs', isNew: true, died: {} } as const;
    locks.do({ ...start, members: [member('n1', 'a'), member('n2', 'b')] });
    const [n1, n2] = ['n1', 'n2'].map((node) => String(nodeIdOf(node)));
    await vi.waitFor(() => expect(existsSync(sys('dlm/fs/event_done'))).toBe(true));
    expect(new Set(peers())).toEqual(new Set([n1, n2]));
    expect(locks.saved.has).toEqual(['fs']);
    // In configfs, attribute files disappear with their directory. Here they must be removed explicitly.
    for (const directory of [`comms/${n2}`, `spaces/fs/nodes/${n2}`])
      for (const file of readdirSync(sys(`config/dlm/cluster/${directory}`)))
        rmSync(sys(`config/dlm/cluster/${directory}/${file}`));
    locks.do({ ...start, isNew: false, members: [member('n1', 'a')], died: { n2: 'b' } });
    await vi.waitFor(() => expect(peers()).toEqual([n1]));
    await vi.waitFor(() => expect(readdirSync(sys('config/dlm/cluster/spaces/fs/nodes'))).toEqual([n1]));
    expect(problems).toEqual([]);
  });
});
