/** "Executing Cluster Transition" in `crm_simulate`'s report: the actions, in the order in which the simulation ran them. */
import type { ClusterState, Simulation, TransitionAction } from '@systole/pe';
import { element } from '../call/result-xml.ts';
import { type Entry, listSection, type ReportSection } from './section.ts';

export function executionSection({ decision, applied }: Simulation): ReportSection {
  const { actions } = decision.transition;
  const entries = applied.done.flatMap((index) =>
    actions[index] === undefined ? [] : [actionEntry(actions[index], decision.clusterState)],
  );
  return listSection('Executing Cluster Transition', 'transition', entries);
}

/** A guest node is fenced by recovering the resource that it runs in, so there is nothing to execute. */
export const isPseudo = ({ kind, isImplied }: TransitionAction): boolean => kind === 'pseudo' || isImplied === true;

function actionEntry(action: TransitionAction, state: ClusterState): Entry {
  const { kind, operation, key, node, resource, intervalMs = 0 } = action;
  if (isPseudo(action)) {
    const target = kind === 'fence' ? node : undefined;
    return [
      `Pseudo action:   ${key}${target === undefined ? '' : ` on ${target}`}`,
      element('pseudo_action', { task: key, node: target }),
    ];
  }
  if (kind === 'fence') {
    return [`Fencing ${node} (${operation})`, element('fencing_action', { target: node, op: operation })];
  }
  if (kind === 'cluster') {
    return [
      `Cluster action:  ${operation}${resource === undefined ? '' : ` for ${resource}`} on ${node}`,
      element('cluster_action', { task: operation, node, id: resource }),
    ];
  }
  // An instance of an anonymous clone goes by the name of the primitive once that name is in the history.
  const siblings = state.instancesByConfigId.get(resource ?? '') ?? [];
  const name =
    (siblings.some((one) => one.kind === 'primitive' && one.historyId === resource) ? resource : action.instance) ??
    resource ??
    '';
  const interval = intervalMs === 0 ? undefined : String(intervalMs);
  return [
    `Resource action: ${name.padEnd(15)} ${operation}${interval === undefined ? '' : `=${interval}`} on ${node}`,
    element('rsc_action', { resource: name, op: operation, node, interval }),
  ];
}
