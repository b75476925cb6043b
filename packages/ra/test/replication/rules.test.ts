/** Examples of the replication core's decisions. */
import { expect, test } from 'vitest';
import { objectionTo, objectionWithoutPrimary } from '../../src/replication/election.ts';
import { type Guarantee, parseAnnouncement } from '../../src/replication/record.ts';
import { parseRecord } from '../../contract/record-text.ts';
import { redisPosition, redisRelation } from '../../src/replication/redis-position.ts';
import { planRejoin } from '../../src/replication/rejoin.ts';

function eligible(guarantee: Guarantee, members: string, voters: string, servers: string, isStrict = true): string {
  const fields = `term=5 offset=100 in-sync=${members.replaceAll(' ', ',')} voters=${voters.replaceAll(' ', ',')}`;
  const record = parseRecord(members === '' ? 'none' : fields);
  const announcements = new Map(
    servers.split(', ').map((line) => [line.slice(0, 1), parseAnnouncement(line.slice(2)) ?? 'primary'] as const),
  );
  return [...announcements.keys()]
    .filter((node) => objectionTo({ guarantee, isStrict, record, announcements, expected: 3 }, node) === undefined)
    .join(' ');
}

/** `servers` are separated by commas. The record has term 5 and offset 100, and there are three instances. */
test.each([
  ['the highest offset', 'a b c', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['any of equal replicas', 'a b c', 'b 5 200 memory, c 5 200 memory', 'b c'],
  ['the later term, whatever its offset', 'a b c', 'b 4 900 memory, c 5 200 memory', 'c'],
  ['no stale replica', 'a', 'b 5 50 memory, c 0 0 snapshot', ''],
  ['a replica that has only just caught up', 'a b', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['no replica that has restarted, while the primary is missing', 'a b', 'b 5 200 snapshot', ''],
  ['a replica, not a primary that has restarted empty', 'a b', 'a 0 0 snapshot, b 5 200 memory', 'b'],
  ['a replica, not a primary whose log may lack its end', 'a b', 'a 5 200 aof, b 5 200 memory', 'b'],
  ['neither an empty primary nor a stale replica', 'a', 'a 0 0 snapshot, b 5 50 memory, c 0 0 snapshot', ''],
  ['no primary with old data, while a replica is missing', 'a', 'a 5 20 snapshot, b 0 0 snapshot', ''],
  ['a primary with old data, if there is none newer', 'a', 'a 5 20 snapshot, b 0 0 snapshot, c 4 9 snapshot', 'a'],
  ['a lone primary that has kept its data', 'a', 'a 5 100 aof', 'a'],
  ['no restarted server, while another is loading', 'a', 'a 5 100 aof, b loading', ''],
  ['the newest snapshot after a cold start', 'a b c', 'a 5 110 snapshot, b 5 130 snapshot, c 0 0 snapshot', 'b'],
  ["the primary's log after a cold start", 'a b c', 'a 5 130 aof, b 5 130 aof, c 5 120 aof', 'a'],
  ["the primary's log, if one replica confirms it", 'a b c', 'a 5 130 aof, b 5 120 aof', 'a'],
  ["not the primary's log alone", 'a b c', 'a 5 130 aof, b 0 0 snapshot', ''],
  ["not the primary's snapshot, while a replica is missing", 'a b c', 'a 5 130 snapshot, b 5 120 snapshot', ''],
  ["a replica's longer log, while another is missing", 'a b c', 'a 5 110 aof, b 5 130 aof', 'b'],
  ["no replica's snapshot, while another is missing", 'a b c', 'a 5 110 aof, b 5 130 snapshot', ''],
  ["a replica's log, if the primary's is shorter", 'a b c', 'a 5 110 aof, b 5 130 aof, c 5 120 aof', 'b'],
  ["the primary's log, if it was ahead of a replica that left", 'a', 'a 5 100 aof, b 5 114 aof, c 5 9 aof', 'a'],
  ['neither a restored primary nor a replica that left', 'a', 'a 5 50 aof, b 5 90 aof, c 5 9 aof', ''],
  ['the server that has data at the first start', '', 'a 0 0 snapshot, b 0 7 snapshot, c 0 0 snapshot', 'b'],
  ['no empty server at the first start, while another is missing', '', 'b 0 0 snapshot, c 0 0 snapshot', ''],
  ['no server with data at the first start, while another is missing', '', 'a 0 7 snapshot, b 0 0 snapshot', ''],
])('the asynchronous election chooses %s', (_name, members, servers, expected) => {
  expect(eligible('asynchronous', members, '', servers)).toBe(expected);
});

test.each([
  ['the newest voter', 'a b c', 'b c', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['nobody while a voter is missing', 'a b c', 'b c', 'b 5 200 memory', ''],
  ['nobody while a voter that is not in sync is missing', 'a b', 'b c', 'b 5 200 memory', ''],
  ['the only voter', 'a b', 'b', 'b 5 200 memory', 'b'],
  ['no voter of a primary that was alone', 'a', 'b', 'b 5 200 memory', ''],
  ['nobody if a voter has restarted, and the primary is missing', 'a b c', 'b c', 'b 5 200 memory, c 5 9 snapshot', ''],
  ['the newest if all have answered', 'a b c', 'b c', 'a 5 9 snapshot, b 5 200 memory, c 5 9 snapshot', 'b'],
  ['a standby that has all of a demoted primary', 'a b', 'b c', 'a 5 200 memory, b 5 200 memory', 'a b'],
  ['no primary that has lost recorded writes', 'a', '', 'a 5 20 snapshot, b 5 9 memory, c 5 9 memory', ''],
])('the strict election chooses %s', (_name, members, voters, servers, expected) => {
  expect(eligible('synchronous', members, voters, servers)).toBe(expected);
});

test.each([
  ['the newest voter', 'a b c', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['nobody while a voter has restarted and the primary is missing', 'a b c', 'b 5 200 memory, c 5 9 snapshot', ''],
  ['no restarted standby if the primary is empty', 'a b c', 'a 0 0 snapshot, b 5 150 snapshot, c 5 200 snapshot', ''],
  ['nobody if the primary is behind a restarted standby', 'a b c', 'a 5 150 snapshot, b 5 200 snapshot', ''],
  ['nobody if all are behind the record', 'a b c', 'a 5 90 snapshot, b 5 90 snapshot, c 5 90 snapshot', ''],
  ['the last primary if one member confirms it', 'a b c', 'a 5 200 snapshot, b 5 190 snapshot', 'a'],
  ['not the last primary alone', 'a b c', 'a 5 200 snapshot', ''],
  ['not the last primary beside an empty member', 'a b c', 'a 5 200 snapshot, b 0 0 snapshot', ''],
  ['not the last primary beside a standby that was not in sync', 'a b', 'a 5 200 snapshot, c 5 150 snapshot', ''],
  ['the last primary if all standbys are empty', 'a b c', 'a 5 200 snapshot, b 0 0 snapshot, c 0 0 snapshot', 'a'],
  ['a primary that was alone', 'a', 'a 5 200 snapshot', 'a'],
  ['a standby that equals the last primary', 'a b c', 'a 5 200 snapshot, b 5 200 memory, c 5 9 snapshot', 'b'],
  ['no standby whose data may not match its log', 'a b c', 'a 5 200 snapshot, b 5 200 aof, c 5 200 snapshot', 'a c'],
])('without synced standbys, the election chooses %s', (_name, members, servers, expected) => {
  expect(eligible('synchronous', members, 'b c', servers, false)).toBe(expected);
});

test.each([
  ['both voters are intact', 'a,b', { b: true, c: true }, undefined],
  ['the other voter has restarted', 'a,b', { b: true, c: false }, /wait for a, because c has stopped or restarted/u],
  ['the other voter is missing', 'a,b,c', { b: true }, /wait for a, because c/u],
  ['it is not in sync', 'a', { b: true, c: true }, /not in sync/u],
])('the prediction for a standby, if %s', (_name, members, following, expected) => {
  const record = parseRecord(`term=5 offset=100 in-sync=${members} voters=b,c`);
  const election = {
    guarantee: 'synchronous',
    isStrict: false,
    record,
    announcements: new Map(),
    expected: 3,
  } as const;
  expect(objectionWithoutPrimary(election, new Map(Object.entries(following)), 'b')).toEqual(
    expected && expect.stringMatching(expected),
  );
});

test('a stale server names a newer one, so that the operator is not advised to force the wrong server', () => {
  const record = parseRecord('term=5 offset=100 in-sync=b,c voters=c');
  const announcements = new Map([
    ['a', { term: 4, offset: 90, source: 'snapshot' }],
    ['c', { term: 5, offset: 120, source: 'snapshot' }],
  ] as const);
  const objections = ['a', 'c'].map((node) =>
    objectionTo({ guarantee: 'synchronous', isStrict: false, record, announcements, expected: 3 }, node),
  );
  expect(objections.map((one) => [one?.awaits, one?.newer])).toEqual([
    ['data', 'c'],
    ['data', undefined],
  ]);
});

/** The primary's ID is `new`. It took over from `old` after offset 200. */
test.each([
  ['no data', 'other 0 0 snapshot', 0, 'replace'],
  ['data that this primary wrote', 'new 5 900 aof', 1, 'replace'],
  ['data from before the failover', 'old 4 200 memory', 1, 'replace'],
  ['writes that the primary never received', 'old 4 201 memory', 1, 'writes'],
  ['an append-only file that may be ahead of its recorded offset', 'old 4 100 aof', 1, 'writes'],
  ['data of an earlier primary', 'older 3 100 snapshot', 1, 'writes'],
  ['data from before the cluster', 'other 0 7 snapshot', 1, 'dataset'],
])('before it follows a primary, a Redis server judges %s', (_name, position, keys, verdict) => {
  const [id = '', term, offset, source] = position.split(' ');
  const own = { lineage: id, offset: Number(offset), keys };
  const data = source === 'aof' ? { ...own, lineage: 'fresh', stored: own } : { ...own, stored: undefined };
  const provenance = {
    record: parseRecord('term=5 ids=new,old,older'),
    isMember: false,
    isSynchronized: source === 'memory',
  };
  expect(redisPosition(data, provenance)).toMatchObject({ term: Number(term), source });
  const judge = (primary?: Parameters<typeof redisRelation>[2]): string =>
    planRejoin('asynchronous', redisRelation(data, provenance, primary), Number(term))?.keep ?? 'replace';
  expect(judge({ lineage: 'new', previous: 'old', previousEnd: 201 })).toBe(verdict);
  // Nothing is proven to be on a primary that does not respond.
  expect(judge() === 'replace').toBe(keys === 0);
});

test.each([
  ['contained', { keep: undefined, rebuild: false }],
  ['expired', { keep: undefined, rebuild: true }],
  ['diverged', { keep: 'writes', rebuild: true }],
  ['unknown', undefined],
] as const)('a synchronous server whose data is %s', (relation, plan) => {
  expect(planRejoin('synchronous', relation, 4)).toEqual(plan);
});

test('diverged data is kept permanently if it may be the only copy', () => {
  for (const plan of [planRejoin('synchronous', 'diverged', 0), planRejoin('synchronous', 'diverged', 4, true)])
    expect(plan).toEqual({ keep: 'dataset', rebuild: true });
});
