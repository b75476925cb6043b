/**
 * Evaluates an instance's parameters (instance attributes) for a node: its own sets first, then those of its parents.
 */
import { type AttributeSet, type Cib, mergeSets, type RuleContext } from '@systole/cib';
import type { Instance, Node } from './nodes-and-instances.ts';

/** The inputs needed to evaluate attribute sets. `ClusterState` satisfies this interface. */
export interface ParameterSource {
  readonly cib: Cib;
  /** Time, time zone and references. Callers add the node or agent. */
  readonly ruleContext: RuleContext;
}

/**
 * An instance's parameters by name. Without a node, rules on node attributes evaluate to false. If no rule is involved,
 * the result is cached, because it is compared with every history entry.
 */
export function parametersOn(
  source: ParameterSource,
  instance: Instance,
  node: Node | undefined,
): ReadonlyMap<string, string> {
  const known = instance.memo.parameters;
  if (known !== undefined) return known;
  const values = new Map<string, string>();
  const context: RuleContext =
    node === undefined ? source.ruleContext : { ...source.ruleContext, nodeAttributes: node.attributes };
  for (let at: Instance | undefined = instance; at !== undefined; at = at.parent) {
    mergeSets(at.parameterSets, context, values);
  }
  if (hasSameParametersEverywhere(instance)) instance.memo.parameters = values;
  return values;
}

/** Whether the parameters are independent of the node, because no set has a rule or is a reference. */
export function hasSameParametersEverywhere(instance: Instance): boolean {
  for (let at: Instance | undefined = instance; at !== undefined; at = at.parent) {
    if (at.parameterSets.some((set) => set.rule !== undefined || set.idRef !== undefined)) return false;
  }
  return true;
}

/** Evaluates the parameters configured on a single operation. */
export function operationParameters(
  source: ParameterSource,
  sets: readonly AttributeSet[],
  node: Node,
): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  mergeSets(sets, { ...source.ruleContext, nodeAttributes: node.attributes }, values);
  return values;
}
