/**
 * A model of a cluster's replicated state, built from the production rules: the quorum policy, the device's record, the
 * ranking, the choice of the newest CIB, generations, and recovery from disk. A CIB is reduced to the list of its changes.
 *
 * Changes of the voters are explored separately, by `packages/quorum/test/model.ts`.
 */
import type { QuorumDecision, QuorumMemory, QuorumPolicy } from '@systole/kernel';
import { memoryAfterForce } from '@systole/quorum';
import { featureSet } from '../../packages/crm/src/contract/feature-set.ts';
import { type Rank, rankIn } from '../../packages/crm/src/contract/rank.ts';
import { losersOf, newestCibHolderOf } from '../../packages/crm/src/replication/newest-cib-and-dc.ts';
import {
  type Ranking,
  type rankingAfter,
  rankingAtStart,
  type RankingEvent,
  rankOfChange,
} from '../../packages/crm/src/replication/ranking.ts';
import { generationToStore } from '../../packages/node/src/storage/durable-cib.ts';
import { firstCibRecord, type knownAtStart } from '../../packages/node/src/storage/known-at-start.ts';
import {
  includesUpToDateNode,
  type UpToDateNodes,
  upToDateNodesWith,
} from '../../packages/quorum/src/voters/up-to-date-nodes.ts';
import {
  type Generation,
  type generationOfView,
  type memoryAmong,
  noGeneration,
  numberAfterForce,
  savedGeneration,
  type standingOf,
  writeGeneration,
} from '../../packages/messaging/src/context/generation.ts';

/** The rules under test. Tests replace them with broken ones. */
export interface Rules {
  readonly policy: QuorumPolicy;
  readonly rankingAfter: typeof rankingAfter;
  readonly standingOf: typeof standingOf;
  readonly generationOfView: typeof generationOfView;
  readonly memoryAmong: typeof memoryAmong;
  readonly knownAtStart: typeof knownAtStart;
}

interface Node {
  memory: QuorumMemory;
  /** The highest view number seen. It survives a restart, because numbers are reserved in advance. */
  highest: number;
  ranking: Ranking;
  changes: readonly number[];
  hasLostCib: boolean;
  generation: Generation;
  /** The node has yielded to a restored cluster, until it restarts. */
  hasYielded: boolean;
  savedMemory: { readonly quorum: QuorumMemory; readonly generation: number } | undefined;
  savedCib: { readonly rank: Rank; readonly generation?: number; readonly changes: readonly number[] } | undefined;
}

/** A view that holds quorum. */
export interface View {
  readonly number: number;
  readonly generation: number;
  readonly members: readonly number[];
  /** The members that have neither restarted nor moved to another view. */
  readonly present: readonly number[];
  readonly learners: readonly number[];
  readonly isGranted: boolean;
  /** The view may start resources: it has a real quorum, or has fenced its partner. */
  readonly acts: boolean;
  /** All members have saved the view's CIB. */
  readonly isSettled: boolean;
}

export interface State {
  nodes: Node[];
  views: readonly View[];
  upToDateNodes: UpToDateNodes;
  lastGranted: number;
  changeCount: number;
  /** The acknowledged changes that must survive. */
  promised: readonly number[];
  /** The latest generation. A restore gives up the changes of the earlier one. */
  generation: number;
  mishaps: number;
  /** The members that an operator has forced to be the cluster. */
  forced: readonly number[];
}

/** What goes wrong while a view forms. */
export interface Mishap {
  readonly isDeviceDown?: true;
  /** The view ends before these members receive the CIB. */
  readonly unreached?: readonly number[];
  /** These members never finish the write of the one record or the other. */
  readonly unsavedCib?: readonly number[];
  readonly unsavedMemory?: readonly number[];
}

const blankNode = ({ policy }: Rules, isRestored: boolean): Node => ({
  memory: policy.start(undefined),
  highest: 0,
  ranking: rankingAtStart({ lineage: 0 }),
  changes: [],
  hasLostCib: false,
  generation: { number: noGeneration, isRestored },
  hasYielded: false,
  savedMemory: undefined,
  savedCib: undefined,
});

/** Applies one step to a copy of a state. */
export class Cluster {
  readonly state: State;
  violation: string | undefined;
  readonly #rules: Rules;

  constructor(rules: Rules, state: State) {
    this.#rules = rules;
    this.state = { ...state, nodes: state.nodes.map((node) => ({ ...node })) };
  }

  static formed(rules: Rules, ids: readonly number[]): State {
    const cluster = new Cluster(rules, {
      nodes: ids.map(() => blankNode(rules, false)),
      views: [],
      upToDateNodes: {},
      lastGranted: 0,
      changeCount: 0,
      promised: [],
      generation: noGeneration,
      mishaps: 0,
      forced: [],
    });
    cluster.form(ids);
    return cluster.state;
  }

  form(members: readonly number[], mishap: Mishap = {}): void {
    const { state } = this;
    if (
      members.some((id) => this.#node(id).hasYielded || members.some((other) => this.#standing(id, other) !== 'peer'))
    )
      return;
    const isJoin = state.views.some(
      (view) => view.isSettled && view.members.every((id) => view.present.includes(id) && members.includes(id)),
    );
    this.#leave(members);
    const generations = members.map((id) => this.#node(id).generation);
    for (const id of members) this.#node(id).memory = this.#rules.memoryAmong(generations, this.#node(id).memory);
    const {
      learners = [],
      memory: { base },
    } = this.#decide(members, 0, false)[0] as QuorumDecision;
    const intact = members.filter((id) => !learners.includes(id));
    const lineage = Math.max(0, ...intact.map((id) => this.#node(id).memory.lineage));
    // The device votes for any view that its record allows, which covers every real algorithm.
    const isGranted =
      base.deviceVotes > 0 &&
      mishap.isDeviceDown !== true &&
      includesUpToDateNode(state.upToDateNodes, { members: intact, base, lineage });
    const number = 1 + Math.max(isGranted ? state.lastGranted : 0, ...members.map((id) => this.#node(id).highest));
    if (isGranted) {
      state.lastGranted = number;
      this.#keepQuorate(state.views.map((view) => ({ ...view, isGranted: false })));
    }
    const decisions = this.#decide(members, number, isGranted);
    const { ok, exclusive } = decisions[0] as QuorumDecision;
    const generation = this.#adoptGeneration(members, ok);
    for (const [index, id] of members.entries()) {
      Object.assign(this.#node(id), { memory: decisions[index]?.memory, highest: number });
      this.#rank(id, { type: 'view', view: number, members: members.map(String) });
      this.#rank(id, { type: 'voters', soloVoters: exclusive ? [] : base.voters.map(({ node }) => String(node)) });
    }
    const storedOn = this.#transferCib(members, ok, mishap);
    if (!ok && isJoin && mishap.isDeviceDown !== true) this.violation = 'a join cost quorum';
    if (!ok || mishap.unreached !== undefined || members.some((id) => this.#node(id).hasLostCib)) return;
    const acts = exclusive || members.length === base.voters.length;
    const view = {
      number,
      generation,
      members,
      present: members,
      learners,
      isGranted,
      acts,
      isSettled: storedOn.length === members.length,
    };
    this.#recordUpToDateNodes(view, storedOn, false);
    this.#enter(view);
  }

  /** Makes a change that reaches the disks of `storedOn`. It is acknowledged if that makes it durable. */
  change(view: View, storedOn: readonly number[]): void {
    const { state } = this;
    const change = (state.changeCount += 1);
    for (const id of storedOn)
      this.#saveCib(id, rankOfChange(this.#node(id).ranking), [...this.#node(id).changes, change]);
    const needsDevice = !this.#isEnough(storedOn, false);
    if (needsDevice && storedOn.length < view.members.length) return this.#leave(view.members);
    if (needsDevice) this.#recordUpToDateNodes(view, storedOn, true);
    for (const id of view.members) {
      this.#node(id).changes = [...this.#node(id).changes, change];
      this.#rank(id, { type: 'changed' });
    }
    if (view.acts && view.generation === state.generation) state.promised = [...state.promised, change];
  }

  fence(view: View, survivor: number, target: number): void {
    this.restart(target);
    this.#rank(survivor, { type: 'fenced', node: String(target) });
    this.#rank(survivor, { type: 'held' });
    this.#saveCib(survivor);
    this.#leave([survivor]);
    this.#enter({ ...view, acts: true });
  }

  restart(id: number): void {
    this.#leave([id]);
    const node = this.#node(id);
    const { savedCib, savedMemory, highest: highestNumber } = node;
    const known = this.#rules.knownAtStart({
      cib: savedCib
        ? { type: 'present', content: { ...firstCibRecord, ...savedCib, ...savedCib.rank } }
        : { type: 'missing' },
      membership: savedMemory
        ? { type: 'present', content: { incarnation: 0, highestNumber, ...savedMemory } }
        : { type: 'missing' },
      wasMember: true,
    });
    const memory = this.#rules.policy.start(known.membership?.quorum);
    node.memory = known.membership?.hasForgotten === true ? { ...memory, hasForgotten: true } : memory;
    node.highest = known.membership?.highestNumber ?? 0;
    node.ranking = rankingAtStart(rankIn(known.cib ?? firstCibRecord));
    node.changes = savedCib?.changes ?? [];
    node.hasLostCib = known.hasLostCib === true;
    node.hasYielded = false;
    const isRestored = savedMemory !== undefined && node.generation.isRestored;
    node.generation = { ...savedGeneration(known.membership), isRestored };
  }

  lose(id: number, records: readonly ('savedCib' | 'savedMemory')[]): void {
    for (const record of records) this.#node(id)[record] = undefined;
    this.restart(id);
    this.#keepPromises((change) =>
      this.state.nodes.some(({ savedCib }) => savedCib?.changes.includes(change) === true),
    );
  }

  /** A one-way fault: the node hears the others' view numbers, but they do not hear it. */
  overhear(id: number): void {
    this.#node(id).highest = Math.max(...this.state.nodes.map(({ highest }) => highest));
  }

  /** The operator powers off the other nodes, gives up the changes that only they have, and forces quorum. */
  force(members: readonly number[]): void {
    for (const index of this.state.nodes.keys()) if (!members.includes(index + 1)) this.restart(index + 1);
    this.#keepPromises((change) => members.some((id) => this.#node(id).changes.includes(change)));
    this.state.forced = members;
    this.#forceQuorum(members);
  }

  /** The operator restores a backup on these nodes, forces quorum if they have none, and leaves the others running. */
  restore(members: readonly number[]): void {
    this.#leave(members);
    for (const id of members) this.state.nodes[id - 1] = blankNode(this.#rules, true);
    this.form(members);
    if (!members.some((id) => this.#isQuorate(id))) this.#forceQuorum(members);
  }

  /** A heartbeat arrives from a node of another generation. A restored cluster's first change loads its resources. */
  hear(id: number, sender: number): void {
    const [node, { generation, changes }] = [this.#node(id), this.#node(sender)];
    const isReplaced = generation.number > node.generation.number && this.#isQuorate(sender) && changes.length > 0;
    if (this.#standing(id, sender) === 'successor') {
      node.hasYielded = true;
      this.#leave([id]);
      if (!isReplaced) this.violation = 'a node yielded to a cluster that is not in service';
    }
    if (isReplaced && this.#isQuorate(id)) this.violation = 'an old machine acts beside the restored cluster';
  }

  #forceQuorum(members: readonly number[]): void {
    const node = this.#node(members[0] as number);
    node.memory = memoryAfterForce(node.memory, members);
    node.highest = numberAfterForce(node.highest);
    for (const id of members) this.#node(id).hasLostCib = false;
    this.form(members);
  }

  #standing(id: number, sender: number): ReturnType<typeof standingOf> {
    const { generation, changes } = this.#node(sender);
    const announced = writeGeneration(generation, changes.length > 0);
    return this.#rules.standingOf(this.#node(id).generation.number, announced, () => this.#isQuorate(sender));
  }

  #isQuorate(id: number): boolean {
    return this.state.views.some(({ present }) => present.includes(id));
  }

  #adoptGeneration(members: readonly number[], isQuorate: boolean): number {
    const { state } = this;
    const startedAt = 1000 * (state.generation + 1);
    const number = this.#rules.generationOfView(
      members.map((id) => ({ incarnation: startedAt, ...this.#node(id).generation })),
      members.map((node) => ({ node, memory: this.#node(node).memory })),
      isQuorate,
    );
    if (number === noGeneration) return number;
    for (const id of members) this.#node(id).generation = { number, isRestored: false };
    if (number > state.generation) [state.generation, state.promised] = [number, []];
    return number;
  }

  #decide(members: readonly number[], number: number, deviceGranted: boolean): readonly QuorumDecision[] {
    const reports = members.map((node) => ({ node, memory: this.#node(node).memory }));
    const view = { tag: { number }, members: reports };
    return reports.map(({ node: self, memory }) =>
      this.#rules.policy.decide({ view, self, reports, memory, deviceGranted }),
    );
  }

  /** Returns the members that have saved both of their records. */
  #transferCib(members: readonly number[], isQuorate: boolean, mishap: Mishap): readonly number[] {
    const { unreached = [], unsavedCib = [], unsavedMemory = [] } = mishap;
    const hellos = members.map((id) => {
      const { ranking, changes, hasLostCib: hasLost } = this.#node(id);
      return {
        name: String(id),
        ...ranking.rank,
        version: { adminEpoch: 0, epoch: changes.length, updates: 0 },
        featureSet,
        hasLost,
      };
    });
    const newest = newestCibHolderOf(hellos);
    const { changes } = this.#node(Number(newest.name));
    const reached = losersOf(hellos).length > 0 ? [] : members.filter((id) => !unreached.includes(id));
    for (const id of reached) {
      const node = Object.assign(this.#node(id), { changes, hasLostCib: false });
      this.#rank(id, { type: 'adopted', rank: rankIn(newest) });
      if (isQuorate) this.#rank(id, { type: 'held' });
      if (!unsavedCib.includes(id)) this.#saveCib(id);
      const { hasForgotten: _ended, ...intact } = node.memory;
      if (isQuorate) node.memory = { ...(unsavedCib.includes(id) ? node.memory : intact), waiting: false };
    }
    for (const node of members.filter((id) => !unsavedMemory.includes(id)).map((id) => this.#node(id)))
      node.savedMemory = { quorum: node.memory, generation: node.generation.number };
    return reached.filter((id) => !unsavedCib.includes(id) && !unsavedMemory.includes(id));
  }

  #enter(view: View): void {
    const { state } = this;
    const { changes } = this.#node(view.members[0] as number);
    // An old cluster cannot know of a restore until it hears the restored one.
    const acts = (one: View): boolean => one.acts && [state.generation, noGeneration].includes(one.generation);
    if (acts(view) && state.views.some(acts)) this.violation = 'two partitions act';
    if (acts(view) && state.promised.some((change) => !changes.includes(change)))
      this.violation = 'an acknowledged change was lost';
    state.views = [...state.views, view];
  }

  #recordUpToDateNodes(
    { number, members, learners, isGranted }: View,
    storedOn: readonly number[],
    acknowledgesAlone: boolean,
  ): void {
    if (!isGranted) return;
    const intact = (ids: readonly number[]): readonly number[] => ids.filter((id) => !learners.includes(id));
    const { base } = this.#node(members[0] as number).memory;
    this.state.upToDateNodes = upToDateNodesWith(this.state.upToDateNodes, {
      view: { number, hash: 0 },
      members: intact(members),
      storedOn: intact(storedOn),
      base,
      acknowledgesAlone,
    });
  }

  #leave(ids: readonly number[]): void {
    this.#keepQuorate(
      this.state.views.map((view) => ({ ...view, present: view.present.filter((id) => !ids.includes(id)) })),
    );
  }

  #keepQuorate(views: readonly View[]): void {
    this.state.views = views.filter(({ present, isGranted }) => this.#isEnough(present, isGranted));
  }

  #isEnough(ids: readonly number[], isGranted: boolean): boolean {
    return ids.some((id) => this.#rules.policy.enough(ids, this.#node(id).memory, isGranted, undefined));
  }

  #keepPromises(isKept: (change: number) => boolean): void {
    this.state.promised = this.state.promised.filter((change) => isKept(change));
  }

  #saveCib(id: number, rank = this.#node(id).ranking.rank, changes = this.#node(id).changes): void {
    const node = this.#node(id);
    node.savedCib = { rank, changes, ...generationToStore(rank, node.generation.number) };
  }

  #rank(id: number, event: RankingEvent): void {
    this.#node(id).ranking = this.#rules.rankingAfter(this.#node(id).ranking, event);
  }

  #node(id: number): Node {
    return this.state.nodes[id - 1] as Node;
  }
}
