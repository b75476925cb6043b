/**
 * Decides whether the DC may run the policy engine now, and if not, what it is waiting for.
 *
 * Planning with incomplete information is harmful: a node that is merely booting gets fenced, or a resource is started
 * a second time because the member running it has not reported yet. The DC therefore waits, but never indefinitely.
 * Each barrier either ends with an input, which repeats this check, or expires.
 */
import {
  type Change,
  type Cib,
  clusterOption,
  clusterRecoveryClass,
  diff,
  fencingGraceMs,
  probingMaxMs,
  recoveryClasses,
  withDefaultGrace,
  withDefaultSelfHealing,
} from '@systole/cib';
import { elapsed, type Instant } from '@systole/kernel';
import type { CrmOptions } from '../contract/contract.ts';
import { clusterAuthor, type ControllerMessage } from '../contract/messages.ts';
import type { QuorumState } from '../contract/crm-context.ts';
import type { QuorumWait } from '../member/fencing-grace.ts';
import { isJoined, nodeState } from '../status/node-state.ts';
import { type StoppingTime, stoppingTime } from '../status/stopping-time.ts';
import type { View } from '../replication/view.ts';

const joinWaitMs = 1000; // maximum wait for a member to report its resources

/** A snapshot of the partition as its DC sees it. */
export interface PartitionState {
  readonly cib: Cib;
  readonly view: View | undefined;
  readonly quorum: QuorumState;
  /** A restored cluster has replaced this one, so the plan only stops resources. */
  readonly isSuperseded?: boolean;
  /** When this run of the daemon was first in a quorate partition. */
  readonly firstQuorateAt: Instant | undefined;
  /** The time from which no other partition can still consider itself quorate. */
  readonly exclusiveAt: Instant | undefined;
  /** How long a partition without quorum waits before it applies `no-quorum-policy`. */
  readonly quorumWait?: QuorumWait | undefined;
  /** The remaining backoff after failed transitions. */
  readonly backoffLeftMs: number;
  readonly now: Instant;
}

/**
 * `clear`: plan now. `wait`: check again after `delayMs`. `announced`: an input will end the wait; send `ask` first if
 * present. With `exemptsStateless`, the DC recovers the stateless resources meanwhile.
 */
export type PlanningBarrier = (
  | { readonly type: 'clear' }
  | { readonly type: 'wait'; readonly delayMs: number; readonly reason: string }
  | { readonly type: 'announced'; readonly ask?: ControllerMessage }
) & { readonly exemptsStateless?: true };

const clear: PlanningBarrier = { type: 'clear' };
const announced: PlanningBarrier = { type: 'announced' };

export class PlanningReadiness {
  readonly #options: Pick<CrmOptions, 'self' | 'wallClock' | 'initialGraceMs' | 'initialSelfHealing'>;
  #expected: readonly string[];
  /** The view in which unknown nodes are being added to the configuration. */
  #registeringIn: number | undefined;
  /** When this node could first plan, with quorum or because quorum is ignored. */
  #firstActingAt: Instant | undefined;

  constructor(
    options: Pick<CrmOptions, 'self' | 'expectedNodes' | 'wallClock' | 'initialGraceMs' | 'initialSelfHealing'>,
  ) {
    this.#options = options;
    this.#expected = options.expectedNodes;
  }

  /** Sets the expected nodes. Any other node is not added again after an operator removes it from the configuration. */
  expect(nodes: readonly string[]): void {
    this.#expected = nodes;
  }

  /**
   * Called when the nodes have been added, or a change was rejected. Missing nodes may then be added again, so a member
   * that an operator removes from the configuration is restored before the next plan.
   */
  registrationEnded(): void {
    this.#registeringIn = undefined;
  }

  barrier(partition: PartitionState): PlanningBarrier {
    const barrier = this.#barrier(partition);
    return barrier.type !== 'clear' && mayRecoverStateless(partition)
      ? { ...barrier, exemptsStateless: true }
      : barrier;
  }

  #barrier(partition: PartitionState): PlanningBarrier {
    const { cib, view, quorum, now } = partition;
    if (view?.agreedAt === undefined || quorum === 'unknown' || quorum === 'uncertain') return announced;
    if (partition.backoffLeftMs > 0) {
      return { type: 'wait', delayMs: partition.backoffLeftMs, reason: 'backing off because an action keeps failing' };
    }
    const joining = view.members.filter(({ name, incarnation }) => !isJoined(cib, name, incarnation));
    // Other members that join late are covered by their grace periods. The DC keeps none for itself, and would fence itself.
    const isSelfJoining = joining.some(({ name }) => name === this.#options.self);
    const graceMs = isSelfJoining ? fencingGraceMs(cib.configuration) : 0;
    const joinTimeoutMs = Math.max(joinWaitMs, graceMs, graceMs > 0 && quorum === 'held' ? probingMaxMs : 0);
    const joinMs = joinTimeoutMs - elapsed(view.agreedAt, now);
    if (joining.length > 0 && joinMs > 0) {
      const names = joining.map(({ name }) => name).join(', ');
      return { type: 'wait', delayMs: joinMs, reason: `waiting for ${names} to report running resources` };
    }
    if (quorum === 'lost' && partition.quorumWait !== undefined) {
      const { reason: why, until } = partition.quorumWait;
      const reason = `no-quorum-policy is postponed, because ${why} (fencing-grace)`;
      return { type: 'wait', delayMs: elapsed(now, until), reason };
    }
    // Nodes can be added only with quorum. If resources may start without it, those of a member that is missing from
    // the configuration would be started a second time. The next quorum change, view or CIB change repeats this check.
    if (quorum !== 'held') {
      if (!isQuorumIgnored(cib) || partition.isSuperseded === true) return clear;
      if (unknownOf(cib, namesIn(view)).length > 0) return announced;
      // This partition may fence too, so it gives booting nodes as much time as a quorate one would.
      this.#firstActingAt ??= partition.firstQuorateAt ?? now;
      const mayFence = clusterOption(cib.configuration, 'fencing-enabled');
      return (
        (mayFence ? unseenNodesBarrier({ ...partition, firstQuorateAt: this.#firstActingAt }) : undefined) ?? clear
      );
    }
    const missing = unknownOf(cib, [...this.#expected, ...namesIn(view)]);
    if (missing.length > 0) return this.#register(missing, cib, view);
    // A premature start of such resources is harmless, but fencing a node that is still booting is not.
    if (clusterRecoveryClass(cib.configuration) !== 'exclusive' && !fencesUnseenNodes(cib)) return clear;
    return unseenNodesBarrier(partition) ?? exclusivityBarrier(partition) ?? clear;
  }

  /**
   * Requests a change that adds the missing nodes, once per view until it is decided. Its delivery repeats this check.
   */
  #register(missing: readonly string[], cib: Cib, view: View): PlanningBarrier {
    if (this.#registeringIn === view.number) return announced;
    this.#registeringIn = view.number;
    let last = cib.configuration.nodes.at(-1)?.id;
    const nodes = missing.map((name) => {
      const behind = last === undefined ? {} : { behind: last };
      last = name;
      const value = { id: name, name, attributes: [], utilization: [] };
      return { type: 'insert', path: ['configuration', 'nodes'], ...behind, value } as const;
    });
    const edits = [...nodes, ...this.#initialSettings(cib)];
    const at = Math.floor(this.#options.wallClock() / 1000);
    const command = `register new ${missing.length === 1 ? 'node' : 'nodes'} ${missing.join(', ')}`;
    const ask = { type: 'change', change: { base: cib.version, edits }, user: clusterAuthor, command, at } as const;
    return { type: 'announced', ask };
  }

  /**
   * The initial settings of a new cluster, which is one without any nodes. After that, the settings belong to the
   * operator.
   */
  #initialSettings(cib: Cib): Change['edits'] {
    const { initialGraceMs, initialSelfHealing } = this.#options;
    if (cib.configuration.nodes.length > 0) return [];
    let { configuration } = cib;
    if (initialGraceMs !== undefined) configuration = withDefaultGrace(configuration, initialGraceMs);
    if (initialSelfHealing === true) configuration = withDefaultSelfHealing(configuration);
    return diff(cib, { ...cib, configuration }).edits;
  }
}

/** A plan for stateless resources only needs to know what the members of this partition run. */
const mayRecoverStateless = ({ cib, view, quorum, backoffLeftMs }: PartitionState): boolean =>
  recoveryClasses(cib.configuration).has('stateless') &&
  view?.agreedAt !== undefined &&
  quorum !== 'unknown' &&
  backoffLeftMs <= 0 &&
  view.members.every(({ name, incarnation }) => isJoined(cib, name, incarnation)) &&
  unknownOf(cib, namesIn(view)).length === 0;

const isQuorumIgnored = (cib: Cib): boolean => clusterOption(cib.configuration, 'no-quorum-policy') === 'ignore';

const fencesUnseenNodes = ({ configuration }: Cib): boolean =>
  clusterOption(configuration, 'fencing-enabled') && clusterOption(configuration, 'startup-fencing');

const namesIn = ({ members }: View): readonly string[] => members.map(({ name }) => name);

const memberNames = ({ configuration }: Cib): readonly string[] =>
  configuration.nodes.filter(({ type }) => type !== 'remote' && type !== 'ping').map(({ name }) => name);

/** The distinct names that are not in the configuration. */
function unknownOf({ configuration }: Cib, names: readonly string[]): readonly string[] {
  const known = new Set(configuration.nodes.map(({ name }) => name));
  return [...new Set(names)].filter((name) => !known.has(name));
}

/**
 * Waits up to `dc-deadtime` for nodes that have not been seen since the cluster started and may still be booting. A
 * node state that holds only the mark of `status/unguarded.ts` comes from disk, and does not mean that the node was
 * seen.
 */
function unseenNodesBarrier({ cib, firstQuorateAt, now }: PartitionState): PlanningBarrier | undefined {
  const unseen = memberNames(cib).filter((name) => nodeState(cib, name)?.inCluster === undefined);
  if (unseen.length === 0 || firstQuorateAt === undefined) return undefined;
  const delayMs = clusterOption(cib.configuration, 'dc-deadtime') - elapsed(firstQuorateAt, now);
  if (delayMs <= 0) return undefined;
  return { type: 'wait', delayMs, reason: `${unseen.join(', ')} may still be booting (dc-deadtime)` };
}

/** Without fencing, waits until a lost node must have noticed its loss of quorum and stopped its resources. */
export function exclusivityBarrier({
  cib,
  exclusiveAt,
  now,
}: Pick<PartitionState, 'cib' | 'exclusiveAt' | 'now'>): Extract<PlanningBarrier, { type: 'wait' }> | undefined {
  if (exclusiveAt === undefined || clusterOption(cib.configuration, 'fencing-enabled')) return undefined;
  if (clusterRecoveryClass(cib.configuration) !== 'exclusive') return undefined;
  const last = stoppingTime(cib);
  // If every node has joined, there is no other partition to wait for.
  if (last === undefined && memberNames(cib).every((name) => nodeState(cib, name)?.join === 'member')) return undefined;
  const delayMs = elapsed(now, exclusiveAt) + (last?.ms ?? 0);
  if (delayMs <= 0) return undefined;
  const what = last === undefined ? 'a disconnected node may still be running resources' : describeStopping(last);
  return { type: 'wait', delayMs, reason: `fencing is disabled, and ${what}` };
}

const describeStopping = ({ node, resource }: StoppingTime): string =>
  `${node} may still be stopping ${resource}; to skip the wait, power it off and then run: systole node clearstate ${node}`;
