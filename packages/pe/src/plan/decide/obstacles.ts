/** What prevents an operation of an instance, regardless of other resources. */
import type { Action } from '@systole/cib';
import { cloneOf, type PrimitiveInstance, primitivesOf } from '../../observe/cluster-state.ts';
import { definitionChange } from '../../operations/changes.ts';
import type { Cause } from './cause.ts';
import { type Intent, type Survey, whyUnplaced } from './intents.ts';

export interface Obstacle {
  readonly instance: PrimitiveInstance;
  readonly verb: Action;
  readonly cause: Cause;
  /** The instance may not even remain in the role that the operation leads to. */
  readonly evicts: boolean;
}

export function findObstacles(survey: Survey, intents: Iterable<Intent>): readonly Obstacle[] {
  const found: Obstacle[] = [];
  for (const intent of intents) {
    const { instance, wantsPromotion } = intent;
    const add = (verb: Action, cause: Cause | undefined, evicts: boolean): void => {
      if (cause !== undefined) found.push({ instance, verb, cause, evicts });
    };
    add('start', whyNotActive(survey, intent), true);
    add('start', whyNoStart(survey, intent), false);
    add('stop', whyNoStop(survey, instance), isStuck(survey, instance));
    if (!instance.isPromotable) continue;
    add('demote', whyNoStop(survey, instance), false);
    if (!wantsPromotion) add('promote', { type: 'unpromoted' }, true);
    else if (lacksQuorum(survey, instance) && instance.role !== 'Promoted') add('promote', { type: 'quorum' }, false);
  }
  return [...found, ...unprobed(survey)];
}

const lacksQuorum = ({ state }: Survey, { requires }: PrimitiveInstance): boolean =>
  !state.hasQuorum && state.options.noQuorumPolicy !== 'ignore' && requires !== 'nothing';

function whyNotActive(survey: Survey, { instance, target }: Intent): Cause | undefined {
  if (target === undefined) return whyUnplaced(instance);
  if (!survey.manages(instance)) return isStuck(survey, instance) ? { type: 'blocked' } : undefined;
  if (!lacksQuorum(survey, instance)) return undefined;
  const policy = survey.state.options.noQuorumPolicy;
  const mayContinue = policy === 'freeze' || (policy === 'demote' && instance.isPromotable);
  return mayContinue && instance.copies.length > 0 ? undefined : { type: 'quorum' };
}

function whyNoStart(survey: Survey, { instance, target }: Intent): Cause | undefined {
  if (target === undefined) return undefined;
  if (lacksQuorum(survey, instance) && (mayHaveLeft(survey, instance) || isRedefined(survey, instance)))
    return { type: 'quorum' };
  const { type } = survey.accessOf(target);
  const isGone = type === 'unreachable' || (type === 'fenced' && target.kind === 'member');
  return isGone ? { type: 'unreachable', node: target } : undefined;
}

/** With other parameters, a restart could claim an address or a disk that the other partition is using. */
const isRedefined = (survey: Survey, instance: PrimitiveInstance): boolean =>
  instance.activeNodes.some((node) => definitionChange(survey, instance, node) === 'restart');

/** The instance needs a recovery that the cluster may not perform, so nothing can rely on it. */
const isStuck = ({ placement }: Survey, instance: PrimitiveInstance): boolean =>
  (instance.isBlocked && instance.isFailed) ||
  placement.frozen.has(instance) ||
  (!instance.isManaged && instance.isFailed && instance.copies.length > 1);

/** A migration to a node outside this partition may have succeeded, so a restart here could create a second copy. */
const mayHaveLeft = ({ state }: Survey, { histories }: PrimitiveInstance): boolean =>
  histories.some(({ source }) =>
    source.operations.some(
      ({ operation, isClosed, migrateTarget = '' }) =>
        operation === 'migrate_to' && isClosed !== true && state.nodeByName.get(migrateTarget)?.isOnline === false,
    ),
  );

function whyNoStop(survey: Survey, instance: PrimitiveInstance): Cause | undefined {
  const { accessOf, manages } = survey;
  if (instance.isBlocked || isStuck(survey, instance)) return { type: 'blocked' };
  const node = instance.activeNodes.find((one) => accessOf(one).type === 'unreachable');
  return node === undefined || !manages(instance) ? undefined : { type: 'unreachable', node };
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

/** The instances whose state these probes establish. A clone's probe stands for the whole clone. */
export const representedBy = (probed: readonly PrimitiveInstance[]): readonly PrimitiveInstance[] =>
  [...new Set(probed.map((instance) => cloneOf(instance) ?? instance))].flatMap(primitivesOf);
