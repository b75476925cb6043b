/**
 * The law that carries small experiments over to large clusters: unrelated resources, in any state and in any number, change no
 * decision. They may break a tie between nodes by their load, so those that are placed first load all nodes equally.
 */
import { type Cib, healthCheckMeta, type NodeState, policyInput } from '@systole/cib';
import type { Decision } from '@systole/pe';
import type { Engine } from '../support/released-engine.ts';
import { PaperCluster } from './cluster.ts';
import { colocation, constraintOf, order, ordered, together } from './generate.ts';
import { describeAction, type Violation } from './laws.ts';
import { type Event, type Experiment, experimentOf, type Service, serviceOf } from './model.ts';
import { settle, wait } from './settle.ts';

/** Every name in a block has this prefix, which its copies extend with a number. */
const PREFIX = 'crowd';
/** Divisible by every number of nodes. */
const JOBS = 12;
/** The crowd's failures are this much older than the experiment. */
const HEAD_START_MS = 400_000;

const failure = (type: 'sick' | 'broken', service: Service): Event => ({
  type,
  service,
  member: service.members.at(-1) ?? '',
  copy: 0,
  isEverywhere: true,
});

/** Jobs that wait for a disabled resource and for a broken one, unhealthy services, and a database whose group has failed. */
function blockOf(nodes: readonly string[]): Experiment {
  const early = { priority: 100, max: nodes.length };
  const [queue, dead, sick] = [serviceOf(`${PREFIX}queue`), serviceOf(`${PREFIX}dead`), serviceOf(`${PREFIX}sick`)];
  const jobs = Array.from({ length: JOBS }, (_, index) => serviceOf(`${PREFIX}job${index}`, { priority: 100 }));
  const [cache, healthy] = ['cache', 'healthy'].map((name) =>
    serviceOf(PREFIX + name, { kind: 'clone', ...early }),
  ) as [Service, Service];
  const database = serviceOf(`${PREFIX}db`, { kind: 'promotable', max: nodes.length });
  const group = serviceOf(`${PREFIX}group`, { members: [`${PREFIX}files`, `${PREFIX}app`] });
  const [client, paused] = [serviceOf(`${PREFIX}client`), serviceOf(`${PREFIX}paused`)];
  const constraints = [
    ...jobs.map((job) => order(ordered(queue, 'start', job, 'start'))),
    order(ordered(dead, 'start', client, 'start')),
    order(ordered(database, 'promote', group, 'start')),
    colocation(together(group, database, Infinity, undefined, 'Promoted')),
  ];
  return experimentOf(nodes.length, [queue, ...jobs, cache, healthy, dead, sick, database, group, client, paused], {
    constraints: constraints.map((one, index) => constraintOf(`${PREFIX}c${index}`, one)),
    stickiness: 100,
    isSelfHealing: true,
    hasHealthChecks: true,
    events: [
      { type: 'stop', service: queue },
      { type: 'maintenance', service: paused },
      ...[cache, sick].map((one) => failure('sick', one)),
      ...[dead, group].map((one) => failure('broken', one)),
    ],
  });
}

/** Without stickiness, the load of the nodes decides whether a service stays, so unrelated resources are meant to matter. */
export const withStickiness = (experiment: Experiment): Experiment => ({
  ...experiment,
  stickiness: Math.max(1, experiment.stickiness),
});

/** Unrelated resources with their status, for each number of nodes. */
export class Crowd {
  readonly #engine: Engine;
  readonly #blocks: number;
  readonly #copies = new Map<number, readonly Cib[]>();

  /** A block has 22 primitives. Four blocks exceed what one budget for the whole cluster would allow. */
  constructor(engine: Engine, blocks: number) {
    this.#engine = engine;
    this.#blocks = blocks;
  }

  /** Compares the decision with that for the same cluster among the crowd. */
  *changesNothing(cluster: PaperCluster, { nodes }: Experiment, alone: Decision): Iterable<Violation> {
    const { cib, now } = cluster.scenario;
    const crowded = this.#engine.schedule(policyInput(joined(cib, this.#copiesFor(nodes)), 'recorded'), { now });
    const [expected, actual] = [alone, crowded].map(ownActions) as [Set<string>, Set<string>];
    const details = [
      ...[...expected.difference(actual)].map((text) => `-${text}`),
      ...[...actual.difference(expected)].map((text) => `+${text}`),
    ];
    if (details.length > 0) yield ['changed by unrelated resources', details.join(', ')];
    else if ((crowded.recheck?.at ?? Infinity) > (alone.recheck?.at ?? Infinity))
      yield ['delayed by unrelated resources', alone.recheck?.reason ?? ''];
  }

  #copiesFor(nodes: readonly string[]): readonly Cib[] {
    const known = this.#copies.get(nodes.length);
    if (known !== undefined) return known;
    const text = JSON.stringify(troubledBlock(this.#engine, blockOf(nodes)));
    const copies = Array.from(
      { length: this.#blocks },
      (_, index) => JSON.parse(text.replaceAll(PREFIX, `${PREFIX}${index}`)) as Cib,
    );
    this.#copies.set(nodes.length, copies);
    return copies;
  }
}

function troubledBlock(engine: Engine, block: Experiment): Cib {
  const cluster = new PaperCluster(engine, block);
  cluster.scenario.now -= HEAD_START_MS;
  for (const event of [undefined, ...block.events]) {
    if (event !== undefined) cluster.apply(event);
    settle(cluster);
  }
  wait(cluster, 70);
  return cluster.scenario.cib;
}

/** The time limit of a start counts too, because it is the result of a trial. */
const ownActions = ({ transition }: Decision): Set<string> =>
  new Set(
    transition.actions
      .filter(({ kind, resource = '' }) => kind !== 'pseudo' && !resource.startsWith(PREFIX))
      .map((one) => [describeAction(one), one.meta[healthCheckMeta.waitMs] ?? []].flat().join(' within ')),
  );

/** The crowd heals itself whatever the experiment's defaults are. It has no status on a node that has none. */
function joined(cib: Cib, blocks: readonly Cib[]): Cib {
  const isOwn = ({ id = '' }: { readonly id?: string }): boolean => id.startsWith(PREFIX);
  const healing = { pairs: [{ name: 'self-healing', value: 'true' }] };
  const resources = blocks.flatMap(({ configuration }) =>
    configuration.resources.filter(isOwn).map((one) => ({ ...one, meta: [...one.meta, healing] })),
  );
  const constraints = blocks.flatMap(({ configuration }) => configuration.constraints);
  const withCrowd = (node: NodeState): NodeState => {
    const theirs = blocks.flatMap(({ status }) => status.nodes.filter(({ name }) => name === node.name));
    const pairs = [node, ...theirs].flatMap((one) => one.transientAttributes.flatMap((set) => set.pairs));
    const history = [...node.history, ...theirs.flatMap((one) => one.history.filter(isOwn))];
    return node.history.length === 0 ? node : { ...node, history, transientAttributes: [{ pairs }] };
  };
  const { configuration, status } = cib;
  return {
    ...cib,
    configuration: {
      ...configuration,
      resources: [...configuration.resources, ...resources],
      constraints: [...configuration.constraints, ...constraints],
    },
    status: { ...status, nodes: status.nodes.map(withCrowd) },
  };
}
