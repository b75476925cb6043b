/**
 * The mutable state of the action stage: draft actions, the links between them, and ordering requests that become links
 * once all actions are known.
 *
 * `draftActions` creates the plan, `settle` propagates its flags and `buildTransition` reads it; no other stage sees it
 * change. It is one growing object because drafts depend on each other in both directions. For example, drafting a stop
 * can reveal that a node must be fenced, and an ordering can be resolved only after all actions exist.
 *
 * All lookups are indexed (drafts by resource and key, links by action), so that each step costs only what it touches.
 * Pacemaker's linked lists make the same steps quadratic.
 */
import type { Placement } from '../placement/placement.ts';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { InstancePlaces } from './instance-places.ts';
import type { ActionDraft, Link, Subject } from './plan-elements.ts';
import { keyOf } from './action-keys.ts';
import { deviceDigests, unfencingDevicesOf } from './device-digests.ts';
import { changed, clear, Flag, isPseudo, note, set } from './draft.ts';
import { OrderFlag } from './order-flags.ts';
import {
  type OrderRequest,
  requestBetween,
  requestByOperation,
  requestsOfMigration,
  type Side,
} from './order-request.ts';
import { updateRunnable } from './runnable.ts';

/** A resource with a mandatory colocation on another resource, the primary. */
export interface Dependent {
  readonly subject: Subject;
  /** The dependent requires the primary to be promoted, not just started. */
  readonly onPromotion: boolean;
  /** Only the dependent's promotion depends on the primary. */
  readonly forPromotion: boolean;
}

export interface PlanInput {
  readonly clusterState: ClusterState;
  readonly placement: Placement;
  /**
   * Secrets in the CIB may have been masked, as in a report, so a difference in secret parameters alone is not a
   * change. Never set for a live cluster.
   */
  readonly mayBeMasked: boolean;
  /** Indexed by `Instance.index`. */
  readonly subjects: readonly Subject[];
  readonly roots: readonly Subject[];
  /** The resources with a mandatory (INFINITY) colocation on this one. Only top-level resources have any. */
  readonly dependentsOf: (subject: Subject) => readonly Dependent[];
  /** The nodes that a resource is allowed on, best first. */
  readonly nodesByScore: (subject: Subject) => readonly Node[];
}

const noExtra: ReadonlyMap<string, string> = new Map();
const none: readonly ActionDraft[] = [];

export class ActionPlan {
  readonly clusterState: ClusterState;
  readonly placement: Placement;
  readonly mayBeMasked: boolean;
  readonly subjects: readonly Subject[];
  readonly roots: readonly Subject[];
  readonly dependentsOf: (subject: Subject) => readonly Dependent[];
  readonly nodesByScore: (subject: Subject) => readonly Node[];
  readonly drafts: ActionDraft[] = [];
  readonly requests: OrderRequest[] = [];
  readonly instancePlaces = new InstancePlaces();
  /** Nodes that were considered for probes. */
  readonly probedNodes = new Set<Node>();
  /** The `load_stopped` pseudo-action of each node, by `Node.index`. Created on first use. */
  readonly rooms: (ActionDraft | undefined)[] = [];
  /** Unclean nodes by `Node.index`, including those found to need fencing during drafting. */
  readonly #unclean: Uint8Array;
  readonly #reset: Uint8Array;
  readonly #singles = new Map<string, ActionDraft>();
  readonly #stopsOn = new Map<Node, ActionDraft[]>();
  #unfencingDevices: readonly Subject[] | undefined;

  constructor(input: PlanInput) {
    this.clusterState = input.clusterState;
    this.placement = input.placement;
    this.mayBeMasked = input.mayBeMasked;
    this.subjects = input.subjects;
    this.roots = input.roots;
    this.dependentsOf = input.dependentsOf;
    this.nodesByScore = input.nodesByScore;
    this.#unclean = Uint8Array.from(input.placement.nodes, (placed) => Number(placed.isUnclean));
    this.#reset = Uint8Array.from(input.clusterState.nodes, (node) => Number(node.needsReset));
  }

  /** Whether the node is online, or will be once its connection starts. */
  isOnline(node: Node): boolean {
    return this.placement.nodes[node.index]?.isOnline === true;
  }

  /** Whether the node is shutting down. */
  isLeaving(node: Node): boolean {
    return this.placement.nodes[node.index]?.isShutdown === true;
  }

  isUnclean(node: Node): boolean {
    return this.#unclean[node.index] === 1;
  }

  /** Whether the node is a guest whose launcher is being recovered, or a remote node that is being fenced. */
  needsReset(node: Node): boolean {
    return this.#reset[node.index] === 1;
  }

  /** Whether the node can run resources: online, clean, not shutting down, and not in standby or maintenance. */
  isAvailable(node: Node): boolean {
    return (
      this.isOnline(node) && !this.isLeaving(node) && !this.isUnclean(node) && !node.isStandby && !node.isMaintenance
    );
  }

  /** Cached, because every start and probe needs the list when unfencing is in use. */
  get unfencingDevices(): readonly Subject[] {
    return (this.#unfencingDevices ??= unfencingDevicesOf(this.roots));
  }

  subjectOf(instance: { readonly index: number }): Subject {
    return this.subjects[instance.index] as Subject;
  }

  // ---------------------------------------------------------------- actions

  /**
   * A resource's actions with this key, oldest first. With `node`, only those on that node; a draft without a node is
   * assigned to it.
   */
  find(subject: Subject, key: string, node?: Node): readonly ActionDraft[] {
    const all = subject.drafts.get(key) ?? none;
    if (node === undefined || all.length === 0) return all;
    return all.filter((draft) => this.#isOn(draft, node));
  }

  /** Like `find`, but ignores drafts without a node. */
  findOn(subject: Subject, key: string, node: Node | undefined): readonly ActionDraft[] {
    const all = subject.drafts.get(key) ?? none;
    if (node === undefined || all.length === 0) return none;
    return all.filter((draft) => draft.node === node);
  }

  /** A resource's newest action with this key, restricted to `node` if given. */
  newest(subject: Subject, key: string, node?: Node): ActionDraft | undefined {
    const all = subject.drafts.get(key);
    if (all === undefined) return undefined;
    if (node === undefined) return all[all.length - 1];
    for (let at = all.length - 1; at >= 0; at--) if (all[at]?.node === node) return all[at];
    return undefined;
  }

  #oldest(subject: Subject, key: string, node: Node | undefined): ActionDraft | undefined {
    const all = subject.drafts.get(key);
    if (all === undefined || node === undefined) return all?.[0];
    for (const draft of all) if (this.#isOn(draft, node)) return draft;
    return undefined;
  }

  #isOn(draft: ActionDraft, node: Node): boolean {
    if (draft.node === undefined) this.#settleOn(draft, node);
    return draft.node === node;
  }

  /** Finds or creates an action of a resource, and re-evaluates whether it is runnable. */
  action(
    subject: Subject,
    operation: string,
    options: { node?: Node | undefined; isOptional: boolean; intervalMs?: number; key?: string },
  ): ActionDraft {
    const { node, isOptional, intervalMs = 0, key = keyOf(operation, intervalMs) } = options;
    let draft = this.#oldest(subject, key, node);
    if (draft === undefined) {
      draft = this.#make({ subject, operation, key, intervalMs, node, needs: needsOf(subject, operation) });
      set(draft, (operation === 'lrm_delete' ? Flag.onDc : 0) | Flag.runnable | (isOptional ? Flag.optional : 0));
      const known = subject.drafts.get(key);
      if (known === undefined) subject.drafts.set(key, [draft]);
      else known.push(draft);
    }
    if (draft.node !== undefined && !isPseudo(draft) && !subject.isManaged && intervalMs === 0)
      set(draft, Flag.optional);
    else if (!isOptional) clear(draft, Flag.optional);
    updateRunnable(this, draft, subject);
    return draft;
  }

  /** Finds or creates a pseudo-action of a resource, such as `running` or `stopped`. */
  pseudo(
    subject: Subject,
    operation: string,
    options: { isOptional: boolean; isRunnable: boolean; key?: string },
  ): ActionDraft {
    const draft = this.action(subject, operation, {
      isOptional: options.isOptional,
      ...(options.key === undefined ? {} : { key: options.key }),
    });
    set(draft, Flag.pseudo | (options.isRunnable ? Flag.runnable : 0));
    return draft;
  }

  /** Finds or creates a named pseudo-action that belongs to no resource. */
  point(name: string): ActionDraft {
    let draft = this.#singles.get(name);
    if (draft === undefined) {
      draft = this.#make({ operation: name, key: name, intervalMs: 0, needs: 'nothing' });
      set(draft, Flag.pseudo | Flag.runnable | Flag.optional);
      this.#singles.set(name, draft);
    }
    return draft;
  }

  /** Finds or creates an action on a node (`stonith`, `do_shutdown`). A new action is optional. */
  nodeAction(key: string, operation: string, node: Node, fencing?: string): ActionDraft {
    let draft = this.#singles.get(key);
    if (draft === undefined) {
      draft = this.#make({ operation, key, intervalMs: 0, node, needs: 'nothing', fencing });
      set(draft, Flag.runnable | Flag.optional);
      this.#singles.set(key, draft);
    }
    return draft;
  }

  single(key: string): ActionDraft | undefined {
    return this.#singles.get(key);
  }

  /** The stops drafted on a node, for all resources. */
  stopsOn(node: Node): readonly ActionDraft[] {
    return this.#stopsOn.get(node) ?? [];
  }

  // ---------------------------------------------------------------- links and orderings

  /**
   * Links two actions. Returns false if there is nothing to link, or if an existing link already has any of these
   * flags.
   */
  link(first: ActionDraft | undefined, then: ActionDraft | undefined, orderFlags: number): boolean {
    if (orderFlags === OrderFlag.nothing || first === undefined || then === undefined || first === then) return false;
    // Both lists contain the links of this pair, so search the shorter one.
    if (first.after.length <= then.before.length) {
      for (const link of first.after) if (link.then === then && (link.orderFlags & orderFlags) !== 0) return false;
    } else {
      for (const link of then.before) if (link.first === first && (link.orderFlags & orderFlags) !== 0) return false;
    }
    const link: Link = { first, then, orderFlags, active: orderFlags };
    first.after.push(link);
    then.before.push(link);
    return true;
  }

  /** Requests an ordering, to be resolved after all actions are drafted. */
  order(first: Side, then: Side, orderFlags: number): void {
    this.#request(requestBetween(first, then, orderFlags));
  }

  /** Requests an ordering between operations of two resources. */
  orderActions(first: Subject, firstOperation: string, then: Subject, thenOperation: string, orderFlags: number): void {
    this.#request(requestByOperation(first, firstOperation, then, thenOperation, orderFlags));
  }

  #request(request: OrderRequest): void {
    this.requests.push(request);
    for (const further of requestsOfMigration(request)) this.requests.push(further);
  }

  // ---------------------------------------------------------------- fencing

  /** Whether this partition is allowed and able to fence the node. */
  canFence(node: Node): boolean {
    const { options, hasQuorum, nodes } = this.clusterState;
    if (node.kind === 'guest') {
      const launcher = this.launcherOf(node);
      return (launcher?.of.activeNodes ?? []).every((host) => this.isOnline(host) || this.canFence(host));
    }
    if (!options.isFencingEnabled || !options.hasFencing) return false;
    // If no member can connect at the moment, none has tried to reach the node, and no member has a start waiting for
    // the fencing.
    if (node.kind === 'remote' && options.isLive && !this.#isConnected(node) && !this.#mayAnyMemberConnect)
      return false;
    if (hasQuorum || options.noQuorumPolicy === 'ignore') return true;
    if (!this.isOnline(node)) return false;
    if (node.kind === 'remote' && !options.fencesRemoteWithoutQuorum && node.connection !== undefined) {
      const allowed = this.placement.places[node.connection.index]?.allowed ?? [];
      if (nodes.some((other) => allowed[other.index] !== undefined && !this.isOnline(other))) return false;
    }
    return true;
  }

  /** A remote node is still recorded as online when the member that holds its connection is lost or must be fenced. */
  #isConnected(node: Node): boolean {
    return (
      this.isOnline(node) &&
      (node.connection?.activeNodes ?? []).every((host) => this.isOnline(host) && !this.isUnclean(host))
    );
  }

  get #mayAnyMemberConnect(): boolean {
    return this.clusterState.nodes.some((node) => node.kind === 'member' && this.isAvailable(node));
  }

  /** The resource that a guest node runs in: its virtual machine or container. */
  launcherOf(node: Node): Subject | undefined {
    return node.connection === undefined ? undefined : this.subjectOf(node.connection).launcher;
  }

  connectionOf(node: Node): Subject | undefined {
    return node.connection === undefined ? undefined : this.subjectOf(node.connection);
  }

  /** Marks a node for fencing. For a guest node, this marks its launcher as failed instead. */
  mustFence(node: Node, reason: string): void {
    if (node.kind === 'guest') {
      const launcher = this.launcherOf(node);
      if (launcher !== undefined && !launcher.isFailed && launcher.isManaged) {
        this.#reset[node.index] = 1;
        launcher.isFailed = true;
        launcher.mustStopIfFailed = true;
      }
      return;
    }
    if (node.kind === 'remote') {
      const connection = this.connectionOf(node);
      if (connection === undefined || connection.isManaged) this.#reset[node.index] = 1;
    } else if (this.isUnclean(node)) return;
    this.#unclean[node.index] = 1;
    this.fencing(node, { isOptional: true, reason });
  }

  /**
   * Finds or creates the fencing of a node, or its unfencing with `operation: 'on'`. The action becomes required if
   * `isOptional` is false and the node can be fenced.
   */
  fencing(node: Node, options: { operation?: string; isOptional: boolean; reason?: string | undefined }): ActionDraft {
    const operation = options.operation ?? this.clusterState.options.fencingAction;
    const key = `stonith-${node.name}-${operation}`;
    const isNew = this.single(key) === undefined;
    const draft = this.nodeAction(key, 'stonith', node, operation);
    let { isOptional } = options;
    if (isNew && this.clusterState.options.hasUnfencing) {
      const digests = deviceDigests(this.clusterState, this.unfencingDevices, node);
      note(draft, 'digests_all', digests.all);
      note(draft, 'digests_secure', digests.secure);
      if (digests.hasChanged) isOptional = false;
    }
    if (!isOptional && this.canFence(node)) clear(draft, Flag.optional);
    if (options.reason !== undefined) draft.reason ??= options.reason;
    return draft;
  }

  // ---------------------------------------------------------------- internals

  #make(
    fields: Pick<ActionDraft, 'operation' | 'key' | 'intervalMs' | 'needs'> & {
      subject?: Subject;
      node?: Node | undefined;
      fencing?: string | undefined;
    },
  ): ActionDraft {
    const draft: ActionDraft = {
      id: this.drafts.length,
      subject: fields.subject,
      key: fields.key,
      operation: fields.operation,
      originalOperation: fields.operation,
      intervalMs: fields.intervalMs,
      cancels: undefined,
      node: undefined,
      flags: 0,
      needs: fields.needs,
      priority: 0,
      requiredBefore: 0,
      extra: noExtra,
      expectedExitCode: undefined,
      fencing: fields.fencing,
      reason: undefined,
      isQueued: false,
      memo: undefined,
      before: [],
      after: [],
    };
    this.drafts.push(draft);
    changed(draft.subject);
    if (fields.node !== undefined) this.#settleOn(draft, fields.node);
    return draft;
  }

  #settleOn(draft: ActionDraft, node: Node): void {
    draft.node = node;
    changed(draft.subject);
    if (draft.operation !== 'stop') return;
    const stops = this.#stopsOn.get(node);
    if (stops === undefined) this.#stopsOn.set(node, [draft]);
    else stops.push(draft);
  }
}

/** The prerequisite of an operation. Only starts and promotions have one. */
function needsOf(subject: Subject, operation: string): ActionDraft['needs'] {
  if (operation !== 'start' && operation !== 'promote') return 'nothing';
  if (subject.of.needsFencing) return 'fencing';
  return subject.of.needsQuorum ? 'quorum' : 'nothing';
}
