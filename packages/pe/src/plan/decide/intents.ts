/** Compares each instance's observed state with its desired state, without regard to other resources. */
import { type Action, copiedMachineAttribute } from '@systole/cib';
import type { Copy, Node, PrimitiveInstance } from '../../observe/cluster-state.ts';
import { definitionChange, hasOtherAgent, historyOn } from '../../operations/changes.ts';
import { hasFencedCopy, servingNode } from '../../observe/serving-copy.ts';
import type { PlanCause } from './cause.ts';
import { type AccessOf, requiresFencing } from './node-access.ts';
import { runningDigests } from './renames.ts';
import type { Situation } from './situation.ts';
import type { Turns } from './turns.ts';
import { awaitsUnfencing } from './unfencing.ts';
import type { Unknowns } from './unknowns.ts';

/** The situation, with the decisions about nodes. */
export interface Survey extends Situation {
  readonly accessOf: AccessOf;
  readonly unknowns: Unknowns;
  readonly unfencing: ReadonlyMap<Node, string>;
  readonly turns: Turns;
}

export interface Intent {
  readonly instance: PrimitiveInstance;
  readonly target: Node | undefined;
  readonly wantsPromotion: boolean;
  /** The operation that the instance needs for its own sake. For an active instance, a start implies a stop. */
  readonly need: { readonly verb: Action; readonly cause: PlanCause } | undefined;
  /** The node from which the instance migrates live, unless a dependency forces it to stop. */
  readonly migratesFrom: Node | undefined;
  /** With `multiple-active=stop_unexpected`, the copy that keeps running while the others stop. */
  readonly survivor: Copy | undefined;
  /** All copies but the survivor were started outside the cluster. */
  readonly hasStrays: boolean;
  readonly needsReload: boolean;
}

export function intentOf(survey: Survey, instance: PrimitiveInstance): Intent {
  const target = survey.targetOf(instance);
  const unchanged: Intent = {
    instance,
    target,
    wantsPromotion: target !== undefined && survey.roleOf(instance) === 'Promoted',
    need: undefined,
    migratesFrom: undefined,
    survivor: undefined,
    hasStrays: false,
    needsReload: false,
  };
  if (!survey.manages(instance)) return unchanged;
  const isAddedOrRemoved = instance.copies.length === 0 || target === undefined;
  if (isAddedOrRemoved && survey.turns.waiting.has(instance)) return unchanged;
  if (target === undefined) return { ...unchanged, need: { verb: 'stop', cause: whyUnplaced(instance) } };
  if (instance.copies.length === 0) return { ...unchanged, need: { verb: 'start', cause: { type: 'placement' } } };
  if (instance.cannotStop) return { ...unchanged, need: roleChange(unchanged) };
  return { ...unchanged, ...changeOfActive(survey, unchanged, target) };
}

export function whyUnplaced({ isRemoved, targetRole, isManaged }: PrimitiveInstance): PlanCause {
  if (isRemoved) return { type: 'removed' };
  if (targetRole === 'Stopped') return { type: 'disabled' };
  return { type: isManaged ? 'unplaced' : 'unmanaged' };
}

function changeOfActive(survey: Survey, intent: Intent, target: Node): Partial<Intent> {
  const { instance } = intent;
  const { migration } = instance;
  const copies = migration === undefined ? relevantCopies(instance, target) : instance.copies;
  const defects = copies.map((copy) => defectOf(survey, instance, copy));
  const restart = (cause: PlanCause): Partial<Intent> => ({ need: { verb: 'start', cause } });
  if (copies.length > 1 && migration === undefined) {
    const healthy = copies.find(
      ({ node, failure }, index) => node === target && failure === undefined && typeof defects[index] !== 'object',
    );
    const maySurvive = instance.multipleActive === 'stop_unexpected' && !hasFencedCopy(instance.histories, target);
    const survivor = maySurvive ? healthy : undefined;
    const needsReload = survivor !== undefined && defects[copies.indexOf(survivor)] === 'reload';
    const hasStrays = survivor !== undefined && survivor.node === servingNode(instance.histories);
    return { ...restart({ type: 'duplicate' }), survivor, hasStrays, needsReload };
  }
  const defect = defects.find((one) => typeof one === 'object');
  const stopsAnyway = !instance.allowsMigration && !instance.activeNodes.includes(target);
  if (defect !== undefined)
    return restart(defect.type === 'definition' && stopsAnyway ? { type: 'placement' } : defect);
  const needsReload = defects.includes('reload');
  const source = migration?.source ?? copies[0]?.node ?? target;
  if (migration !== undefined && migration.target !== target) return restart({ type: 'interruptedMigration' });
  if (source === target) return { need: roleChange(intent), needsReload };
  return canMigrate(survey, intent, source)
    ? { migratesFrom: source, need: roleChange(intent), needsReload }
    : restart({ type: 'placement' });
}

/** A resource that does not wait for fencing has already been recovered from a lost node if it runs on its target. */
function relevantCopies(instance: PrimitiveInstance, target: Node): readonly Copy[] {
  const { copies } = instance;
  if (copies.length === 1 || requiresFencing(instance) || !instance.activeNodes.includes(target)) return copies;
  return copies.filter(({ node }) => node === target || (node.isOnline && !node.isUnclean));
}

/** Why a copy cannot keep running as it is: the cause of a restart, or a change that a reload can apply. */
function defectOf(survey: Survey, instance: PrimitiveInstance, copy: Copy): PlanCause | 'reload' | undefined {
  const { accessOf, unfencing, turns } = survey;
  const { node, failure, pending } = copy;
  if (failure !== undefined && failure.response !== 'demote') return { type: 'failure' };
  if (accessOf(node).type === 'fenced') return { type: 'fencing', node };
  for (const { connectedNode: guest } of instance.launched)
    if (guest !== undefined && accessOf(guest).type === 'fenced') return { type: 'fencing', node: guest };
  // The copy was started for a role that the resource no longer has.
  if (!instance.isPromotable && copy.role !== 'Started') return { type: 'definition' };
  if (unfencing.has(node) && awaitsUnfencing(instance)) return { type: 'unfencing', node };
  if (turns.waiting.has(instance)) return undefined;
  const reason = turns.restarting.get(instance);
  if (reason !== undefined) return { type: reason };
  const history = historyOn(instance, node);
  if (
    history !== undefined &&
    hasOtherAgent(instance, history) &&
    definitionChange(survey, instance, node) !== undefined
  )
    return { type: 'definition' };
  // A connection that moves is opened with its current parameters, and a missing digest is no evidence against a
  // migration.
  const isMoving = node !== survey.targetOf(instance);
  if (isMoving && (instance.isConnection || runningDigests(instance).every((digest) => digest === undefined)))
    return undefined;
  const change = definitionChange(survey, instance, node);
  if (change === undefined) return undefined;
  return change === 'reload' && pending?.operation !== 'start' ? 'reload' : { type: 'definition' };
}

function roleChange({ instance, wantsPromotion }: Intent): Intent['need'] {
  if (instance.role !== 'Promoted')
    return wantsPromotion ? { verb: 'promote', cause: { type: 'placement' } } : undefined;
  if (instance.copies.some(({ failure }) => failure !== undefined))
    return { verb: 'demote', cause: { type: 'failure' } };
  return wantsPromotion ? undefined : { verb: 'demote', cause: { type: 'unpromoted' } };
}

function canMigrate(survey: Survey, { instance, target }: Intent, source: Node): boolean {
  const { state, accessOf, targetOf, unmigratable } = survey;
  if (!instance.allowsMigration || instance.isFailed || instance.pending?.operation === 'start') return false;
  if (instance.leftovers.length > 0 || unmigratable?.includes(instance) === true) return false;
  if (instance.role === 'Promoted' || accessOf(source).type === 'unreachable') return false;
  // A remote node that is being disconnected is only emptied.
  if (source.kind === 'remote' && source.connection !== undefined && targetOf(source.connection) === undefined)
    return false;
  // Another machine may answer to the name of a node whose disk was copied.
  if (!instance.isConnection && target?.attributes.has(copiedMachineAttribute) === true) return false;
  // A migration that has failed is likely to fail again, and each failure costs a restart anyway.
  return !state.nodes.some(
    (node) =>
      instance.failCounts.has(node) &&
      node.failures
        .get(instance.isUnique ? instance.id : instance.configId)
        ?.some(({ operation, count }) => operation.startsWith('migrate_') && count > 0),
  );
}
