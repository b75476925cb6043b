/** A node's receipt: how it is stored, and what an agent concludes from it and from a missing mount. */
import { readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseRecord } from '../../contract/record-text.ts';
import { missingMount } from '../../drivers/replication/data-mount.ts';
import { lastCurrentAt, mayHaveSoleCopy, raisedFloor, type Receipt } from '../../src/replication/receipt.ts';
import type { Position } from '../../src/replication/record.ts';
import { fullId, info, type Node, open, replica } from '../redis-node.ts';

const record = parseRecord('term=2 offset=100 in-sync=a,b ids=new,old');
const receiptAt = (lineage: string, offset: number): Receipt => ({
  record,
  progress: { lineage, offset, currentAt: 7 },
});
const at = (term: number, offset: number): Position => ({ term, offset, source: 'snapshot' });

test.for([
  ['the last primary is behind its receipt', 'synchronous', 'a', 'new', at(2, 149), 150],
  ['it is empty', 'synchronous', 'a', 'new', at(0, 0), 150],
  ['it has all its data', 'synchronous', 'a', 'new', at(2, 150), undefined],
  ['the receipt is of an earlier term', 'synchronous', 'a', 'old', at(1, 149), undefined],
  ['a standby has lost what it had not synced', 'synchronous', 'b', 'new', at(2, 149), undefined],
  ['Redis has restarted from its snapshot', 'asynchronous', 'a', 'new', at(2, 149), undefined],
] as const)('the raised floor, if %s', ([, guarantee, self, lineage, own, floor]) => {
  expect(raisedFloor(guarantee, { self, receipt: receiptAt(lineage, 150) }, record, own)).toBe(floor);
});

test('a server may have the only copy if it was alone, if its term was lost, or after a forced promotion', () => {
  const receipts = [undefined, receiptAt('old', 1), { ...receiptAt('old', 1), wasAlone: true }, receiptAt('lost', 1)];
  expect(receipts.map((one) => mayHaveSoleCopy(one, record))).toEqual([false, false, true, true]);
  expect(mayHaveSoleCopy(receiptAt('old', 1), { ...record, forced: 2 })).toBe(true);
});

test('the time of a receipt does not apply to older data', () => {
  const positions = [at(2, 150), at(2, 149), at(1, 900), at(0, 900)];
  expect(positions.map((own) => lastCurrentAt(receiptAt('new', 150), record, own))).toEqual([
    7,
    undefined,
    undefined,
    undefined,
  ]);
});

test.for([
  ['the last mount is missing', { directory: '/absent/db', point: '/absent' }, '', '/absent'],
  ['the data directory has been changed', { directory: '/absent/old', point: '/absent' }, '', undefined],
  ['a new node lacks a mount of /etc/fstab', undefined, '/dev/a / ext4 rw\n/dev/b /absent ext4 nofail', '/absent'],
  ['that mount only has a similar name', undefined, '/dev/b /abs ext4 nofail', undefined],
  [
    'the data has always been below it',
    { directory: '/absent/db', point: '/' },
    '/dev/b /absent ext4 nofail',
    undefined,
  ],
] as const)('the missing mount, if %s', async ([, last, fstab, point]) => {
  expect(await missingMount('/absent/db', last, fstab)).toBe(point);
});

const following = {
  'db-position@a': 'primary',
  'a.INFO': info({ role: 'master', master_replid: fullId('new'), master_repl_offset: 500 }),
};
const follows = (node: Node) => node.read('commands')?.includes('REPLICAOF a 6379');

describe('a server that has started without its mount', () => {
  const unmounted = {
    '127.0.0.1.INFO': info({ ...replica, db0: 'keys=0' }),
    'run/redis-db/unmounted': '/absent',
    'run/redis-db/receipt': JSON.stringify(receiptAt('new', 150)),
    record: 'term=2 offset=100 in-sync=a ids=new,old',
  };
  const moved = info({ ...replica, master_replid: fullId('new'), master_repl_offset: 150 });

  test.for([
    ['does not copy the data', {}, {}, false],
    ['copies it on request', { 'request@b': 'rejoin' }, {}, true],
    [
      'copies it if a strict primary has no other standby',
      { 'replication-db@c': 'broken: x' },
      { strict: 'true' },
      true,
    ],
    ['does not if it has another', { 'replication-db@c': 'in-sync' }, { strict: 'true' }, false],
    ['follows if its data has been moved', { '127.0.0.1.INFO': moved }, {}, true],
  ] as const)('%s', async ([, files, parameters, expected]) => {
    const node = await open({ ...following, ...unmounted, ...files });
    await node.act('monitor', {}, parameters);
    expect([follows(node), node.read('replication-db@b')?.startsWith('broken: /absent is not mounted')]).toEqual([
      expected,
      !expected,
    ]);
  });

  test('answers in an election, but is not promoted, even as the only server', async () => {
    const node = await open({ ...unmounted, record: 'term=2 offset=100 in-sync=b ids=new,old' });
    await node.act('monitor', { clone_max: '1' });
    expect([node.read('db-position@b'), node.read('score@b')]).toEqual(['0 0 snapshot', '-INFINITY']);
  });
});

test.for([
  ['false', false],
  ['true', true],
] as const)(
  'with strict=%s, a replica that cannot keep discarded writes permanently follows: %s',
  async ([strict, expected]) => {
    const node = await open({
      ...following,
      ...Object.fromEntries([1, 2, 3].map((one) => [`data/systole-kept-${one}Z/dump.rdb`, 'old'])),
      '127.0.0.1.INFO': info({ ...replica, master_replid: fullId('old'), master_repl_offset: 300 }),
      record: 'term=2 offset=100 in-sync=a ids=new,old forced=2',
    });
    await node.act('monitor', {}, { strict });
    expect([follows(node), node.read('data/systole-last-failover/dump.rdb') !== undefined]).toEqual([
      expected,
      expected,
    ]);
  },
);

test('a state directory that cannot be written is logged once, and fails no action', async () => {
  const node = await open({ ...following, '127.0.0.1.INFO': info(replica), state: 'not a directory' });
  const logs: string[] = [];
  const monitor = async (): Promise<boolean> => {
    const { status, stderr } = await node.act('monitor');
    expect(status).toBe(0);
    return logs.push(stderr) > 0;
  };
  for (const _ of [1, 2, 3]) await monitor();
  expect([follows(node), logs.join().match(/cannot write \S+: ENOTDIR/gu)?.length]).toEqual([true, 1]);
  rmSync(join(node.work, 'state'));
  await monitor();
  await expect
    .poll(() => JSON.parse(readlinkSync(join(node.work, 'state/receipts/redis-db'))) as unknown)
    .toEqual({ record });
});
