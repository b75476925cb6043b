/** The encodings of the published facts are those that the previous release reads and writes. */
import { expect, test } from 'vitest';
import { type Cib, emptyCib, factUpdate, type NodeFact, nodeFacts, readFact, stated, statedFor } from '../src/index.ts';

const samples: readonly (readonly [keyof typeof nodeFacts, unknown, string])[] = [
  ['linkProblem', { kind: 'no-carrier', interface: 'eth0' }, 'no-carrier eth0'],
  ['addressHold', { kind: 'asking' }, 'asking'],
  ['addressHold', { kind: 'served', hardware: '52:54:00:8b:06:c7' }, 'served 52:54:00:8b:06:c7'],
  ['unclaimedAddress', true, 'unclaimed'],
  ['localData', 1000, '1000'],
  ['reachability', { state: 'reachable', callId: 4 }, '{"state":"reachable","callId":4}'],
  ['diskHealth', { state: 'failed', description: 'EIO: i/o error' }, 'failed: EIO: i/o error'],
  ['leases', [{ service: 'wiki', durationMs: 1000, resources: ['a', 'b'] }], 'wiki,1000,a,b'],
  ['readiness', { missing: [{ what: 'nginx' }] }, '{"missing":[{"what":"nginx"}]}'],
  ['standbyProblems', [{ primitives: [], text: 'differs' }], '[{"primitives":[],"text":"differs"}]'],
  ['brokenLink', true, 'retrying'],
  ['diskStall', { from: 1, to: 2 }, '1;2'],
  ['pendingRestart', { running: '1.0.0', installed: '1.1.0' }, '1.0.0;1.1.0'],
  ['uncleanReboot', { at: 5 }, '5;'],
  ['uncleanReboot', { at: 5, cause: 'a; b' }, '5;a; b'],
];

test.for(samples)('%s encodes %j as %s, and ignores what no daemon wrote', ([name, value, encoded]) => {
  const fact: NodeFact<unknown> = nodeFacts[name];
  expect(fact.schema.encode(value)).toBe(encoded);
  expect(readFact(new Map([[fact.name, encoded]]), fact)).toEqual(value);
  for (const junk of ['dismissed', '{"missing":1', '']) expect([fact.schema.decode(junk) ?? []].flat()).toEqual([]);
});

test('an update has only the changes, and is private unless the DC must plan again', () => {
  const pairs = Object.entries({
    '#local-data-old': '5',
    '#local-data-wiki': '7',
    '#dns-problem': 'n2',
    other: '1',
  }).map(([name, value]) => ({ name, value }));
  const nodes = [{ id: 'n1', name: 'n1', history: [], transientAttributes: [{ pairs }] }];
  const cib: Cib = { ...emptyCib, status: { ...emptyCib.status, nodes } };
  const request = { type: 'setAttributes', node: 'n1' };
  expect(
    factUpdate(cib, 'n1', stated(nodeFacts.dnsProblem, 'n2'), stated(nodeFacts.readiness, { missing: [] })),
  ).toBeUndefined();
  expect(factUpdate(cib, 'n1', stated(nodeFacts.dnsProblem, undefined))).toEqual({
    ...request,
    values: { '#dns-problem': null },
    isPrivate: true,
  });
  expect(factUpdate(cib, 'n1', statedFor(nodeFacts.localData, [['wiki', 7]]))).toEqual({
    ...request,
    values: { '#local-data-old': null },
  });
});
