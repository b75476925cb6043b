/** A transition as the files that `crm_simulate --save-graph` and `--save-dotfile` write. */
import { formatScore, writeXml, type XmlOutput } from '@systole/cib';
import type { Decision, TransitionAction } from '@systole/pe';
import { element } from '../call/result-xml.ts';
import { isPseudo } from './execution.ts';

function actionElement(action: TransitionAction, id: number): XmlOutput {
  const { kind, operation, key, instanceKey, node, nodeId } = action;
  return element(isPseudo(action) ? 'pseudo_event' : kind === 'rsc' ? 'rsc_op' : 'crm_event', {
    id: String(id),
    operation: kind === 'fence' ? 'stonith' : operation,
    operation_key: key,
    internal_operation_key: instanceKey,
    on_node: node,
    on_node_uuid: nodeId,
  });
}

/** The actions and their order, without agent parameters. `pcs` reads from it which resources a change would affect. */
export function graphXml({ transition, clusterState }: Decision): string {
  const { actions, orderings, settings } = transition;
  const heads = actions.map(actionElement);
  const inputs = Map.groupBy(orderings, ([, then]) => then);
  const synapses = heads.map((head, id) => {
    const action = actions[id];
    const children =
      action?.kind === 'rsc' ? [element('primitive', { id: action.resource, 'long-id': action.instance })] : [];
    const triggers = (inputs.get(id) ?? []).map(([first]) => element('trigger', {}, heads.slice(first, first + 1)));
    return element('synapse', { id: String(id) }, [
      element('action_set', {}, [{ ...head, children }]),
      element('inputs', {}, triggers),
    ]);
  });
  const attributes = {
    'cluster-delay': clusterState.options.clusterDelay,
    'stonith-timeout': clusterState.options.fencingTimeout,
    'failed-stop-offset': formatScore(settings.failedStopOffset),
    'failed-start-offset': formatScore(settings.failedStartOffset),
    'batch-limit': String(settings.batchLimit),
    transition_id: '0',
  };
  return writeXml(element('transition_graph', attributes, synapses));
}

function labelOf({ kind, operation, key, node }: TransitionAction): string {
  const name = kind === 'fence' ? `stonith '${operation}'` : operation === 'cancel' ? `Cancel ${key}` : key;
  return JSON.stringify(node === undefined ? name : `${name} ${node}`);
}

/** The same graph for Graphviz. */
export function graphDot({ transition: { actions, orderings } }: Decision): string {
  const labels = actions.map(labelOf);
  return [
    ' digraph "g" {',
    ...actions.map(
      (action, index) =>
        `${labels[index]} [ style=bold color="green" fontcolor="${isPseudo(action) ? 'orange' : 'black'}"]`,
    ),
    ...orderings.map(([first, then]) => `${labels[first]} -> ${labels[then]} [ style = bold]`),
    '}',
    '',
  ].join('\n');
}
