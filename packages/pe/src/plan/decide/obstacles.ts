/** What prevents an operation of an instance, regardless of other resources. */
import { type Action, mustRunOnce } from '@systole/cib';
import { cloneOf, type Node, type PrimitiveInstance, primitivesOf } from '../../observe/cluster-state.ts';
import { definitionChange } from '../../operations/changes.ts';
import type { PlanCause } from './cause.ts';
import { type Intent, type Survey, whyUnplaced } from './intents.ts';
import { awaitsFencingOf, isGuestLost } from './node-access.ts';

export interface Obstacle {
  readonly instance: PrimitiveInstance;
  readonly verb: Action;
  readonly cause: PlanCause;
  /** The instance may not even remain in the role that the operation leads to. */
  readonly evicts: boolean;
}

export function findObstacles(survey: Survey, intents: Iterable<Intent>): readonly Obstacle[] {
  const found = [...violations(survey)];
  for (const intent of intents) {
    const { instance, wantsPromotion } = intent;
    // A removed member of a hot standby has no place, but keeps running until its turn.
    if (intent.target === undefined && survey.turns.waiting.has(instance)) continue;
    const add = (verb: Action, cause: PlanCause | undefined, evicts: boolean): void => {
      if (cause !== undefined) found.push({ instance, verb, cause, evicts });
    };
    add('start', whyNotActive(survey, intent), true);
    add('start', whyNoStart(survey, intent), false);
    add('stop', whyNoStop(survey, instance), whyStuck(survey, instance) !== undefined);
    if (instance.cannotStop) add('stop', { type: 'refusedStop' }, false);
    if (!instance.isPromotable) continue;
    add('demote', whyNoStop(survey, instance), false);
    if (!wantsPromotion) add('promote', { type: 'unpromoted' }, true);
    else if (lacksQuorum(survey, instance) && instance.role !== 'Promoted') add('promote', { type: 'quorum' }, false);
  }
  return [...found, ...unprobed(survey), ...unfenceable(survey)];
}

const lacksQuorum = ({ state }: Survey, { requires }: PrimitiveInstance): boolean =>
  !state.hasQuorum && state.options.noQuorumPolicy !== 'ignore' && requires !== 'nothing';

function whyNotActive(survey: Survey, { instance, target }: Intent): PlanCause | undefined {
  if (target === undefined) return whyUnplaced(instance);
  if (!survey.manages(instance)) return whyStuck(survey, instance) ?? whyLost(survey, instance, target);
  if (!lacksQuorum(survey, instance)) return undefined;
  const policy = survey.state.options.noQuorumPolicy;
  const mayContinue = policy === 'freeze' || (policy === 'demote' && instance.isPromotable);
  return mayContinue && instance.copies.length > 0 ? undefined : { type: 'quorum' };
}

function whyNoStart(survey: Survey, { instance, target }: Intent): PlanCause | undefined {
  if (target === undefined) return undefined;
  const needsQuorum = (): boolean =>
    leavesConnectedNode(instance, target) || mayHaveLeft(survey, instance) || isRedefined(survey, instance);
  if (lacksQuorum(survey, instance) && needsQuorum()) return { type: 'quorum' };
  const { type } = survey.accessOf(target);
  // A bundled resource may stay on a replica that is in standby, but may not start there again.
  const isClosed = target.isStandby && target.connection?.replica !== undefined;
  const isGone = isClosed || type === 'unreachable' || (type === 'fenced' && target.kind === 'member');
  return isGone ? { type: 'unreachable', node: target } : undefined;
}

/** A frozen partition may only keep what it has. With other parameters, a restart could claim more. */
const isRedefined = (survey: Survey, instance: PrimitiveInstance): boolean =>
  survey.state.options.noQuorumPolicy === 'freeze' &&
  instance.activeNodes.some((node) => definitionChange(survey, instance, node) === 'restart');

/** The instance needs a recovery that the cluster may not perform, so nothing can rely on it. */
function whyStuck({ placement }: Survey, instance: PrimitiveInstance): PlanCause | undefined {
  if (placement.frozen.has(instance)) return { type: 'frozen' };
  return instance.isFailed && instance.isBlocked ? { type: 'blocked' } : undefined;
}

/** Fencing ends the only copy of an unmanaged instance, and nothing starts another one. */
const whyLost = ({ accessOf }: Survey, { activeNodes }: PrimitiveInstance, node: Node): PlanCause | undefined =>
  activeNodes.length === 1 && node.kind === 'member' && accessOf(node).type === 'fenced'
    ? { type: 'unreachable', node }
    : undefined;

/** A migration to a node outside this partition may have succeeded, so a restart here could create a second copy. */
const mayHaveLeft = ({ state }: Survey, { histories }: PrimitiveInstance): boolean =>
  histories.some(({ source }) =>
    source.operations.some(
      ({ operation, isClosed, migrateTarget = '' }) =>
        operation === 'migrate_to' && isClosed !== true && state.nodeByName.get(migrateTarget)?.isOnline === false,
    ),
  );

/** A guest or remote node can be fenced without quorum, so several partitions could each recover its resources. */
const leavesConnectedNode = ({ activeNodes }: PrimitiveInstance, target: Node): boolean =>
  activeNodes.some((node) => node.kind !== 'member' && node !== target);

function whyNoStop(survey: Survey, instance: PrimitiveInstance): PlanCause | undefined {
  const { accessOf, manages } = survey;
  if (instance.isBlocked) return { type: 'blocked' };
  if (!manages(instance)) return whyStuck(survey, instance);
  // The operator has accepted a second copy, so one that cannot be reached is left behind.
  const mayRemain = instance.isPromotable
    ? instance.recoveryClass === 'stateless'
    : !mustRunOnce(instance.recoveryClass);
  if (mayRemain && instance.requires === 'nothing') return undefined;
  const node = instance.activeNodes.find((one) => accessOf(one).type === 'unreachable');
  return node === undefined ? undefined : { type: 'unreachable', node };
}

/** A node that is still joining cannot be probed, and could be running any resource that is not known to run elsewhere. */
function unprobed({ unknowns }: Survey): readonly Obstacle[] {
  return [...unknowns]
    .filter(([node]) => node.isPending && !node.isUnclean)
    .flatMap(([node, instances]) =>
      representedBy(instances)
        .filter(({ copies }) => copies.length === 0)
        .map((instance): Obstacle => ({
          instance,
          verb: 'start',
          cause: { type: 'unprobed', node },
          evicts: false,
        })),
    );
}

/** A guest that has crashed cannot be fenced while its machine is unmanaged, so whatever waits for that cannot start. */
function unfenceable(survey: Survey): readonly Obstacle[] {
  const { state, manages } = survey;
  return state.nodes.flatMap((node) => {
    const launcher = node.connection?.launcher;
    if (launcher === undefined || manages(launcher) || !isGuestLost(node, launcher)) return [];
    return state.primitives
      .filter((instance) => instance.copies.length === 0 && awaitsFencingOf(survey, instance, node))
      .map((instance): Obstacle => ({ instance, verb: 'start', cause: { type: 'fencing', node }, evicts: false }));
  });
}

/** The instances whose state these probes establish. A clone's probe stands for the whole clone. */
export const representedBy = (probed: readonly PrimitiveInstance[]): readonly PrimitiveInstance[] =>
  [...new Set(probed.map((instance) => cloneOf(instance) ?? instance))].flatMap(primitivesOf);

const violations = ({ placement, targetOf }: Survey): readonly Obstacle[] =>
  [...placement.tolerated].flatMap(([{ id, dependent, dependentRole }, nodes]) =>
    primitivesOf(dependent)
      .filter((instance) => nodes.values().some((node) => node === targetOf(instance)))
      .map((instance): Obstacle => ({
        instance,
        verb: dependentRole === 'Promoted' ? 'promote' : 'start',
        cause: { type: 'violation', constraint: id },
        evicts: false,
      })),
  );
