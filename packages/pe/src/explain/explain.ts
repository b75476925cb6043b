/** Explains what a decision means for one resource. It only reads what the stages have recorded. */
import { plainIds } from '@systole/cib';
import { type Instance, primitivesOf } from '../observe/cluster-state.ts';
import { type Change, changesOf } from './summarize.ts';
import type { Decision } from '../schedule.ts';
import { type ActionExplanation, explainActions } from './explain-actions.ts';
import { explainNode, type NodeExplanation, placementSentence } from './explain-placement.ts';
import { heldBecause } from './held.ts';

interface Explanation {
  readonly resource: string;
  readonly kind: Instance['kind'];
  /** One for each primitive instance. */
  readonly instances: readonly InstanceExplanation[];
}

interface InstanceExplanation {
  readonly instance: string;
  readonly before: { readonly nodes: readonly string[]; readonly role: string };
  readonly after: { readonly node?: string; readonly role: string };
  readonly change?: Change;
  readonly sentence: string;
  /** What prevents actions, regardless of placement. */
  readonly held: readonly string[];
  readonly nodes: readonly NodeExplanation[];
  readonly actions: readonly ActionExplanation[];
}

/** `id` is a configured id or an instance name. Returns undefined if there is no such resource. */
export function explain(decision: Decision, id: string, onlyNode?: string, names = plainIds): Explanation | undefined {
  const { clusterState: state, placement } = decision;
  const exact = state.instanceById.get(id);
  const subjects = exact === undefined ? (state.instancesByConfigId.get(id) ?? []) : [exact];
  if (subjects[0] === undefined) return undefined;
  const named = { ...decision, names };
  const nodes = state.nodes.filter(({ name }) => onlyNode === undefined || name === onlyNode);
  const places = subjects.flatMap(primitivesOf).flatMap(({ index }) => placement.places[index] ?? []);
  const instances = places.map((chosen): InstanceExplanation => {
    const place = { ...chosen, scores: placement.scoresOf(chosen.instance) };
    const { instance, node, nextRole } = place;
    const change = changesOf(named, instance)[0];
    return {
      instance: instance.id,
      before: { nodes: instance.activeNodes.map(({ name }) => name), role: instance.role },
      after: { ...(node && { node: node.name }), role: nextRole },
      ...(change && { change }),
      sentence: placementSentence(named, place),
      held: heldBecause(named, instance),
      nodes: nodes.map((each) => explainNode(named, place, each)),
      actions: explainActions(decision, instance, names),
    };
  });
  return { resource: id, kind: subjects[0].kind, instances };
}
