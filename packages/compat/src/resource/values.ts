/** `crm_resource --get-parameter`, `--set-parameter` and `--delete-parameter`. */
import { type AttributeSet, expandIncrement, mergeSets, OptionValues, resourceMeta } from '@systole/cib';
import type { Draft } from '@systole/language/draft';
import { findResource } from '@systole/language/edits/find';
import { findPairs, type PairAddress, withPair } from '@systole/language/edits/named-values';
import { metaOwners } from '@systole/language/edits/resource-values';
import { hasField, setsOf, withSets } from '@systole/language/values';
import { type ClusterState, type Instance, type Node, parametersOn, readConstraints, topOf } from '@systole/pe';
import { changeDraft } from '../call/change.ts';
import {
  type CommandOutput,
  exitCodes,
  failure,
  multipleMatches,
  ruleWarnings,
  success,
} from '../call/command-context.ts';
import { element, textElement } from '../call/result-xml.ts';
import { activeNodesOf, type CallAbout, changeOptions, type Output } from './call.ts';
import { definitionsOf } from './definition.ts';

const setNames = { parameters: 'instance_attributes', meta: 'meta_attributes', utilization: 'utilization' } as const;

type Field = keyof typeof setNames;

const fieldOf = ({ args }: CallAbout): Field => args.last(['meta', 'utilization']) ?? 'parameters';

/** The values that apply on a node. Meta attributes are inherited from the parents and the defaults. */
export function effectiveValues(
  state: ClusterState,
  resource: Instance,
  field: Field,
  node: Node | undefined,
): ReadonlyMap<string, string> {
  if (field === 'parameters') return parametersOn(state, resource, node);
  const { configuration } = state.cib;
  const ownSets = (id: string): readonly AttributeSet[] =>
    definitionsOf(configuration, id).flatMap(
      (one) => (one as Partial<Record<Field, readonly AttributeSet[]>>)[field] ?? [],
    );
  const context = {
    ...state.ruleContext,
    ...(node === undefined ? {} : { nodeAttributes: node.attributes }),
    ...(resource.kind === 'primitive' ? { agent: resource.agent } : {}),
  };
  const values = new Map<string, string>();
  mergeSets(ownSets(resource.configId), context, values);
  if (field === 'utilization') return values;
  for (let { parent } = resource; parent !== undefined; parent = parent.parent)
    mergeSets(ownSets(parent.configId), context, values);
  mergeSets(configuration.resourceDefaults, context, values);
  return values;
}

export function getValue(call: CallAbout): CommandOutput {
  const { args, state, resource } = call;
  const name = args.value('get') ?? '';
  const field = fieldOf(call);
  const [node, ...others] = activeNodesOf(resource);
  const values = effectiveValues(state, resource, field, others.length === 0 ? node : undefined);
  const value = new OptionValues(field === 'meta' ? resourceMeta : {}, values).written(name);
  // Pacemaker 2.1 succeeds here, and agents rely on the empty output.
  if (value === undefined) return { ...success(), errors: [`Attribute '${name}' not found for '${resource.id}'`] };
  return {
    ...success(value),
    xml: [element('list', { name: 'attributes', count: '1' }, [textElement('item', value, { name })])],
  };
}

export function setValue(call: CallAbout): Output { throw new Error('REWRITE'); }
