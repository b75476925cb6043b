import type { Loss } from '@systole/api';
import { type Cib, nodeFacts, type NodeState } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inject } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import type { LossFacts } from '../src/resilience/loss-facts.ts';
import { analyzeLosses } from '../src/resilience/losses.ts';
import type { Readiness } from '../src/resilience/readiness.ts';
import { risksOf } from '../src/resilience/risks.ts';
import { loweredLosses, summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, edited, factsOf, fence, names, present, replicated, web } from './resilience-support.ts';

const lossesOf = (facts: LossFacts): Promise<readonly Loss[]> =>
  analyzeLosses(facts, (given, node) => Promise.resolve(strandedServices(given, node, present)));

const analyze = (cib: Cib, more: Partial<LossFacts> = {}): Promise<readonly Loss[]> => lossesOf(factsOf(cib, more));

/** One line for each weak point. */
async function weakPoints(facts: LossFacts): Promise<readonly string[]> {
  const { summary, fix, otherWeakPoints = [] } = summarizeLosses(await lossesOf(facts), risksOf(facts));
  return [...(fix === undefined ? [] : [{ text: summary, fix }]), ...otherWeakPoints].map(
    (one) => `${one.text} | ${one.fix}`,
  );
}

const reporting = (reports: Readonly<Record<string, Readiness>>): Partial<LossFacts> => ({
  readiness: new Map(Object.entries(reports)),
});

/** Changes the status of these nodes, and lets the cluster react. */
function on(nodes: readonly string[], cib: Cib, change: (state: NodeState) => Partial<NodeState>): Cib {
  const states = cib.status.nodes.map((state) =>
    nodes.includes(state.name ?? '') ? { ...state, ...change(state) } : state,
  );
  return settled({ ...cib, status: { ...cib.status, nodes: states } }, present);
}

const failedToStart = (resource: string) => (): Partial<NodeState> => ({
  transientAttributes: [{ id: 'status', pairs: [{ name: `fail-count-${resource}#start_0`, value: 'INFINITY' }] }],
});

const notInstalled = ({ history }: NodeState): Partial<NodeState> => ({
  history: history.map((entry) =>
    entry.id === 'web'
      ? { ...entry, operations: entry.operations.map((record) => ({ ...record, exitCode: 5 })) }
      : entry,
  ),
});

const weakestPoint = async (statements: readonly string[], fault = (cib: Cib): Cib => cib): Promise<string> =>
  (await weakPoints(factsOf(fault(cluster(statements))))).join('\n');

test.for([
  ['runs an instance', '', [], true],
  ['can start an instance', 'clone-max=2', [], true],
  ['is banned', '', ['location away web -inf: n3'], false],
] as const)(
  'the loss of the active node, if one standby is unreachable and the third node %s',
  async ([, meta, more, isSurvived]) => {
    const cib = cluster([
      fence,
      'primitive server ocf:heartbeat:Dummy op monitor interval=2s',
      `clone web server meta hot-standby=true ${meta}`,
      'primitive ip ocf:systole:vip params ip=10.0.0.100',
      'colocation ip-with-web 1000: ip web',
      'location home ip 50: n1',
      'location spare web rule 10: #uname ne n3',
      ...more,
    ]);
    const verdict = {
      state: 'unreachable',
      reason: 'not-listening',
      cause: 'loopback only',
      isAvoided: true,
      callId: 99,
    };
    const values = { [`${nodeFacts.reachability.name}web`]: JSON.stringify(verdict) };
    const losses = await analyze(withAttributeUpdate(cib, { node: 'n2', values }));
    expect(losses.slice(0, 3).map((one) => one.isSurvived)).toEqual([isSurvived, true, true]);
  },
);

describe('the weakest point', () => {
  test('is absent when every node can be lost', async () => {
    expect(summarizeLosses(await analyze(cluster([fence, ...web])), [])).toMatchObject({
      state: 'resilient',
      summary: 'Survives the loss of any one node',
    });
  });

  test('is a node that no device can fence', async () => {
    expect(await weakestPoint([`${fence} params pcmk_host_list="n1 n2"`, ...web])).toMatch(
      /loss of n3: n3 cannot be fenced.*if fence also controls n3, add n3 to its pcmk_host_list/,
    );
  });

  test('is a node whose fencing level names a stopped device', async () => {
    const second = 'primitive pdu stonith:fence_dummy meta target-role=Stopped';
    expect(await weakestPoint([fence, second, 'fencing_topology n2: fence,pdu', ...web])).toMatch(
      /n2 cannot be fenced/,
    );
  });

  test('is a fence device that has failed on every node', async () => {
    expect(await weakestPoint([fence, ...web], (cib) => on(names, cib, failedToStart('fence')))).toMatch(
      /cannot be fenced.*systole resource cleanup fence/,
    );
  });

  test('is a resource that is banned from all other nodes', async () => {
    const bans = ['location cli-ban-web-on-n2 web -inf: n2', 'location cli-ban-web-on-n3 web -inf: n3'];
    expect(await weakestPoint([fence, ...web, ...bans])).toMatch(
      /loss of n1: web could not be recovered \(n2: .*cli-ban-web-on-n2.*systole resource clear web/,
    );
  });

  test('is a resource whose starts have failed on all other nodes', async () => {
    expect(await weakestPoint([fence, ...web], (cib) => on(['n2', 'n3'], cib, failedToStart('web')))).toMatch(
      /loss of n1: web could not be recovered.*systole resource cleanup web/,
    );
  });

  test('is software that is installed on one node only', async () => {
    expect(await weakestPoint([fence, ...web], (cib) => on(['n2', 'n3'], cib, notInstalled))).toMatch(
      /loss of n1: web could not be recovered \(not installed on n2, n3.*systole resource refresh web/,
    );
  });

  test('is a lack of capacity', async () => {
    const full = names.flatMap((name) => [`primitive vm-${name} ocf:heartbeat:Dummy utilization cpu=2`]);
    const capacity = (cib: Cib): Cib => {
      const result = inject(cib, { utilization: names.map((name) => `${name}:cpu=3`) }, present.now);
      return result.ok ? settled(result.value, present) : cib;
    };
    const losses = await analyze(capacity(cluster([fence, 'property placement-strategy=utilization', ...full])));
    expect(summarizeLosses(losses, []).summary).toMatch(/ or any of 2 other nodes: vm-n\d could not be recovered.*cpu/);
  });
});

describe('a link', () => {
  const link = async (more: Partial<LossFacts>) =>
    (await analyze(cluster([fence]), more)).filter(({ kind }) => kind === 'link').map(({ isSurvived }) => isSurvived);

  test('can be lost only if another one works', async () => {
    expect(await link({})).toEqual([false]);
    expect(await link({ links: [0, 1] })).toEqual([true, true]);
    const down = (...peers: string[]): Readiness => ({ downLinks: peers.map((peer) => ({ link: 1, peer })) });
    expect(await link({ links: [0, 1], ...reporting({ n1: down('n2', 'n3'), n2: down('n3') }) })).toEqual([
      false,
      true,
    ]);
  });

  test('is a weak point if it is down between any two members', async () => {
    const facts = factsOf(cluster([fence]), {
      links: [0, 1],
      ...reporting({ n3: { downLinks: [{ link: 1, peer: 'n2' }] } }),
    });
    expect(await weakPoints(facts)).toEqual([
      expect.stringMatching(/but link 1 is down between n2 and n3 \| repair link 1/),
    ]);
  });
});

test('losing the only fence device stops nothing, but leaves the nodes unfenceable', async () => {
  expect((await analyze(cluster([fence]))).find(({ kind }) => kind === 'fence-device')).toMatchObject({
    isSurvived: true,
    problems: [{ text: 'n1, n2, n3 could no longer be fenced' }],
  });
});

test('a change lowers resilience only if it makes something new fatal', async () => {
  const pinned = ['location only-2 web -inf: n2', 'location only-3 web -inf: n3'];
  const [free, fixed] = [await analyze(cluster([fence, ...web])), await analyze(cluster([fence, ...web, ...pinned]))];
  expect(loweredLosses(free, fixed).map(({ name }) => name)).toEqual(['n1']);
  expect(loweredLosses(fixed, fixed)).toEqual([]);
  expect(loweredLosses(fixed, free)).toEqual([]);
});

describe('a node that cannot be fenced', () => {
  const listed = `${fence} params pcmk_host_list="n1 n2 n3"`;
  const watchdog = (ms: number) => (): Partial<NodeState> => ({ other: { 'systole-watchdog-ms': String(ms) } });

  test.for([
    [[`${listed} meta target-role=Stopped`], /fence is stopped.*resource start fence/],
    [[listed, 'location a fence -inf: n2', 'location b fence -inf: n3'], /loss of n1: .*fence is banned from n2, n3/],
    [
      [listed, 'primitive pdu stonith:fence_dummy params pcmk_host_list=n2', 'fencing_topology n1: fence,pdu'],
      /use a device of n1 in its level/,
    ],
  ] as const)('is explained: %j', async ([statements, expected]) => {
    expect(await weakestPoint(statements)).toMatch(expected);
  });

  test('may be the only one on which the device still works', async () => {
    const found = await weakestPoint([listed], (cib) => on(['n2', 'n3'], cib, failedToStart('fence')));
    expect(found).toMatch(/^Would not survive the loss of n1: .*fence has failed on n2, n3/);
  });

  test('may lack its agent on the others', async () => {
    const cib = cluster([fence]);
    const missing = { missing: [{ what: 'stonith:fence_dummy', agent: 'stonith:fence_dummy' }] };
    expect(await weakPoints(factsOf(cib, reporting({ n2: missing, n3: missing })))).toEqual([
      expect.stringMatching(/loss of n1: .*install fence_dummy on n2, n3/),
    ]);
  });

  test.for([
    [5000, /^$/],
    [0, /loss of n2: .*has no watchdog/],
    [60_000, /loss of n2: .*its timeout is 60 s/],
  ] as const)('depends on its watchdog of %i ms', async ([ms, expected]) => {
    expect(
      await weakestPoint(['property fencing-watchdog-timeout=10s'], (cib) => on(['n2'], cib, watchdog(ms))),
    ).toMatch(expected);
  });

  test('falls back to its watchdog when all levels fail', async () => {
    const statements = [
      `${fence} meta target-role=Stopped`,
      'fencing_topology n1: fence',
      'property fencing-watchdog-timeout=10s',
    ];
    expect(await weakestPoint(statements)).toBe('');
  });
});

describe('in a pair', () => {
  const delayed = `${fence} params pcmk_delay_base=n1:15s`;
  const site = ['primitive ip ocf:heartbeat:IPaddr2', web[0] ?? '', 'group site ip web', 'location home site 100: n1'];
  const pair = (statements: readonly string[], commands: readonly string[] = [], more: Partial<LossFacts> = {}) => {
    const cib = settled(edited(cluster(statements, ['n1', 'n2']), commands), present);
    return weakPoints(factsOf(cib, { isQuorum: () => true, ...more }, { isTwoNode: true }));
  };

  test.for([
    ['node standby n2', /ip, web could not be recovered \(n2 is in standby\) \| .*systole node online n2$/],
    ['node maintenance n2', /systole node ready n2$/],
    ['resource unmanage site', /systole resource manage site$/],
    ['resource ban site n2', /systole resource clear site$/],
    ['configure location never site -inf: n2', /systole configure edit never$/],
  ] as const)('"%s" is one weak point, with the command that undoes it', async ([command, expected]) => {
    expect(await pair([delayed, ...site], [command])).toEqual([expect.stringMatching(expected)]);
  });

  test('an instance that is unmanaged because of its node needs the end of that maintenance', async () => {
    const database = [
      'primitive db ocf:pacemaker:Stateful',
      'clone database db meta promotable=true',
      'location first database role=Promoted 100: n1',
      'location second database role=Promoted 50: n2',
    ];
    expect(await pair([delayed, ...database], ['node maintenance n2'])).toEqual([
      expect.stringMatching(/could not be promoted.*systole node ready n2$/),
    ]);
  });

  test('a masked unit is not called missing', async () => {
    const n2: Readiness = { missing: [{ what: 'nginx.service', isMasked: true, resource: 'web' }] };
    expect(await pair([delayed, ...site], [], reporting({ n2 }))).toEqual([
      expect.stringMatching(/nginx.service is masked on n2.*systemctl unmask nginx.service$/),
    ]);
  });

  test('a node that lacks the user of a service cannot take over', async () => {
    const n2: Readiness = { missing: [{ what: 'the user www', isUser: true, resource: 'web' }] };
    expect(await pair([delayed, ...site], [], reporting({ n2 }))).toEqual([
      expect.stringMatching(/could not be recovered \(the user www does not exist on n2.*create the user www on n2$/),
    ]);
  });

  test('a node on which the user of a service cannot enter its directory cannot take over', async () => {
    const n2: Readiness = { missing: [{ what: '/srv/www', deniedTo: 'www', resource: 'web' }] };
    expect(await pair([delayed, ...site], [], reporting({ n2 }))).toEqual([
      expect.stringMatching(/not be recovered \(the user www cannot enter \/srv\/www on n2.*namei -l \/srv\/www$/),
    ]);
  });

  test('each of several weak points is listed', async () => {
    const mail = ['primitive mail ocf:heartbeat:mail', 'location only mail -inf: n2'];
    const n2: Readiness = {
      missing: [{ what: '/usr/sbin/nginx', resource: 'web' }],
      unitHazards: [{ unit: 'nginx.service', resource: 'web', kind: 'boot', detail: 'nginx.service' }],
      isDisabledAtBoot: true,
    };
    const found = await pair([`${fence} params pcmk_host_list=n1`, ...site, ...mail], [], reporting({ n2 }));
    expect(found.join('\n')).toMatch(/n2 cannot be fenced/);
    for (const fix of [
      'install /usr/sbin/nginx on n2',
      'edit only',
      'systemctl disable nginx.service',
      'systole cluster enable',
    ])
      expect(found).toContainEqual(expect.stringContaining(fix));
  });

  test('a split brain needs fencing, and a delay to decide it', async () => {
    expect(await pair([delayed, ...site])).toEqual([]);
    expect(await pair([fence, ...site])).toEqual([
      expect.stringMatching(/but in a split brain, the two nodes fence each other/),
    ]);
    expect(await pair(['property fencing-enabled=false', ...site])).toEqual([
      expect.stringContaining('but fencing is disabled'),
    ]);
  });

  test.for([
    ['http', [], []],
    ['arbiter', ['n3'], []],
    ['http', ['n3'], [expect.stringMatching(/loss of n2: n1 would have no quorum until n2's lease.*bring n3 back/)]],
  ] as const)(
    'the oldest member holds the lease of a witness: %s, offline: %j',
    async ([kind, nodesDown, expected]) => {
      const stopped = inject(cluster([fence]), { nodesDown }, present.now);
      if (!stopped.ok) throw new Error(stopped.error.join());
      const isQuorum = (members: readonly string[], hasVote: boolean): boolean =>
        members.length + 2 * Number(hasVote) >= 3;
      const more = { isQuorum, membersByAge: ['n3', 'n2', 'n1'] };
      const facts = factsOf(settled(stopped.value, present), more, {
        device: { kind, hasVoted: nodesDown.length > 0 },
      });
      expect(await weakPoints(facts)).toEqual(expected);
    },
  );

  test('the survivor must reach the witness', async () => {
    const more = { isQuorum: (members: readonly string[], hasVote: boolean) => members.length + Number(hasVote) >= 2 };
    const reports = reporting({ n2: { deviceProblem: 'timeout' } });
    const facts = factsOf(
      cluster([fence], ['n1', 'n2']),
      { ...more, ...reports },
      { device: { kind: 'http', hasVoted: false } },
    );
    expect(await weakPoints(facts)).toEqual([
      expect.stringMatching(/loss of n1: n2 would have no quorum.*usable from n2 \(timeout\)/),
    ]);
  });
});

test('a node with nothing to report publishes nothing', () => {
  expect(nodeFacts.readiness.schema.encode({ missing: [], downLinks: [] }) ?? null).toBeNull();
});

test('an offline node that cannot be fenced is named before it blocks a restart of the cluster', async () => {
  const offlineNotes = async (...statements: readonly string[]): Promise<readonly string[]> => {
    const stopped = inject(cluster([...statements, ...web]), { nodesDown: ['n3'] }, present.now);
    if (!stopped.ok) throw new Error(stopped.error.join());
    const found = await weakPoints(factsOf(stopped.value, { isQuorum: () => true }));
    return found.filter((line) => line.includes('n3 is offline'));
  };
  const withoutN3 = `${fence} params pcmk_host_list="n1 n2"`;
  expect(await offlineNotes(withoutN3)).toEqual([
    expect.stringMatching(/cannot be fenced, so no resource would start .* \| configure a fence device for n3/u),
  ]);
  expect(await offlineNotes(fence)).toEqual([]);
  expect(await offlineNotes(withoutN3, 'property startup-fencing=false')).toEqual([]);
});

test("the loss of a remote node strands only the services that cannot leave it, and not the node's connection", () => {
  const remote = [
    fence,
    'primitive r1 ocf:pacemaker:remote',
    'primitive web ocf:heartbeat:Dummy',
    'location home web 100: r1',
  ];
  const banned = names.map((name) => `location not-${name} web -inf: ${name}`);
  expect(strandedServices(cluster(remote), 'r1', present).resources).toEqual([]);
  expect(strandedServices(cluster([...remote, ...banned]), 'r1', present).resources).toEqual(['web']);
});

describe('a state disk that cannot store changes', () => {
  const withFullDisk = (cib: Cib): Cib =>
    withAttributeUpdate(cib, { node: 'n2', values: { '#disk-problem': 'the disk under /state is full' } });
  const fatalLosses = async (cib: Cib): Promise<readonly string[]> =>
    (await analyze(cib)).flatMap(({ kind, name, isSurvived, problems }) =>
      isSurvived || kind !== 'node' ? [] : `${name}: ${problems[0]?.text}`,
    );

  test('keeps a replicated database from surviving the loss of any other node', async () => {
    expect(await fatalLosses(replicated({}))).toEqual([]);
    expect(await fatalLosses(withFullDisk(replicated({})))).toEqual(
      ['n1', 'n3'].map((node) => `${node}: db could not fail over, because n2 cannot store configuration changes`),
    );
  });

  test('does not affect other services', async () => {
    expect(await fatalLosses(withFullDisk(cluster([fence, ...web])))).toEqual([]);
  });
});
