/** A rolling restart as placement and planning see it. The `rolling` directory derives it. */
import type { CloneInstance, Instance, Node, PrimitiveInstance } from '../observe/cluster-state.ts';

/** What it takes to bring a seat up to date. */
export type Update = 'restart' | 'reload' | 'monitor';

/** Why a copy must restart, although its own parameters and agent may be current. */
export type RestartReason = 'requested' | 'members';

/** The removed resources that still run, each with the hot standby that it belonged to. */
export type FormerMembers = ReadonlyMap<PrimitiveInstance, CloneInstance>;

/** What the clones of a roll run on one node. */
export interface Seat {
  readonly node: Node;
  /** Includes members that have been removed from the group. */
  readonly running: readonly PrimitiveInstance[];
  /** The ids of the members that have been added to the group, and have not started here. */
  readonly added: ReadonlySet<string>;
  readonly hasOtherMembers: boolean;
  readonly update: Update | undefined;
  /** The copies that the update applies to. */
  readonly updates: ReadonlyMap<PrimitiveInstance, Update>;
  readonly restartReasons: ReadonlyMap<PrimitiveInstance, RestartReason>;
  /** Since when all that runs here has been passing its checks; infinite if it is not, or if nothing runs. */
  readonly upSince: number;
  /** When the oldest copy started; infinite if nothing runs. */
  readonly startedAt: number;
  /** When each primitive was stopped here with its current parameters, or else `-Infinity`. */
  readonly stoppedAt: ReadonlyMap<string, number>;
  /** An operation, a recovery or a cleanup is in progress or due. */
  readonly isBusy: boolean;
  /** A check is failing, or a stop has failed. */
  readonly isFailing: boolean;
  /** A failure with the current definition is on record. */
  readonly hasFailed: boolean;
  /** When a probe with the current definition found that the software is not installed, or else `-Infinity`. */
  readonly absentSince: number;
}

/** Why a rolling restart does not continue. `detail` is what the node has reported. */
export type Stall<Where = Node> =
  | { readonly reason: 'failed'; readonly node: Where }
  | { readonly reason: 'unreachable' | 'standbyCheck'; readonly node: Where; readonly detail: string };

/** A test of the instance on `node` that ends by itself. Its result may arrive before `until`. */
export interface Wait {
  readonly awaits: 'minimum uptime' | 'client probes' | 'standby check';
  readonly node: Node;
  readonly until: number;
}

export type RollState =
  /** The first outdated seat may be updated. */
  | { readonly type: 'ready' }
  /** Another seat has an operation or a recovery in progress. */
  | { readonly type: 'busy' }
  | ({ readonly type: 'watching' } & Wait)
  /** At `until`, all instances that have failed will have been stable since. */
  | { readonly type: 'stalled'; readonly stalls: readonly Stall[]; readonly until: number }
  /** A change could not be undone without quorum. */
  | { readonly type: 'noQuorum' }
  /** No other instance could serve the clients, but one may return. */
  | { readonly type: 'lastInstance' }
  /** A stopped instance could not start again until these services are running. */
  | { readonly type: 'neededServiceDown'; readonly services: readonly string[] };

export interface Roll {
  /** The hot standbys, and the ordinary clones with a restart request. They roll together if they have a prerequisite in common. */
  readonly standbys: readonly CloneInstance[];
  /** The clones whose restart on a node restarts one of the others there. */
  readonly prerequisites: readonly CloneInstance[];
  readonly formerMembers: FormerMembers;
  /** The resources that clients use to reach them, such as addresses. */
  readonly followers: readonly PrimitiveInstance[];
  /** In the order of their turns. */
  readonly outdated: readonly [Seat, ...Seat[]];
  /** The nodes that run the current definition, or have tried to. */
  readonly updated: readonly Node[];
  /** The seats that could serve the clients while the first outdated one restarts. */
  readonly peers: readonly Seat[];
  readonly state: RollState;
}

/** The roll of each clone that has one. */
export type Rolls = ReadonlyMap<Instance, Roll>;

/** The node whose instance restarts as soon as its clients have left. */
export function nodeToLeave(roll: Roll | undefined): Node | undefined {
  const [next] = roll?.outdated ?? [];
  return roll?.state.type === 'ready' && next?.update === 'restart' ? next.node : undefined;
}
