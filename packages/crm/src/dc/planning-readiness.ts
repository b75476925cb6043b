/**
 * Decides whether the DC may ask the policy engine now, or what it waits for.
 *
 * A plan from incomplete facts does harm: a node that is only booting is fenced, or a service is started a second time since
 * the member that runs it has not told yet. So the DC waits, but not without end: each barrier either ends with an input,
 * which leads here again, or counts no longer after a certain time.
 */
import { type Change, type Cib, clusterOption, diff, fencingGraceMs, withDefaultGrace } from '@systole/cib';
import { elapsed, type Instant } from '@systole/kernel';
import type { CrmOptions } from '../context/contract.ts';
import { clusterAuthor, type ControllerMessage } from '../context/messages.ts';
import type { QuorumState } from '../context/crm-context.ts';
import type { QuorumWait } from '../member/fencing-grace.ts';
import { isJoined, nodeState } from '../status/node-state.ts';
import { type StoppingTime, stoppingTime } from '../status/stopping-time.ts';
import type { View } from '../replication/view.ts';

const joinPatienceMs = 1000; // a member that has not said what runs on it delays planning no longer than this

/** The partition as its DC sees it at one instant. */
export interface PartitionState {
  readonly cib: Cib;
  readonly view: View | undefined;
  readonly quorum: QuorumState;
  /** When this run of the daemon was in a quorate partition for the first time. */
  readonly firstQuorateAt: Instant | undefined;
  /** From then on no other partition believes itself quorate. */
  readonly exclusiveAt: Instant | undefined;
  /** Without quorum, the partition waits until then before it applies `no-quorum-policy`. */
  readonly quorumWait?: QuorumWait | undefined;
  /** So long the DC still pauses after transitions that failed. */
  readonly backoffLeftMs: number;
  readonly now: Instant;
}

/** `clear`: plan. `wait`: look again after so long. `announced`: the end of it will be an input. */
export type PlanningBarrier =
  | { readonly type: 'clear' }
  | { readonly type: 'wait'; readonly delayMs: number; readonly reason: string }
  | { readonly type: 'announced'; readonly ask?: ControllerMessage };

const clear: PlanningBarrier = { type: 'clear' };
const announced: PlanningBarrier = { type: 'announced' };

export class PlanningReadiness {
  readonly #options: Pick<CrmOptions, 'self' | 'wallClock' | 'initialGraceMs'>;
  #expected: readonly string[];
  /** The view in which unknown nodes are being entered into the configuration. */
  #registeringIn: number | undefined;

  constructor(options: Pick<CrmOptions, 'self' | 'expectedNodes' | 'wallClock' | 'initialGraceMs'>) {
    this.#options = options;
    this.#expected = options.expectedNodes;
  }

  /** A node that is not among them is not entered again after an operator has removed it from the configuration. */
  expect(nodes: readonly string[]): void {
    this.#expected = nodes;
  }

  /**
   * The nodes have been entered, or a change was refused: from now on what is missing is entered again. So a member that an
   * operator removes from the configuration comes back before the next plan (simulator, seed 30290).
   */
  registrationEnded(): void {
    this.#registeringIn = undefined;
  }

  barrier(partition: PartitionState): PlanningBarrier {
    const { cib, view, quorum, now } = partition;
    if (view?.agreedAt === undefined || quorum === 'unknown' || quorum === 'uncertain') return announced;
    if (partition.backoffLeftMs > 0) {
      return { type: 'wait', delayMs: partition.backoffLeftMs, reason: 'something fails as fast as it is tried again' };
    }
    const joining = view.members.filter(({ name, incarnation }) => !isJoined(cib, name, incarnation));
    // Other members that join late are covered by their grace periods. The DC keeps none for itself, and would fence itself.
    const isSelfJoining = joining.some(({ name }) => name === this.#options.self);
    const joinTimeoutMs = Math.max(joinPatienceMs, isSelfJoining ? fencingGraceMs(cib.configuration) : 0);
    const joinMs = joinTimeoutMs - elapsed(view.agreedAt, now);
    if (joining.length > 0 && joinMs > 0) {
      const names = joining.map(({ name }) => name).join(', ');
      return { type: 'wait', delayMs: joinMs, reason: `${names} has to tell first what runs there` };
    }
    if (quorum === 'lost' && partition.quorumWait !== undefined) {
      const { reason: why, until } = partition.quorumWait;
      const reason = `no-quorum-policy is postponed, because ${why} (fencing-grace)`;
      return { type: 'wait', delayMs: elapsed(now, until), reason };
    }
    // Nodes can be entered only with quorum. Where services may be started without it, those of a member that is not in the
    // configuration would be started a second time. The next quorum, view or change leads here again.
    if (quorum !== 'held') return isQuorumIgnored(cib) && unknownOf(cib, namesIn(view)).length > 0 ? announced : clear;
    const missing = unknownOf(cib, [...this.#expected, ...namesIn(view)]);
    if (missing.length > 0) return this.#register(missing, cib, view);
    return unseenPatience(partition) ?? exclusivePatience(partition) ?? clear;
  }

  /** Asks for them to be entered, once until that is decided; the change, when it is delivered, leads here again. */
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
    const command = `enter ${missing.join(' ')}`;
    const ask = { type: 'change', change: { base: cib.version, edits }, user: clusterAuthor, command, at } as const;
    return { type: 'announced', ask };
  }

  /** Only a cluster that has no nodes yet is new. Later, the settings are the operator's. */
  #initialSettings(cib: Cib): Change['edits'] {
    const { initialGraceMs } = this.#options;
    if (initialGraceMs === undefined || cib.configuration.nodes.length > 0) return [];
    return diff(cib, { ...cib, configuration: withDefaultGrace(cib.configuration, initialGraceMs) }).edits;
  }
}

const isQuorumIgnored = (cib: Cib): boolean => clusterOption(cib.configuration, 'no-quorum-policy') === 'ignore';

const namesIn = ({ members }: View): readonly string[] => members.map(({ name }) => name);

/** Those of the nodes that the configuration does not know, each once. */
function unknownOf({ configuration }: Cib, names: readonly string[]): readonly string[] {
  const known = new Set(configuration.nodes.map(({ name }) => name));
  return [...new Set(names)].filter((name) => !known.has(name));
}

/**
 * Nodes never seen since the cluster started may be booting; only after a while are they taken for lost. A state that only
 * holds the mark of `status/unguarded.ts` comes from the disk, and does not mean that the node was seen.
 */
function unseenPatience({ cib, firstQuorateAt, now }: PartitionState): PlanningBarrier | undefined {
  const unseen = cib.configuration.nodes.filter(
    ({ name, type }) => type !== 'remote' && type !== 'ping' && nodeState(cib, name)?.inCluster === undefined,
  );
  if (unseen.length === 0 || firstQuorateAt === undefined) return undefined;
  const delayMs = clusterOption(cib.configuration, 'dc-deadtime') - elapsed(firstQuorateAt, now);
  if (delayMs <= 0) return undefined;
  const names = unseen.map(({ name }) => name).join(', ');
  return { type: 'wait', delayMs, reason: `${names} may still be booting, and is taken for lost only then` };
}

/** Without fencing, only time proves that a lost node has stopped its services: it must have noticed that it has no quorum. */
function exclusivePatience({ cib, exclusiveAt, now }: PartitionState): PlanningBarrier | undefined {
  if (exclusiveAt === undefined || clusterOption(cib.configuration, 'fencing-enabled')) return undefined;
  const last = stoppingTime(cib);
  const delayMs = elapsed(now, exclusiveAt) + (last?.ms ?? 0);
  if (delayMs <= 0) return undefined;
  const what = last === undefined ? 'a node that is cut off may still run its services' : whatMayRun(last);
  return { type: 'wait', delayMs, reason: `fencing is off, and ${what}` };
}

const whatMayRun = ({ node, resource }: StoppingTime): string =>
  `${node} may need so long to stop ${resource}; if it is certainly off: systole node clearstate ${node}`;
