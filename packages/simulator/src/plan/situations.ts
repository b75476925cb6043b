/**
 * Situations in which a safety mechanism is all that prevents harm. Independent faults reach them too rarely, because they
 * need a healthy cluster, certain settings, and a fault at the right node. A seed gets one situation, adapts its settings to
 * it, and goes through it before its other faults. The nodes, times and kinds of fault within a situation are random.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import type { AimedAction, NodeRole } from './aimed-fault.ts';
import { type Fault, operatorFault, type Timed } from './fault.ts';
import { type FaultPlan, withPrelude } from './fault-plan.ts';
import { type ClusterSettings, hasOutsideMachines, type ResourceSettings } from './settings.ts';

export interface Situation {
  /** Its share of the seeds, relative to the others. */
  readonly weight: number;
  readonly nodesMin: number;
  /** Absent if the situation works with and without fencing. */
  readonly fencing?: boolean;
  /** The laws about it do not apply to remote and guest nodes. */
  readonly isMembersOnly?: boolean;
  readonly adapt: (settings: ClusterSettings, seed: number) => ClusterSettings;
  readonly faults: (settings: ClusterSettings, seed: number) => readonly Timed[];
  /** The time until the laws have seen the outcome. */
  readonly forMs: number;
}

/** The resource that a situation adds to the cluster and acts on. */
const subject = 'subject';

const withSubject = (settings: ClusterSettings, more: Partial<ResourceSettings> = {}): ClusterSettings => ({
  ...settings,
  resources: [
    ...settings.resources,
    { id: subject, kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 0, prefers: 1, ...more },
  ],
});

const withLongGrace = (settings: ClusterSettings): ClusterSettings => withSubject({ ...settings, graceMs: 20_000 });

const alternatelyFenced = (settings: ClusterSettings, seed: number): ClusterSettings => ({
  ...settings,
  fencing: settings.fencing && seed % 2 === 0,
});

const aimed = (action: AimedAction, role: NodeRole, forMs = 0, on?: string): Fault => ({
  kind: 'aimed',
  action,
  role,
  resource: subject,
  forMs,
  ...(on === undefined ? {} : { on }),
});

const slow = (resource: string, operation: string, ms: number, machine?: number): Fault => ({
  kind: 'agent',
  fault: { kind: 'long', resource, operation, ms, ...(machine === undefined ? {} : { machine }) },
  forMs: 3000,
});

const situations: Readonly<Record<string, Situation>> = {
  /** The DC is cut off as it starts a resource. During its grace period, the others are asked to run that resource. */
  hiddenStart: {
    weight: 4,
    nodesMin: 2,
    fencing: true,
    adapt: withLongGrace,
    faults: (_settings, seed) => {
      const cut = aimed('partition', 'dc', 4000, 'start');
      const starts: readonly (readonly Timed[])[] = [
        [
          [0, aimed('move', 'follower')],
          [1500, cut],
          [1500, aimed('move', 'dc')],
        ],
        [
          [0, operatorFault({ type: 'stop', resource: subject })],
          [700, aimed('move', 'dc')],
          [1500, cut],
          [1500, operatorFault({ type: 'start', resource: subject })],
        ],
      ];
      return [...pick(starts, seed, 'situationStart'), [3500, aimed('move', 'spare')]];
    },
    forMs: 7000,
  },
  /** A node is lost before or during a move between two others, and the transition is aborted. */
  moveDuringGrace: {
    weight: 2,
    nodesMin: 3,
    fencing: true,
    adapt: withLongGrace,
    faults: (_settings, seed) => [
      [0, aimed('move', 'follower')],
      [1000, slow(subject, 'stop', 2500)],
      [
        pick([1000, 2500], seed, 'situationLoss'),
        aimed('partition', pick(['dc', 'bystander'], seed, 'situationRole'), 11_500),
      ],
      [2000, aimed('move', 'spare')],
      [3500, operatorFault({ type: 'parameter', resource: subject, value: 1 })],
    ],
    forMs: 13_000,
  },
  /** A second node fails during a grace period. */
  secondLoss: {
    weight: 1,
    nodesMin: 5,
    fencing: true,
    adapt: withLongGrace,
    faults: (_settings, seed) => [
      [0, aimed('move', 'follower')],
      [1000, aimed('partition', pick(['dc', 'bystander'], seed, 'situationRole'), 12_000)],
      [between(1000, 3500, seed, 'situationLoss'), aimed('power', 'host', 8000)],
    ],
    forMs: 13_000,
  },
  /** Without fencing, a node that runs a resource is cut off. A grace period or another resource's duplicates must not matter. */
  unfencedSplit: {
    weight: 3,
    nodesMin: 3,
    fencing: false,
    isMembersOnly: true,
    adapt: (settings, seed) => {
      const harmless = { id: 'address', allowsDuplicates: true };
      const base = share(seed, 'situationAddress') < 0.6 ? withSubject(settings, harmless) : settings;
      return withSubject({ ...base, noQuorumPolicy: 'stop', graceMs: pick([8000, 20_000], seed, 'situationGrace') });
    },
    faults: () => [
      [0, aimed('partition', 'host', 10_000)],
      // This node has to start the resource that allows duplicates, although it has no quorum.
      [15_000, aimed('partition', 'spare', 6000)],
    ],
    forMs: 22_000,
  },
  /** While an operation is in flight on one node, the resource needs another one elsewhere, possibly from a new DC. */
  overlappingOperations: {
    weight: 4,
    nodesMin: 3,
    adapt: (settings, seed) =>
      withSubject(settings, {
        kind: pick(['clone', 'clone', 'promotable', 'primitive'], seed, 'situationKind'),
        timeoutMs: 30_000,
      }),
    faults: ({ nodes, resources }, seed) => {
      const resource = resources.at(-1)?.kind === 'primitive' ? subject : `${subject}-p`;
      const first = between(1, nodes, seed, 'situationNode');
      const second = (first % nodes) + 1;
      const operation = pick(['start', 'stop'], seed, 'situationOperation');
      const begins: readonly Timed[] =
        resource === subject
          ? [[1000, aimed('move', 'spare')]]
          : [
              [operation === 'stop' ? 1000 : 0, operatorFault({ type: 'standby', node: first })],
              [operation === 'stop' ? 6000 : 1500, operatorFault({ type: 'online', node: first })],
            ];
      return [
        [900, slow(resource, operation, 5000, resource === subject ? undefined : first)],
        ...begins,
        ...(share(seed, 'situationNewDc') < 0.4 ? [[2300, aimed('crash', 'dc', 300)] as const] : []),
        [3000, resource === subject ? aimed('move', 'spare') : operatorFault({ type: 'standby', node: second })],
        [5000, operatorFault({ type: 'online', node: second })],
      ];
    },
    forMs: 7000,
  },
  /** All machines lose power and one boots late, in a cluster where duplicates are allowed by default. */
  lateBoot: {
    weight: 2,
    nodesMin: 3,
    isMembersOnly: true,
    adapt: ({ witness: _witness, ...settings }, seed) => {
      const prefers = between(1, settings.nodes, seed, 'situationPrefers');
      return withSubject(
        { ...alternatelyFenced(settings, seed), quorum: 'majority', resources: [], duplicatesByDefault: true },
        { allowsDuplicates: true, prefers },
      );
    },
    faults: ({ nodes }, seed) => [
      [0, { kind: 'powerAll', forMs: 100 }],
      [1, { kind: 'power', node: between(1, nodes, seed, 'situationNode'), forMs: 10_000 }],
    ],
    forMs: 15_000,
  },
  /** A node is lost in a cluster that has a resource with `allow-duplicates`, and others that must not run twice. */
  duplicatesSplit: {
    weight: 2,
    nodesMin: 2,
    isMembersOnly: true,
    adapt: (settings, seed) => withSubject(alternatelyFenced(settings, seed), { allowsDuplicates: true }),
    faults: (_settings, seed) => [
      [
        0,
        aimed(
          pick(['partition', 'partition', 'power'], seed, 'situationLoss'),
          pick(['host', 'spare'], seed, 'situationRole'),
          6000,
        ),
      ],
    ],
    forMs: 11_000,
  },
  /** A node misses one or two changes of the replicated settings, and may return only after all nodes have restarted. */
  missedSettings: {
    weight: 3,
    nodesMin: 3,
    adapt: ({ corosync: _corosync, ...settings }) => settings,
    faults: ({ links }, seed) => {
      const absence = pick(['leave', 'crash', 'power', 'partition'] as const, seed, 'situationLoss');
      const timing = (index: number): Fault =>
        operatorFault({ type: 'timing', suspectMs: pick([250, 400, 500], seed, 'situationTiming', index) });
      const next = pick([[], [timing(1)], [operatorFault({ type: 'addLink', link: links })]], seed, 'situationNext');
      return [
        [0, aimed(absence, pick(['dc', 'follower'], seed, 'situationRole'), 4000)],
        [pick([0, 1500], seed, 'situationChange'), timing(0)],
        ...next.map((fault): Timed => [2500, fault]),
        ...(share(seed, 'situationRestart') < 0.3 ? [[3800, { kind: 'powerAll', forMs: 100 }] as const] : []),
      ];
    },
    forMs: 6000,
  },
};

export function situationFor(
  seed: number,
  { isUnfenced, nodesMax }: { isUnfenced?: boolean; nodesMax: number },
): Situation {
  const possible = Object.values(situations).filter(
    ({ fencing, nodesMin }) => nodesMin <= Math.max(2, nodesMax) && !(isUnfenced === true && fencing === true),
  );
  // Consecutive seeds take turns, so that even a short run meets every situation.
  const turns = possible.flatMap((one) => Array.from({ length: one.weight }, () => one));
  return turns[seed % turns.length] as Situation;
}

export const adaptedTo = ({ adapt, fencing }: Situation, settings: ClusterSettings, seed: number): ClusterSettings =>
  adapt({ ...settings, fencing: fencing ?? settings.fencing }, seed);

/** Starts a plan with the faults of its situation, as soon as the resources run. */
export function withSituation(plan: FaultPlan, { faults, forMs }: Situation): FaultPlan {
  const { seed, settings } = plan;
  const beginAt = hasOutsideMachines(settings) ? 7000 : 2000;
  const entries = faults(settings, seed)
    .map(([ms, fault]) => ({ at: beginAt + ms, fault }))
    .toSorted((a, b) => a.at - b.at);
  return withPrelude(plan, entries, beginAt + forMs);
}
