/**
 * Explains the decision for one resource: where it will run and with which scores, why not on each other node, what
 * blocks it, and why each of its actions is in the transition. The `sentence` fields are for people and the other
 * fields for tools.
 *
 * Score contributions are available only from `schedule(cib, { explains: true })`.
 */
import type { Instance, PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import type { Decision } from './schedule.ts';
import { type Change, summarize } from './summarize.ts';
import { type ActionExplanation, actionsOf, type Waits, waitsFor } from './explain-actions.ts';
import { blockingConditions } from './explain-blocked.ts';
import { explainNode, type NodeExplanation, whyHere } from './explain-placement.ts';

export interface Explanation {
  readonly resource: string;
  readonly kind: Instance['kind'];
  /** One entry per primitive instance: each member of a group, each instance of a clone. */
  readonly instances: readonly InstanceExplanation[];
}

interface InstanceExplanation {
  readonly instance: string;
  readonly before: { readonly nodes: readonly string[]; readonly role: string };
  readonly after: { readonly node?: string; readonly role: string };
  /** The planned change; absent if there is none. */
  readonly change?: Change;
  /** Why the instance will run on its node, or will not run. */
  readonly sentence: string;
  /** Conditions that prevent actions on the instance regardless of placement. */
  readonly held: readonly string[];
  readonly nodes: readonly NodeExplanation[];
  readonly actions: readonly ActionExplanation[];
}

/** Returns undefined if there is no such resource or instance. With `node`, explains only that node. */
export function explain(decision: Decision, resource: string, node?: string): Explanation | undefined {
  const { clusterState } = decision;
  const exact = clusterState.instanceById.get(resource);
  const subjects = exact === undefined ? (clusterState.instancesByConfigId.get(resource) ?? []) : [exact];
  const [first] = subjects;
  if (first === undefined) return undefined;
  const changes = new Map(summarize(decision).map((change) => [change.rsc ?? '', change]));
  const waits = waitsFor(decision);
  return {
    resource,
    kind: first.kind,
    instances: subjects
      .flatMap(primitivesIn)
      .map((instance) => explainInstance(decision, instance, changes.get(instance.id), waits, node)),
  };
}

const primitivesIn = (instance: Instance): readonly PrimitiveInstance[] =>
  instance.kind === 'primitive' ? [instance] : (instance.children as readonly Instance[]).flatMap(primitivesIn);

function explainInstance(
  decision: Decision,
  instance: PrimitiveInstance,
  change: Change | undefined,
  waits: Waits,
  only: string | undefined,
): InstanceExplanation {
  const place = decision.placement.places[instance.index];
  const nodes = decision.clusterState.nodes
    .filter((node) => only === undefined || node.name === only)
    .map((node) => explainNode(decision, instance, place, node));
  const role = place?.node === undefined ? 'Stopped' : place.nextRole === 'Unknown' ? 'Started' : place.nextRole;
  return {
    instance: instance.id,
    before: { nodes: instance.activeNodes.map((node) => node.name), role: instance.role },
    after: { ...(place?.node === undefined ? {} : { node: place.node.name }), role },
    ...(change === undefined ? {} : { change }),
    sentence: whyHere(decision, instance, place),
    held: blockingConditions(decision, instance, place),
    nodes,
    actions: actionsOf(decision, instance, waits),
  };
}
