/** Procedures at the worst moment. `npm run sim -- --careless` runs random plans of this kind. */
import { type ClusterSettings, type Fault, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

type Command = Extract<Fault, { kind: 'operator' }>['command'];

const operator = (command: Command): Fault => ({ kind: 'operator', command });
const procedure = (kind: Extract<Command, { type: 'procedure' }>['kind'], node: number, killedAfter?: number): Fault =>
  operator({ type: 'procedure', kind, node, ...(killedAfter === undefined ? {} : { killedAfter }) });
const remove = (node: number, killedAfter?: number): Fault => procedure('remove', node, killedAfter);

const web = { id: 'web0', kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 0, prefers: 2 } as const;
const forMs = 100_000;

/** The transcript up to the end of the faults. Times are in seconds. */
function transcriptOf(settings: Partial<ClusterSettings>, ...faults: readonly (readonly [number, Fault])[]): string {
  const given = plan(faults, { spares: 0, careless: true, resources: [web], noQuorumPolicy: 'stop', ...settings });
  const { violation, transcript } = run({ ...given, faultsMs: 1000 * (faults.at(-1)?.[0] ?? 0) + 5000 }, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines().join('\n').split('QUIET')[0] ?? '';
}

test('a node that left a service running is neither removed nor deleted from the CIB', () => {
  const text = transcriptOf(
    {},
    [2, operator({ type: 'maintenance', node: 2, isOn: true })],
    [3, { kind: 'leave', node: 2, forMs }],
    [7, remove(2)],
    [8, operator({ type: 'removeNode', node: 2 })],
  );
  expect(text).toContain('cluster remove n2 --drain: n2 may still be running web0');
  expect(text).not.toContain('register new node n2\n');
});

test.for([2, 3])('a drain in a cluster of %i does no harm if the daemon restarts immediately', (nodes) => {
  const drain = operator({ type: 'procedure', kind: 'remove', node: 2, returnsAfterMs: 0 });
  const text = transcriptOf({ nodes, quorum: 'majority' }, [2, drain]);
  expect(text).toMatch(/n2 +daemon exited.*\n(.*\n)*.*n2 +daemon \d+ starts/);
  expect(text).toMatch(/--drain: (done|n2 is currently a member|the daemon on n2 was started again)/);
});

test('a pair whose arbiter is down refuses a drain, and the loss of a vote', () => {
  const text = transcriptOf(
    { nodes: 2, quorum: 'arbiter' },
    [2, { kind: 'arbiterDown', forMs }],
    [12, remove(2)],
    [13, operator({ type: 'votes', node: 2, votes: 0 })],
  );
  expect(text).toMatch(/cluster remove n2 --drain: .*because the arbiter is not voting/);
});

test('a node is added to a pair that depends on its arbiter, without a loss of quorum', () => {
  const add = operator({ type: 'procedure', kind: 'add', node: 3 });
  const text = transcriptOf({ spares: 1, quorum: 'arbiter' }, [2, { kind: 'leave', node: 1, forMs }], [7, add]);
  expect(text.split('FAULT').at(-1)).toContain('n3 is a member');
  expect(text.split('FAULT').at(-1)).not.toMatch(/n2 .*quorum lost/);
});

test('a node is replaced while another is absent, without a loss of quorum', () => {
  const replace = operator({ type: 'procedure', kind: 'replace', node: 3 });
  const text = transcriptOf({ nodes: 4, quorum: 'arbiter' }, [2, { kind: 'leave', node: 1, forMs }], [7, replace]);
  expect(text.split('FAULT').at(-1)).toContain('n3 is a member');
  expect(text.split('FAULT').at(-1)).not.toMatch(/n2 .*quorum lost/);
});

test.for([
  ['would cost quorum', {}, { kind: 'leave', node: 3, forMs }, 'n1 would have no quorum'],
  [
    'would start a service twice',
    { fencing: false },
    operator({ type: 'maintenance', node: 2, isOn: true }),
    'second copy of web0',
  ],
] as const)('a restart that %s is refused', ([, settings, first, reason]) => {
  const text = transcriptOf(settings, [2, first], [7, operator({ type: 'procedure', kind: 'restart', node: 2 })]);
  expect(text).toMatch(new RegExp(`cluster restart: .*${reason}.*--force`));
});

test('a partition that depends on the arbiter keeps its vote while a node is removed', () => {
  const text = transcriptOf(
    { nodes: 4, quorum: 'arbiter' },
    [2, { kind: 'leave', node: 1, forMs }],
    [7, remove(4)],
    [11, { kind: 'replay' }],
  );
  expect(text).toContain('cluster remove n4 --drain: done');
});

test('of two simultaneous removals, the second is refused and names the first', () => {
  const text = transcriptOf({}, [4, remove(2)], [4, remove(3)]);
  expect(text.match(/cluster remove n\d --drain: done/g)).toHaveLength(1);
  expect(text).toMatch(/only one procedure can run at a time, and "cluster remove n\d --drain"/);
});

test.for([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])('a removal that is killed after %i requests is resumed', (requests) => {
  const text = transcriptOf({}, [2, remove(2, requests)], [5, remove(2)]);
  expect(text).toContain('2 of 2 votes: one is enough with two_node');
});

test.for([undefined, 2])(
  'a drain is rolled back if the service does not start elsewhere (killed after %s)',
  (requests) => {
    const fails: Fault = {
      kind: 'agent',
      fault: { kind: 'fails', resource: 'web0', operation: 'start', machine: 1 },
      forMs,
    };
    const text = transcriptOf({ nodes: 2, quorum: 'twoNode' }, [2, fails], [6, remove(2, requests)]);
    expect(text).toMatch(/cluster remove n2 --drain: (?:killed|web0 could not run on the other nodes)/);
    expect(text.split('start of web0 on n1 failed').at(-1)).toContain('start of web0 on n2 done');
  },
);

test('a restored cluster refuses an old machine, which reports the reason', () => {
  const text = transcriptOf(
    {},
    [2, operator({ type: 'restore', old: [3], oldAfterMs: 4000 })],
    [6, { kind: 'replay' }],
  );
  expect(text).toMatch(/n3 +quorum lost: the cluster was restored from a backup|n3 .*superseded/);
  expect(text.split('restores the cluster')[1]).not.toContain('3 of 3 members');
});

test.for(['stop', 'freeze', 'suicide', 'ignore'] as const)(
  'several old machines yield to a restored cluster, with no-quorum-policy=%s',
  (noQuorumPolicy) => {
    const text = transcriptOf(
      { nodes: 5, noQuorumPolicy },
      [2, operator({ type: 'restore', old: [4, 5], oldAfterMs: 4000 })],
      [8, { kind: 'replay' }],
    ).split('restores the cluster')[1];
    for (const node of ['n4', 'n5']) expect(text).toMatch(new RegExp(`${node} +quorum lost: the cluster was restored`));
    expect(text).not.toMatch(/n[45] +fencing n|start of web0 on n[45]/);
  },
);

const startFailsOn = (machine: number): Fault => ({
  kind: 'agent',
  fault: { kind: 'fails', resource: 'web0', operation: 'start', machine },
  forMs,
});
const pair = { nodes: 2, quorum: 'twoNode' } as const;
/** Extends the fault phase. */
const later: Fault = { kind: 'replay' };

test.for([
  ['prove', undefined],
  ['prove', 2],
  ['restart', undefined],
  ['restart', 2],
] as const)('%s leaves the only working node in service (killed after %s)', ([kind, requests]) => {
  const text = transcriptOf(pair, [2, startFailsOn(1)], [6, procedure(kind, 2, requests)]);
  expect(text.split('start of web0 on n1 failed').at(-1)).toContain('start of web0 on n2 done');
  expect(text).toMatch(requests === undefined ? /web0 could not run on the other nodes/ : /killed/);
  expect(text).not.toMatch(/power off|daemon exited|could not be ended/);
});

test('two fencing tests and a restart take turns', () => {
  const text = transcriptOf(
    {},
    [4, procedure('prove', 2)],
    [4, procedure('prove', 3)],
    [4, procedure('restart', 1)],
    [40, later],
  );
  expect(text).toMatch(/OPERATOR prove n\d: done/);
  expect(text).toContain('OPERATOR cluster restart: done');
});

test('a crash test passes only if the service fails over', () => {
  const crash = [
    [6, procedure('crashTest', 2)],
    [20, later],
  ] as const;
  expect(transcriptOf(pair, ...crash)).toContain('passed');
  expect(transcriptOf(pair, [2, startFailsOn(1)], ...crash)).toContain('FAILED: web0 did not fail over');
});

test('the daemon releases the turn of a command that went down with it', () => {
  const text = transcriptOf({}, [4, procedure('restart', 3, 3)], [5, procedure('restart', 1)], [15, later]);
  expect(text).toMatch(/n3 +OPERATOR cluster restart: killed[^]*n1 +OPERATOR cluster restart: done/);
});

test('a restart counts the votes although an unclean node keeps the cluster from being analyzed', () => {
  const broken = ['fence1', 'fence2'].map(
    (device) => [2, { kind: 'fence', fault: { kind: 'hangs', device }, forMs }] as const,
  );
  const text = transcriptOf(
    {},
    ...broken,
    [3, { kind: 'crash', node: 3, forMs }],
    [7, procedure('restart', 1)],
    [20, later],
  );
  expect(text).toContain('cluster restart: without n1, the cluster would lose quorum');
});

test.for(['stop', 'fence'] as const)('%s reports that the other nodes would lose quorum', (kind) => {
  const text = transcriptOf({}, [2, { kind: 'leave', node: 3, forMs }], [7, procedure(kind, 1)]);
  expect(text).toContain('would lose quorum, because n3 is offline. The other nodes would stop all managed resources');
});

test.for([{ node: 2 }, {}])('the end of a maintenance of %o announces that a stopped node will be fenced', (scope) => {
  const maintenance = (isOn: boolean): Fault => operator({ type: 'maintenance', ...scope, isOn });
  const text = transcriptOf(
    {},
    [2, maintenance(true)],
    [3, { kind: 'leave', node: 2, forMs }],
    [7, maintenance(false)],
  );
  expect(text).toContain('n2 will be fenced, because its daemon is down');
  expect(text).toMatch(/n2 +power off/);
});

test('the vote of a node that is being fenced does not count', () => {
  const slow = ['fence1', 'fence2'].map(
    (device) => [2, { kind: 'fence', fault: { kind: 'slow', device }, forMs }] as const,
  );
  const text = transcriptOf({}, ...slow, [6, procedure('fence', 3)], [6.1, procedure('stop', 1)]);
  expect(text).toContain('without n1, the cluster would lose quorum. The other nodes would');
});

describe.for(['disk', 'http'] as const)('the lease of a witness: %s', (witness) => {
  const settings = { nodes: 2, quorum: 'arbiter', witness } as const;
  const alone = [2, { kind: 'leave', node: 2, forMs: 5000 }] as const;
  const holderFails = [6, { kind: 'power', node: 1, forMs: 1500 }] as const;

  test('after its holder has failed and returned, the analysis and the commands do not count the vote', () => {
    const text = transcriptOf(settings, alone, holderFails, [15, procedure('restart', 2)], [16, procedure('stop', 2)]);
    expect(text).toMatch(/cluster restart: .*n1 would have no quorum without the vote of the .*wait up to 20 s/);
    expect(text).toMatch(/cluster stop: without n2, the cluster would lose quorum.*--force/);
  });

  test.for([
    ['stop', 'cluster stop'],
    ['fence', 'warning'],
  ] as const)('after a restore, %s reports that the witness cannot vote', ([kind, prefix]) => {
    const restore = operator({ type: 'restore', old: [], oldAfterMs: 0 });
    const text = transcriptOf(settings, alone, [6, restore], [10.5, procedure(kind, 2)]);
    expect(text).toContain(`${prefix}: without n2, the cluster would lose quorum`);
  });

  test('they count it again once the lease has expired', () => {
    const text = transcriptOf(settings, alone, holderFails, [33, procedure('stop', 2)]);
    expect(text).not.toContain(': without n2');
  });

  test('they count it if its holder is a member, and releases it', () => {
    expect(transcriptOf(settings, alone, [13, procedure('stop', 1)])).not.toContain(': without n1');
  });
});
