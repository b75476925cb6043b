/**
 * Pseudo-actions of collective resources (groups, clones and bundles). Whether such an action is required and runnable
 * follows from the actions of the children, and its orderings are propagated to the children.
 */
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { keyOf } from './action-keys.ts';
import { clear, Flag } from './draft.ts';
import { assignedNode, presentNode, instancesOf } from './subject.ts';
import type { ActionPlan } from './action-plan.ts';
import type { ActionDraft, ReplicaSubject, Subject } from './plan-elements.ts';

/**
 * Maps a completion pseudo-action to the children's operation: a clone's `running` refers to its instances' `start`.
 */
const undone: Readonly<Record<string, string>> = {
  running: 'start',
  stopped: 'stop',
  promoted: 'promote',
  demoted: 'demote',
};
const done: Readonly<Record<string, string>> = {
  start: 'running',
  stop: 'stopped',
  promote: 'promoted',
  demote: 'demoted',
};

/** `start` → `running`; undefined for an operation without a completion pseudo-action. */
export const completionOf = (operation: string): string | undefined => done[operation];

/** The corresponding operation of a child. A group has completions such as `running`; a primitive does not. */
const forPart = (part: Subject, operation: string): string =>
  part.kind === 'primitive' ? (undone[operation] ?? operation) : operation;

/** The operation that an action refers to. For a notification, this is the operation being notified. */
export function plainOperation(draft: ActionDraft): string {
  if (draft.operation !== 'notify' && draft.operation !== 'notified') return draft.operation;
  const at = draft.key.indexOf('_notify_');
  return at < 0 ? draft.operation : draft.key.slice(at + '_notify_'.length, draft.key.lastIndexOf('_'));
}

/** Like `plainOperation`, but mapped to the corresponding operation of the instances. */
export function instanceOperation(draft: ActionDraft): string {
  const part = draft.subject?.children[0];
  return part === undefined ? draft.operation : forPart(part, plainOperation(draft));
}

/**
 * An action's flags as derived from its children. With `node`, instances on other nodes are ignored. Side effect: the
 * action itself becomes required or unrunnable if its children make it so.
 */
export function flagsOf(plan: ActionPlan, draft: ActionDraft, node?: Node): number {
  const { subject } = draft;
  if (subject === undefined || subject.kind === 'primitive') return draft.flags;
  if (draft.memo?.version !== subject.version) draft.memo = { version: subject.version, byNode: new Map() };
  let flags = draft.memo.byNode.get(node);
  if (flags === undefined) {
    flags = deriveFlags(plan, draft, subject, node);
    draft.memo.byNode.set(node, flags);
  }
  return flags;
}

function deriveFlags(plan: ActionPlan, draft: ActionDraft, subject: Subject, node: Node | undefined): number {
  if (subject.kind === 'group') return groupFlags(plan, draft, subject, node);
  return instanceFlags(plan, draft, subject.kind === 'bundle' ? partsOfBundle(draft, subject) : subject.children, node);
}

function groupFlags(plan: ActionPlan, draft: ActionDraft, group: Subject, node: Node | undefined): number {
  let flags: number = Flag.optional | Flag.runnable | Flag.pseudo;
  for (const member of group.children) {
    const operation = forPart(member, draft.operation);
    const action = plan.newest(member, keyOf(operation), node);
    if (action !== undefined) {
      if ((flags & Flag.optional) !== 0 && (action.flags & Flag.optional) === 0) {
        flags &= ~Flag.optional;
        clear(draft, Flag.optional);
      }
      if (operation !== draft.operation && (action.flags & Flag.runnable) === 0) {
        flags &= ~Flag.runnable;
        clear(draft, Flag.runnable);
      }
    } else if (operation !== 'stop' && operation !== 'demote') {
      flags &= ~Flag.runnable; // a group starts completely or not at all
    }
  }
  return flags;
}

function instanceFlags(
  plan: ActionPlan,
  draft: ActionDraft,
  instances: readonly Subject[],
  node: Node | undefined,
): number {
  const key = keyOf(instanceOperation(draft));
  let flags: number = Flag.optional | Flag.runnable | Flag.pseudo;
  let isAnyRunnable = false;
  for (const instance of instances) {
    const action = plan.newest(instance, key, instance.kind === 'primitive' ? node : undefined);
    if (action === undefined) continue;
    const actionFlags = flagsOf(plan, action, node);
    if ((flags & Flag.optional) !== 0 && (actionFlags & Flag.optional) === 0) {
      flags &= ~Flag.optional;
      clear(draft, Flag.optional);
    }
    if ((actionFlags & Flag.runnable) !== 0) isAnyRunnable = true;
  }
  if (!isAnyRunnable) {
    flags &= ~Flag.runnable;
    if (node === undefined) clear(draft, Flag.runnable);
  }
  return flags;
}

/**
 * The children that determine a bundle action: the bundled resource for role changes, the containers for everything
 * else.
 */
function partsOfBundle(draft: ActionDraft, bundle: Subject): readonly Subject[] {
  const inner = bundle.replicas.find((replica) => replica.child !== undefined)?.child?.parent;
  switch (draft.operation) {
    case 'start':
    case 'running':
    case 'stop':
    case 'stopped':
    case 'monitor':
      return instancesOf(bundle);
    default:
      return inner === undefined ? instancesOf(bundle) : inner.children;
  }
}

/**
 * The instance of `collective` on the same node as `instance`. If `instance` has no node, its allowed nodes are
 * searched in order of score.
 */
export function compatibleInstance(
  plan: ActionPlan,
  instance: Subject,
  collective: Subject,
  when: 'now' | 'next',
): Subject | undefined {
  const byNode = plan.instancePlaces.byNode(collective, when);
  if (byNode.size === 0) return undefined;
  const node = when === 'now' ? presentNode(instance) : assignedNode(instance);
  if (node !== undefined) return byNode.get(node);
  for (const allowed of plan.nodesByScore(instance)) {
    const match = byNode.get(allowed);
    if (match !== undefined) return match;
  }
  return undefined;
}

/** The bundled resource inside the instance, if the instance is a bundle's container. */
export const insideOf = (instance: Subject): Subject | undefined =>
  instance.bundle?.replicas.find((replica: ReplicaSubject) => replica.container === instance)?.child;
