/** Executes a transition on paper, including what the agents of new replicas then report. Every prediction uses it. */
import { type Cib, replicationAttribute, traitsOf, volumesOf } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { applyTransition, type Decision, observedRows, publishedScore } from '@systole/pe';
import { isKnownToRun, serviceNameOf } from '@systole/pe/services';
import { isActivation } from './remaining-actions.ts';

interface Executed {
  readonly cib: Cib;
  /** The resources whose start or promotion is left to the next transition. */
  readonly postponed: ReadonlySet<string>;
}

/** The score of a new replica arrives before the promotion that follows its start, so the DC decides that again. */
export function executed(cib: Cib, decision: Decision): Executed {
  const { transition, clusterState } = decision;
  const { actions } = transition;
  const reports = reportsOfNewReplicas(decision);
  // An action that waits for itself is not executed, and neither is what follows it.
  const holds = actions.flatMap(({ operation, resource }, index) =>
    operation === 'promote' && reports.some((one) => one.resource === resource) ? [[index, index] as const] : [],
  );
  const held = { ...transition, orderings: [...transition.orderings, ...holds] };
  const applied = applyTransition(cib, held, { at: clusterState.now });
  const done = new Set(applied.done);
  const postponed = actions.flatMap((one, index) =>
    done.has(index) || !isActivation(one) ? [] : (one.resource ?? []),
  );
  return { cib: reports.reduce(withAttributeUpdate, applied.cib), postponed: new Set(postponed) };
}

/**
 * An instance gets its promotion score only when it runs. A replica that starts beside a primary is expected to report what another
 * replica does. That does not apply to databases and volumes, which may have to copy their data first.
 */
export function reportsOfNewReplicas({ transition: { actions }, clusterState: state }: Decision) {
  const promotable = new Set(state.primitives.filter((one) => one.isPromotable).map(({ configId }) => configId));
  const starts = actions.filter(({ operation, resource = '' }) => operation === 'start' && promotable.has(resource));
  if (starts.length === 0) return [];
  const rows = observedRows(state).filter(isKnownToRun);
  const volumes = volumesOf(state.cib.configuration).map(({ primitive }) => primitive);
  const scoreOn = (resource: string, name = ''): string | undefined => {
    const [node, instance] = [state.nodeByName.get(name), state.primitives.find((one) => one.configId === resource)];
    return node && instance && publishedScore(instance, node);
  };
  return starts.flatMap(({ resource = '', node = '', agent }) => {
    const own = rows.filter((row) => serviceNameOf(row) === resource);
    const isDemoted = actions.some((one) => one.operation === 'demote' && one.resource === resource);
    const isPromoted = actions.some((one) => one.operation === 'promote' && one.resource === resource);
    const hasPrimary = own.some(({ role }) => role === 'Promoted') && (!isDemoted || isPromoted);
    const [model] = own.find(({ role }) => role === 'Unpromoted')?.nodes ?? [];
    const score = scoreOn(resource, model);
    if (traitsOf(agent).database !== undefined || volumes.includes(resource)) return [];
    if (!hasPrimary || score === undefined || scoreOn(resource, node) !== undefined) return [];
    const report = replicationAttribute(resource);
    const values = {
      [`master-${resource}`]: score,
      [report]: state.nodeByName.get(model ?? '')?.attributes.get(report) ?? null,
    };
    return [{ resource, node, values }];
  });
}
