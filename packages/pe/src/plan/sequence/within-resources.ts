/** The order of the steps within one primitive, group, clone or bundle. */
import type { Action } from '@systole/cib';
import type { Instance } from '../../observe/cluster-state.ts';
import { isActivation, verbs } from '../decide/verbs.ts';
import type { ResourceStep } from '../steps/step.ts';
import type { Rule } from './sequencer.ts';

const onNodeOf = ({ node }: ResourceStep, steps: readonly ResourceStep[]): readonly ResourceStep[] =>
  steps.filter((step) => step.node === node);

const lifecycle = ['reload-agent', 'migrate_to', 'migrate_from', ...verbs] as const;
const restOfMigration = ['migrate_from', 'reload-agent', ...verbs] as const;

/** An instance gives up all its old roles and locations before it takes the new one. */
export const orderLifecycle: Rule = (sequencer, steps) => {
  const changing = new Set<Instance>();
  for (const { task, instance } of steps.ofResources)
    if (task !== 'probe' && task !== 'monitor') changing.add(instance);
  const tasks = lifecycle.filter(steps.has);
  for (const instance of changing) {
    const isHalfway = instance.kind === 'primitive' && instance.migration !== undefined;
    sequencer.chain((isHalfway ? restOfMigration : tasks).map((task) => steps.of(instance, task)));
  }
};

/** A monitor expects one role, so it must not run while the instance has another. */
export const orderMonitors: Rule = (sequencer, steps, { targetOf }) => {
  for (const step of steps.ofResources) {
    const { task, instance, node } = step;
    if (task === 'cancel' && step.recurring?.callId !== undefined) {
      // Removing an obsolete monitor is only housekeeping, which must not delay a recovery.
      sequencer.order(onNodeOf(step, steps.of(instance, 'stop')), [step], 'advisory');
    } else if (task === 'cancel') {
      sequencer.order([step], onNodeOf(step, steps.of(instance, 'demote', 'start', 'promote')));
    } else if (task === 'monitor' && node === targetOf(instance)) {
      sequencer.order(steps.of(instance, 'reload-agent', 'demote', 'start', 'promote'), [step]);
    } else if (task === 'monitor') {
      sequencer.order(onNodeOf(step, steps.of(instance, 'probe', 'stop')), [step]);
    }
  }
};

/** A history is deleted between two runs. A fail count is cleared while the resource is still known by that name. */
export const orderCleanups: Rule = (sequencer, steps) => {
  for (const step of steps.ofResources) {
    const { task, instance, node } = step;
    if (task === 'delete') sequencer.chain([steps.of(instance, 'stop'), [step], steps.of(instance, 'start')]);
    if (task !== 'clear_failcount') continue;
    if (instance.isConnection) sequencer.order([step], steps.of(instance, 'start'));
    if (instance.isRemoved && node.kind === 'member') sequencer.order([step], steps.of(instance, 'stop'), 'advisory');
  }
};

/** The parts of a group, clone or bundle go through each operation together, between its two notifications. */
export const orderPhases: Rule = (sequencer, steps, { state, targetOf, outcomeOf }) => {
  // Starts that are already in progress need no phase of their own. `pending.ts` holds back what follows them.
  const isRepeated = ({ task, instance }: ResourceStep): boolean =>
    task === 'start' && instance.pending?.operation === 'start' && outcomeOf(instance).start === undefined;
  for (const resource of state.instances) {
    if (resource.kind === 'primitive') continue;
    const phase = (verb: Action): readonly (readonly ResourceStep[])[] => {
      const [before, after] = [sequencer.notices(resource, 'pre', verb), sequencer.notices(resource, 'post', verb)];
      const operations = sequencer.operations(resource, verb);
      if (operations.every(isRepeated)) return resource.kind === 'bundle' ? [] : [before, after];
      if (resource.kind !== 'bundle' || verb === 'promote') return [before, operations, after];
      // The bundled clone has its own phases. Among the containers, only those that leave a host make room for others.
      const takesPart = ({ instance, node }: ResourceStep): boolean =>
        verb === 'stop' ? node !== targetOf(instance) : !instance.isConnection;
      return [operations.filter(takesPart)];
    };
    // Fencing a replica reverses the phases: its container stops before the implied demotion.
    sequencer.chain(verbs.flatMap(phase), resource.kind === 'bundle' ? 'advisory' : 'essential');
    if (resource.kind !== 'clone' || !resource.notifies) continue;
    const reports = verbs.flatMap((verb) => sequencer.notices(resource, 'post', verb));
    sequencer.order(reports, steps.of(resource, 'monitor'));
  }
};

/** The parts of an ordered group or clone take turns, even if one between them has nothing to do. */
export const orderParts: Rule = (sequencer, steps, { state }) => {
  for (const resource of state.instances) {
    if ((resource.kind !== 'group' && resource.kind !== 'clone') || !resource.isOrdered) continue;
    for (const verb of verbs) {
      if (steps.of(resource, verb).length < 2) continue;
      const turns = resource.children.map((part) => steps.of(part, verb));
      sequencer.chain(isActivation(verb) ? turns : turns.toReversed(), 'configured');
    }
  }
};
