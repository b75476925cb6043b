/** A probe may find a resource running, which invalidates the plan. These rules hold back the steps that would then be wrong. */
import type { Action } from '@systole/cib';
import { cloneOf, type Instance } from '../../observe/cluster-state.ts';
import type { Dependency } from '../decide/dependency.ts';
import type { Decisions } from '../decide/outcomes.ts';
import { isActivation, verbTable } from '../decide/verbs.ts';
import type { Steps } from '../steps/list-steps.ts';
import { isPoweredOff } from '../steps/probes.ts';
import { barrier, type Step } from '../steps/step.ts';
import type { Rule } from './sequencer.ts';

/** A start or promotion could create a second copy. */
export const probeBeforeActivating: Rule = (sequencer, steps, { state }) => {
  for (const resource of state.instances) {
    const probes = steps.of(resource, 'probe');
    if (probes.length === 0) continue;
    if (resource.kind === 'clone') {
      sequencer.order(probes, steps.of(resource, 'start'));
      sequencer.order(probes, steps.of(resource, 'promote'));
    }
    if (resource.kind === 'primitive')
      sequencer.order(probes, steps.of(resource, 'start', 'migrate_to', 'reload-agent'));
  }
};

/** A guest that is not probed is known to be empty only once its machine is known to be off. */
export const powerOffBeforeActivating: Rule = (sequencer, steps, decisions) => {
  for (const [node, unprobed] of decisions.unknowns) {
    const launcher = node.connection?.launcher;
    if (launcher === undefined || !isPoweredOff(decisions, node)) continue;
    const starts = unprobed.flatMap((instance) => steps.of(cloneOf(instance) ?? instance, 'start', 'promote'));
    sequencer.order(steps.of(launcher, 'stop', 'probe'), starts);
  }
};

/** A host may already run another replica, and a connection can be probed only through a running container. */
export const probeReplicas: Rule = (sequencer, steps, { state }) => {
  for (const bundle of state.roots) {
    if (bundle.kind !== 'bundle') continue;
    const probesOn = Map.groupBy(
      bundle.replicas.flatMap(({ container }) => steps.of(container, 'probe')),
      ({ node }) => node,
    );
    if (bundle.child !== undefined) sequencer.order([...probesOn.values()].flat(), steps.of(bundle.child, 'start'));
    for (const { container, remote } of bundle.replicas)
      for (const start of steps.of(container, 'start')) {
        if (bundle.nodeMax === 1) sequencer.order(probesOn.get(start.node) ?? [], [start]);
        if (remote !== undefined) sequencer.order([start], steps.of(remote, 'probe'));
      }
  }
};

/** Under its new name, a probe would find the old resource's service just before that is stopped. */
export const probeRenamed: Rule = (sequencer, steps, { renames }) => {
  for (const { before, after } of renames) {
    const stopsOn = Map.groupBy(
      before.flatMap((one) => steps.of(one, 'stop')),
      ({ node }) => node,
    );
    for (const probe of after.flatMap((one) => steps.of(one, 'probe')))
      sequencer.order(stopsOn.get(probe.node) ?? [], [probe]);
  }
};

/** A copy that a probe finds may have to stop, so whatever would wait for that stop waits for the probe. */
export const probeInPlaceOfStop: Rule = (sequencer, steps, { dependencies }) => {
  if (!steps.has('probe')) return;
  for (const dependency of dependencies.all) {
    const { first, firstVerb, then, thenVerb, order } = dependency;
    if (firstVerb !== 'stop' || order === undefined) continue;
    const waiting = then.flatMap((one) => steps.of(one, thenVerb, 'migrate_to'));
    if (waiting.length === 0) continue;
    const probes = first.flatMap((one) => (mayHaveToStop(steps, one, dependency) ? steps.of(one, 'probe') : []));
    sequencer.order(probes, waiting, 'advisory');
  }
};

function mayHaveToStop(steps: Steps, probed: Instance, { then, strength }: Dependency): boolean {
  // What lives in a machine ends with it. An additional instance of a clone or bundle can usually stay.
  if (probed.kind === 'primitive') return probed.launcher !== then[0];
  if (probed.kind === 'clone') return strength !== 'none' || steps.of(probed, 'stop').length > 0;
  return probed.kind === 'group';
}

/** The same holds within an ordered clone, whose later instances stop first. */
export const probeLaterInstances: Rule = (sequencer, steps, { state }) => {
  for (const clone of state.instances) {
    if (clone.kind !== 'clone' || !clone.isOrdered) continue;
    let later: readonly Step[] = [];
    for (const part of clone.children.toReversed()) {
      sequencer.order(later, steps.of(part, 'stop'), 'advisory');
      later = sequencer.afterAll([...later, ...steps.of(part, 'probe')], `${part.id}_and_later_probed`);
    }
  }
};

/** If a probe finds a resource running, it need not start, and what depends on it need not be interrupted. */
export const probeBeforeInterrupting: Rule = (sequencer, steps, decisions) => {
  const { state, dependencies } = decisions;
  if (!steps.has('stop') && !steps.has('demote')) return;
  // One barrier for each operation that a probe can influence carries the ordering along the dependencies.
  const barriers = verbTable<readonly Step[]>();
  const reached: (readonly [Instance, Action, readonly Step[]])[] = [];
  const settled = (resource: Instance, verb: Action): readonly Step[] => {
    const known = barriers[verb].get(resource);
    if (known !== undefined) return known;
    const created = [barrier(`${resource.id}_${verb}_probed`)];
    barriers[verb].set(resource, created);
    reached.push([resource, verb, created]);
    return created;
  };
  for (const instance of state.primitives) {
    const probes = steps.of(instance, 'probe');
    if (probes.length > 0) sequencer.order(probes, settled(instance, 'start'));
  }
  for (const [resource, verb, known] of reached) {
    if (resource.parent !== undefined) sequencer.order(known, settled(resource.parent, verb));
    if (verb === 'start' && resource.isPromotable) sequencer.order(known, settled(resource, 'promote'));
    for (const { then, thenVerb, strength } of dependencies.after[verb].get(resource) ?? []) {
      if (strength !== 'lifetime' || !isActivation(thenVerb)) continue;
      for (const dependent of then) {
        sequencer.order(known, interruptionsOf(steps, decisions, dependent, thenVerb), 'advisory');
        sequencer.order(known, settled(dependent, thenVerb), 'advisory');
      }
    }
  }
};

/**
 * The stops and demotions that are followed by a return, or would be if the prerequisite had been found. Parts that leave
 * their node do so whatever a probe finds.
 */
const interruptionsOf = (
  steps: Steps,
  { targetOf, placement }: Decisions,
  resource: Instance,
  verb: Action,
): readonly Step[] =>
  steps.of(resource, 'demote', 'stop').filter(({ task, isImplied, instance, node }) => {
    if (isImplied === true || (task === 'stop' && verb === 'promote')) return false;
    if (targetOf(instance) === undefined) return placement.isWithheld(instance, node);
    return resource === instance || targetOf(instance) === node;
  });
