/** Probes. Before a resource starts anywhere, it is probed on every node where its state is unknown. */
import { clear, Flag, isRunnable } from '../graph/draft.ts';
import { assignedNode, isCollective, isGroupOrMore, primitive, Role } from '../graph/subject.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import type { BundleInstance, Node } from '../cluster-state/nodes-and-instances.ts';
import { whyUnsupported } from '../read-configuration/unsupported-connections.ts';
import { NOT_RUNNING, RUNNING_PROMOTED } from './exit-codes.ts';
import { mayMigrateLive, remoteState } from './remote-state.ts';
import { orderAfterUnfencing } from './unfencing.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

/** Drafts all probes. A remote node whose connection is unrecoverable cannot be probed and is fenced instead. */
export function draftProbes(plan: ActionPlan): void {
  if (!plan.clusterState.options.probes) return;
  for (const node of plan.clusterState.nodes) {
    if (!plan.isOnline(node)) {
      if (node.kind === 'remote' && node.connection !== undefined && remoteState(plan, node) === 'failed') {
        plan.mustFence(node, 'the connection is unrecoverable');
      }
      // A guest that will not be connected could be running anything, so it gets unrunnable probes that block starts
      // elsewhere.
      if (node.isUnprobed && node.allowsProbes && !isKnownToBeOff(plan, node))
        for (const root of plan.roots) probe(plan, root, node);
      continue;
    }
    if (plan.isUnclean(node) || !node.allowsProbes) continue;
    plan.probedNodes.add(node);
    for (const root of plan.roots) probe(plan, root, node);
  }
}

function isKnownToBeOff(plan: ActionPlan, guest: Node): boolean {
  const machine = plan.launcherOf(guest)?.of;
  if (machine === undefined) return true;
  const isProbed = (node: Node): boolean =>
    node.kind === 'guest' || !plan.isOnline(node) || machine.probedNodes.has(node);
  return machine.activeNodes.length === 0 && plan.clusterState.nodes.every(isProbed);
}

/** Drafts the probes of a resource on a node. Returns true if any probe was drafted. */
function probe(plan: ActionPlan, subject: Subject, node: Node): boolean {
  switch (subject.kind) {
    case 'clone':
      return probeClone(plan, subject, node);
    case 'bundle':
      return probeBundle(plan, subject, node);
    default:
      return probeOnNode(plan, subject, node);
  }
}

const probeAll = (plan: ActionPlan, subjects: readonly Subject[], node: Node): boolean => {
  let isAny = false;
  for (const subject of subjects) isAny = probe(plan, subject, node) || isAny;
  return isAny;
};

function probeClone(plan: ActionPlan, clone: Subject, node: Node): boolean {
  if (hasExclusiveProbes(plan, clone) && discoveryOn(plan, clone, node) !== 'exclusive') return false;
  if (clone.of.isUnique) return probeAll(plan, clone.children, node);
  // Anonymous instances are interchangeable, so probe only one: preferably the one known on, or assigned to, the node.
  const instance =
    clone.children.find((child) => isKnownOn(child, node)) ??
    clone.children.find((child) => assignedNode(child) === node) ??
    clone.children[0];
  return instance !== undefined && probe(plan, instance, node);
}

const isKnownOn = (subject: Subject, node: Node): boolean =>
  subject.children.length > 0
    ? subject.children.some((child) => isKnownOn(child, node))
    : subject.of.probedNodes.has(node);

function probeBundle(plan: ActionPlan, bundle: Subject, node: Node): boolean {
  const { perHost } = bundle.of as BundleInstance;
  let isAny = false;
  for (const replica of bundle.replicas) {
    const { ip, child, container, remote } = replica;
    if (ip !== undefined) isAny = probe(plan, ip, node) || isAny;
    if (child !== undefined && replica.node === node) isAny = probe(plan, child, node) || isAny;
    if (probe(plan, container, node)) {
      isAny = true;
      // With one replica per host, no container starts on a node until the other containers have been probed there.
      for (const other of perHost === 1 ? bundle.replicas : []) {
        if (other === replica) continue;
        const orderFlags = OrderFlag.ordered | OrderFlag.ifOnSameNode;
        plan.orderActions(container, 'monitor', other.container, 'start', orderFlags);
      }
    }
    if (remote !== undefined && probe(plan, remote, node)) {
      const draft = plan.newest(remote, 'monitor_0', node);
      if (draft !== undefined) {
        isAny = true;
        plan.order({ subject: container, key: 'start_0' }, { draft }, OrderFlag.nestedRemoteProbe);
      }
    }
  }
  return isAny;
}

const hasExclusiveProbes = (plan: ActionPlan, subject: Subject): boolean =>
  plan.placement.places[subject.of.index]?.hasExclusiveProbes ?? subject.of.hasExclusiveProbes;

const discoveryOn = (plan: ActionPlan, subject: Subject, node: Node): string | undefined =>
  plan.placement.places[subject.of.index]?.allowedOn(node)?.discovery;

function probeOnNode(plan: ActionPlan, subject: Subject, node: Node): boolean {
  if (node.kind !== 'member' && !canBeOnRemote(subject, node)) return false;
  if (subject.children.length > 0) return probeAll(plan, subject.children, node);
  if (subject.kind !== 'primitive') return false; // an empty group
  const instance = primitive(subject);
  if (subject.launcher !== undefined && !instance.isConnection) return false; // its state follows from its launcher's
  if (instance.isRemoved || instance.probedNodes.has(node)) return false;
  if (instance.isConnection && whyUnsupported(plan.clusterState.options, instance) !== undefined) return false;
  const discovery = discoveryOn(plan, subject, node);
  const isExclusive = hasExclusiveProbes(plan, subject) || hasExclusiveProbes(plan, subject.top);
  if (isExclusive ? discovery !== 'exclusive' : (discovery ?? node.discovery) === 'never') return false;
  if (node.kind === 'guest' && !isGuestStaying(plan, subject, node)) return false;
  draftProbe(plan, subject, node);
  return true;
}

function canBeOnRemote(subject: Subject, node: Node): boolean {
  if (subject.kind !== 'primitive') return true;
  const instance = primitive(subject);
  if (instance.isFenceDevice || instance.isConnection) return false;
  return node.kind !== 'guest' || !instance.launched.some((launched) => launched.isConnection);
}

/**
 * Whether a guest node stays up and must be probed. A guest that is down or will be stopped first runs nothing and
 * needs no probes.
 */
function isGuestStaying(plan: ActionPlan, subject: Subject, node: Node): boolean {
  const guest = plan.launcherOf(node);
  if (guest === undefined) return true;
  const { top } = subject;
  const isOutOfReach = !plan.isOnline(node);
  if (guest.role === Role.stopped) {
    // The guest may be running on a node where it has not been probed yet.
    if (isOutOfReach || (guest.assigned !== undefined && !guest.of.probedNodes.has(guest.assigned))) {
      plan.orderActions(guest, 'monitor', top, 'start', OrderFlag.ordered);
    }
    return false;
  }
  const isMoving =
    guest.role > Role.stopped && guest.assigned !== undefined && !guest.of.activeNodes.includes(guest.assigned);
  // A live migration leaves the guest's resources running. Plain clones may run there and elsewhere, and are often the
  // storage that the migration needs, so they do not wait for it.
  const isPlainClone = top.kind === 'clone' && !top.of.isUnique && !top.of.isPromotable;
  const keepsRunning = mayMigrateLive(plan, guest) && !isPlainClone;
  const isStopping = guest.isFailed || guest.nextRole === Role.stopped || (isMoving && !keepsRunning);
  // An unreachable guest is not fenced, so its probes can be skipped only if it is certain to be stopped.
  const willStop = isOutOfReach
    ? isStopping && guest.isManaged
    : isStopping || plan.needsReset(node) || plan.isUnclean(node);
  if (!willStop) return true;
  plan.orderActions(
    guest,
    'stop',
    top,
    'start',
    OrderFlag.ordered | (isOutOfReach ? OrderFlag.unrunnableFirstBlocks : 0),
  );
  return false;
}

function draftProbe(plan: ActionPlan, subject: Subject, node: Node): void {
  const draft = plan.action(subject, 'monitor', { node, isOptional: false });
  clear(draft, Flag.optional); // unmanaged resources are probed too
  if (!plan.isOnline(node)) clear(draft, Flag.runnable);
  orderAfterUnfencing(plan, subject, node, draft, OrderFlag.ordered);
  expect(draft, subject, node);
  // For a clone instance, the whole clone waits for the probe.
  const top = isCollective(subject.top) ? subject.top : subject;
  const isActive = isGroupOrMore(top) ? anyActive(top) : top.of.activeNodes.length > 0;
  const holdsBack = !isRunnable(draft) && !isActive ? OrderFlag.unrunnableFirstBlocks : 0;
  plan.order({ draft }, { subject: top, key: 'start_0' }, OrderFlag.ordered | holdsBack);
  if (mayBePromotedOn(top, node)) plan.order({ draft }, { subject: top, key: 'promote_0' }, OrderFlag.ordered);
  for (const reload of plan.find(top, 'reload-agent_0')) plan.order({ draft }, { draft: reload }, OrderFlag.ordered);
}

/**
 * Whether a promotable clone's state on the node is unknown, as after a refresh. Promotion must then wait for the probe
 * explicitly: if the other instances are already active, no start orders it after the probe.
 */
const mayBePromotedOn = (top: Subject, node: Node): boolean =>
  top.of.kind === 'clone' && top.of.isPromotable && node.isOnline && !isKnownOn(top, node);

const anyActive = (subject: Subject): boolean => subject.of.activeNodes.length > 0 || subject.children.some(anyActive);

/** Sets the probe's expected exit code from the known state: not running, or promoted. */
function expect(draft: ActionDraft, subject: Subject, node: Node): void {
  if (!subject.of.activeNodes.includes(node)) draft.expectedExitCode = NOT_RUNNING;
  else if (subject.role === Role.promoted) draft.expectedExitCode = RUNNING_PROMOTED;
}
