/** The dependencies that follow from the structure of groups, clones and bundles, and from remote and guest nodes. */
import type { Action } from '@systole/cib';
import { adjacentPairs } from '../../graph/lists.ts';
import {
  cloneOf,
  type GroupInstance,
  type Instance,
  type Node,
  type PrimitiveInstance,
} from '../../observe/cluster-state.ts';
import { type Dependency, dependency, type Firmness } from './dependency.ts';
import type { Survey } from './intents.ts';
import { representedBy } from './obstacles.ts';
import { opposite } from './verbs.ts';

export function impliedDependencies(survey: Survey): readonly Dependency[] {
  const { state, targetOf } = survey;
  const residents = Map.groupBy(state.primitives, targetOf);
  return [
    ...state.instances.flatMap((instance) => ofStructure(survey, instance)),
    ...state.nodes.flatMap((node) => ofConnectedNode(survey, node, residents.get(node) ?? [])),
  ];
}

/** `upper` runs on top of `lower`: it starts after it, stops before it, and restarts with it. */
const stacked = (lower: Instance, upper: Instance, verb: Action, order: Firmness): readonly Dependency[] => [
  dependency([lower, verb], [upper, verb], 'lifetime', order),
  dependency([upper, opposite[verb]], [lower, opposite[verb]], 'precondition', order),
];

function ofStructure({ state }: Survey, instance: Instance): readonly Dependency[] {
  switch (instance.kind) {
    case 'primitive': {
      const { launcher } = instance;
      if (launcher === undefined) return [];
      // Stopping a machine ends everything in it, so nothing inside can prevent that.
      return [
        dependency([launcher, 'start'], [instance, 'start'], 'lifetime', 'essential'),
        dependency([instance, 'stop'], [launcher, 'stop'], 'none', 'essential'),
      ];
    }
    case 'group':
      return ofGroup(instance, state.hasQuorum || state.options.noQuorumPolicy === 'ignore');
    case 'clone':
      // The promoted role is free only when its previous holder has given it up.
      return instance.isPromotable ? [dependency([instance, 'demote'], [instance, 'promote'], 'precondition')] : [];
    case 'bundle':
      return instance.replicas.flatMap(({ ip, container, remote }) =>
        ip === undefined
          ? []
          : [
              dependency(
                [ip, 'start'],
                [container, 'start'],
                container.isManaged ? 'presence' : 'precondition',
                'essential',
              ),
              dependency([container, 'stop'], [ip, 'stop'], 'precondition', 'essential'),
              // An unmanaged container keeps running without its address, but cannot be connected to.
              dependency([ip, 'start'], [remote ?? [], 'start'], 'precondition'),
            ],
      );
  }
}

function ofGroup(
  { children, isOrdered, isColocated, isPromotable }: GroupInstance,
  isQuorate: boolean,
): readonly Dependency[] {
  const found: Dependency[] = [];
  for (const [lower, upper] of adjacentPairs(children)) {
    if (!isOrdered) {
      if (isColocated) found.push(dependency([lower, 'start'], [upper, 'start'], 'presence'));
      continue;
    }
    found.push(...stacked(lower, upper, 'start', 'configured'));
    if (isPromotable) found.push(...stacked(lower, upper, 'promote', 'configured'));
    // An unmanaged member keeps its predecessors running, unless another partition may start them.
    if (isQuorate && lower.isManaged && !upper.isManaged && upper.copies.length > 0)
      found.push({
        ...dependency([upper, 'stop'], [lower, 'stop'], 'precondition'),
        defect: { type: 'lacks', other: upper, verb: 'stop' },
      });
    // A member that runs without its predecessor must stop, so that the two can start in order.
    if (lower.copies.length === 0 && upper.copies.length > 0)
      found.push({
        ...dependency([upper, 'stop'], [lower, 'start'], 'precondition', 'configured'),
        ...(!upper.isManaged && { defect: { type: 'lacks', other: upper, verb: 'stop' } }),
      });
  }
  return found;
}

/** `residents` are the instances that should run on the node. `sequence/remote-nodes.ts` orders their operations. */
function ofConnectedNode(survey: Survey, node: Node, residents: readonly PrimitiveInstance[]): readonly Dependency[] {
  const { connection, running } = node;
  if (connection === undefined) return [];
  const { launcher } = connection;
  const found = [dependency([connection, 'start'], [residents, 'start'], 'presence')];
  // A resource that migrates to the node is not disrupted by what happens there before it arrives.
  const exposed = residents.filter(
    ({ allowsMigration, activeNodes }) => !allowsMigration || activeNodes.includes(node),
  );
  if (launcher !== undefined) found.push(dependency([launcher, 'start'], [exposed, 'start'], 'lifetime'));
  if (survey.accessOf(node).type === 'connecting')
    for (const verb of ['stop', 'demote'] as const)
      found.push(dependency([connection, 'start'], [running, verb], 'precondition'));
  const target = survey.targetOf(connection);
  const moves = target !== undefined && !connection.activeNodes.includes(target);
  // Without the connection, nobody could stop a blocked resource once its cause has been fixed.
  if (launcher === undefined && survey.accessOf(node).type === 'ready' && !connection.isFailed && !moves)
    found.push(
      dependency([running.filter(({ isBlocked }) => isBlocked), 'stop'], [connection, 'stop'], 'precondition'),
    );
  return [...found, ...ofUnknownGuest(survey, node, connection)];
}

/** A disconnected guest may be running any resource that has no probe result there. */
function ofUnknownGuest(survey: Survey, node: Node, connection: PrimitiveInstance): readonly Dependency[] {
  const proof = proofOfAbsence(survey, node, connection);
  if (proof === undefined) return [];
  const unprobed = representedBy(survey.unknowns.get(node) ?? []);
  // Replacing a copy that is active or promoted adds none.
  const held = {
    start: unprobed.filter((one) => one.copies.length === 0),
    promote: unprobed.filter((one) => cloneOf(one)?.role !== 'Promoted'),
  };
  const explanation = { type: 'unprobed', node } as const;
  const isHopeless = proof[0] === connection && survey.accessOf(node).type === 'unreachable';
  return (['start', 'promote'] as const).map((verb) => ({
    ...dependency(proof, [held[verb], verb], 'precondition'),
    explanation,
    ...(isHopeless && { defect: explanation }),
  }));
}

/** The operation without which the cluster cannot rule out that a disconnected guest runs an unprobed resource. */
function proofOfAbsence(
  survey: Survey,
  node: Node,
  connection: PrimitiveInstance,
): readonly [Instance, Action] | undefined {
  const { type } = survey.accessOf(node);
  const { launcher } = connection;
  if (type === 'ready' || type === 'fenced' || launcher === undefined) return undefined;
  // Fencing accounts for a guest that was connected earlier, but an unmanaged machine cannot be fenced.
  const isUnfenceable = !survey.manages(launcher);
  if (node.whyUnsupported !== undefined || (node.status?.inCluster !== undefined && !isUnfenceable)) return undefined;
  // A managed machine that a probe finds running aborts the transition before anything starts.
  if (launcher.copies.length === 0) return undefined;
  return survey.manages(launcher) && survey.targetOf(launcher) === undefined
    ? [launcher, 'stop']
    : [connection, 'start'];
}
