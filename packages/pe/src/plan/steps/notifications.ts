/** Decides which instances of a clone are notified of which operations, and what the notifications contain. */
import { type Action, metaAttribute, traitsOf } from '@systole/cib';
import { by, byCodeUnit } from '@systole/kernel';
import { participles } from '../../observe/cause.ts';
import {
  type CloneInstance,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../../observe/cluster-state.ts';
import { advertisedNodes } from '../../placement/scope.ts';
import { type Decisions, runs } from '../decide/outcomes.ts';
import { verbs } from '../decide/verbs.ts';
import { expectedInstances } from './expected-instances.ts';
import { isReachable, runsOn } from './lifecycle.ts';
import type { ResourceStep } from './step.ts';

interface Participant {
  readonly instance: PrimitiveInstance;
  readonly node: Node;
}

const copiesOf = (clone: CloneInstance): readonly Participant[] =>
  primitivesOf(clone).flatMap((instance) => instance.activeNodes.map((node) => ({ instance, node })));

export const usesReplicationCore = (resource: Instance): boolean =>
  primitivesOf(resource).some(({ agent }) => traitsOf(agent).usesReplicationCore);

/** Whether a clone is notified of the step. A start that is still in progress was announced by the transition that began it. */
export function isAnnounced({ outcomeOf }: Decisions, { task, instance }: ResourceStep): boolean {
  if (task === 'start') return instance.pending?.operation !== 'start' || runs(outcomeOf(instance).start);
  return task === 'stop' || (instance.isPromotable && (task === 'promote' || task === 'demote'));
}

/** `operations` are the steps of the clone's instances. Whoever is running at the time is notified. */
export function notificationSteps(
  decisions: Decisions,
  clone: CloneInstance,
  operations: readonly ResourceStep[],
): readonly ResourceStep[] {
  const steps: ResourceStep[] = [];
  let running = copiesOf(clone).filter(({ node }) => isReachable(decisions, node));
  const fenced = operations.findLast(({ task, isImplied }) => task === 'stop' && isImplied)?.instance;
  const notify = (timing: 'pre' | 'post', verb: Action, recipients = running, onlyAbout?: PrimitiveInstance): void => {
    const reason = `an instance of ${clone.id} ${timing === 'pre' ? 'will be' : 'has been'} ${participles[verb]}`;
    const notice = { timing, verb, isByFencing: verb === 'stop' && fenced !== undefined, onlyAbout };
    for (const { instance, node } of recipients)
      if (decisions.manages(instance)) steps.push({ task: 'notify', instance, node, reason, notice });
  };
  for (const verb of verbs) {
    const performed = operations.filter(({ task }) => task === verb);
    if (performed.length === 0) continue;
    const nodesOf = Map.groupBy(performed, ({ instance }) => instance);
    const others = running.filter((one) => nodesOf.get(one.instance)?.some(({ node }) => node === one.node) !== true);
    if (verb === 'start') running = others;
    notify('pre', verb);
    // A healthy instance that only restarts must still learn that its peer has been fenced.
    if (verb === 'stop' && fenced !== undefined)
      notify(
        'post',
        verb,
        running.filter(
          ({ instance, node }) => nodesOf.has(instance) && !instance.isFailed && decisions.targetOf(instance) === node,
        ),
        fenced,
      );
    if (verb === 'stop') running = others;
    if (verb === 'start') running = [...others, ...performed];
    notify('post', verb);
  }
  return steps;
}

/** Names only the instance's copy on a fenced node. Outside a clone, `notify=true` passes this to the operations that recover it. */
export function fencedCopyVariables(
  { accessOf }: Decisions,
  { id, meta, activeNodes }: PrimitiveInstance,
): Readonly<Record<string, string>> {
  const fenced = activeNodes.find((node) => accessOf(node).type === 'fenced');
  return fenced !== undefined && metaAttribute(meta, 'notify')
    ? { notify_stop_resource: id, notify_stop_uname: fenced.name }
    : {};
}

/** Agents expect a single space for an empty list. */
const listText = (words: readonly string[]): string => words.join(' ') || ' ';

/** The `notify_*` meta attributes. They describe the state before the transition and all its operations. */
export function notificationVariables(
  decisions: Decisions,
  clone: CloneInstance,
  operations: readonly ResourceStep[],
): Readonly<Record<string, string>> {
  const { state, constraints } = decisions;
  const active = copiesOf(clone);
  const promoted = active.filter(({ instance }) => instance.role === 'Promoted');
  const unpromoted = active.filter(({ instance }) => instance.role === 'Unpromoted');
  const lists: Record<string, readonly Participant[]> = {
    active,
    promoted,
    unpromoted,
    master: promoted,
    slave: unpromoted,
  };
  for (const verb of verbs) lists[verb] = operations.filter(({ task }) => task === verb);
  // The stops on a lost machine are listed even while they wait for its fencing.
  const stranded = active.filter(
    ({ instance, node }) =>
      node.kind !== 'guest' &&
      decisions.outcomeOf(instance).stop?.obstacle !== undefined &&
      !runsOn(decisions, decisions.outcomeOf(instance).stop, node),
  );
  lists['stop'] = [...(lists['stop'] ?? []), ...stranded];
  const inactive = primitivesOf(clone).filter(({ copies }) => copies.length === 0);
  const variables: Record<string, string> = {
    notify_inactive_resource: listText(inactive.map(({ id }) => id).toSorted(byCodeUnit)),
    notify_available_uname: listText(advertisedNodes(state, constraints, clone).map(({ name }) => name)),
    notify_all_uname: listText(state.nodes.map(({ name }) => name)),
  };
  if (usesReplicationCore(clone)) variables['expected_instances'] = String(expectedInstances(decisions, clone));
  if (clone.meta.get('container-attribute-target') === 'host')
    variables['notify_all_hosts'] = listText(
      state.nodes.map((node) => (node.connection?.launcher?.activeNodes[0] ?? node).name),
    );
  for (const [name, list] of Object.entries(lists)) {
    const sorted = list.toSorted(by(({ instance }) => instance.id, byCodeUnit));
    variables[`notify_${name}_resource`] = listText(sorted.map(({ instance }) => instance.id));
    variables[`notify_${name}_uname`] = listText(sorted.map(({ node }) => node.name));
  }
  return variables;
}
