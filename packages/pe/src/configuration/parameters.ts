/** Evaluates a resource's parameters (instance attributes) for a node. */
import { type AttributeSet, mergeSets } from '@systole/cib';
import type { Context, RuleNode } from './context.ts';
import type { Definition } from './definition.ts';

/** A resource's parameters by name. Without a node, rules on node attributes evaluate to false. */
export const parametersOn = (
  context: Context,
  { definition }: { readonly definition: Definition },
  node: RuleNode | undefined,
): ReadonlyMap<string, string> => evaluate(context, definition.parameterSets, node);

/** Merges lists of sets. Earlier lists take precedence. */
export function evaluate(
  { ruleContext }: Context,
  lists: readonly (readonly AttributeSet[])[],
  node: RuleNode | undefined,
): Map<string, string> {
  const values = new Map<string, string>();
  for (const sets of lists) {
    const needsNode = node !== undefined && sets.some(mayHaveRule);
    mergeSets(sets, needsNode ? { ...ruleContext, nodeAttributes: node.attributes } : ruleContext, values);
  }
  return values;
}

export const mayHaveRule = ({ rule, idRef }: AttributeSet): boolean => rule !== undefined || idRef !== undefined;
