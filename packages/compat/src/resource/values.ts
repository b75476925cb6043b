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

export function setValue(call: CallAbout): Output {
  const { args, command, context, resource } = call;
  const field = fieldOf(call);
  const name = args.value(command) ?? '';
  const value = command === 'set' ? (args.value('value') ?? '') : undefined;
  if (value === '')
    return failure(exitCodes.usage, 'specify the value with --parameter-value, or use --delete-parameter');
  const table = field === 'meta' ? resourceMeta : undefined;
  const address = { name, setId: args.value('setId'), pairId: args.value('pairId'), table };
  const isForced = args.has('force');
  const dependents = field === 'meta' && value !== undefined && args.has('recursive') ? dependentsOf(call) : [];

  return changeDraft(context, changeOptions(call, `${resource.configId} ${field} ${name}`), (draft) => {
    const top = findResource(draft, topOf(resource, true).configId);
    const [namesake] =
      field === 'parameters' && value !== undefined && !isForced ? findPairs(setsOf(top, 'meta'), address) : [];
    if (namesake !== undefined)
      return failure(
        exitCodes.multiple,
        `${top.id} has a meta attribute called ${name}; add --meta to change it, or --force to set a parameter`,
      );
    const ownersOf = (id: string, where: PairAddress): readonly string[] =>
      field === 'meta' && !isForced ? metaOwners(draft, id, where) : [id];
    const owners = ownersOf(resource.configId, address);
    // An id can be used only once, so it applies to the named resource and not to its members.
    const isAddressed = address.setId !== undefined || address.pairId !== undefined;
    const writes = [
      ...(isAddressed && value !== undefined ? owners.slice(-1) : owners).map((id) => [id, address] as const),
      ...dependents.flatMap((id) => ownersOf(id, { name, table })).map((id) => [id, { name, table }] as const),
    ];
    const outputs: CommandOutput[] = [];
    for (const [id, where] of writes) {
      const output = write(draft, id, field, where, value);
      if (output.code !== exitCodes.ok) return output;
      outputs.push(output);
    }
    const out = args.has('quiet') ? [] : outputs.flatMap((output) => output.out);
    return { ...success(...out), errors: outputs.flatMap(({ errors }) => errors) };
  });
}

function write(
  draft: Draft,
  id: string,
  field: Field,
  address: PairAddress & { readonly name: string },
  value: string | undefined,
): CommandOutput {
  const item = findResource(draft, id);
  const { name } = address;
  if (!hasField(item, field))
    return value === undefined
      ? success()
      : failure(exitCodes.invalidConfiguration, `${id} is a ${item.kind}, which has no ${field}`);
  const matches = findPairs(setsOf(item, field), address);
  if (matches.length > 1) return multipleMatches(name, matches, '--nvpair');
  const old = matches[0]?.pair;
  if (old === undefined && value === undefined) return success();
  const expanded = value && expandIncrement('value', value, old?.value);
  const sets = withPair(setsOf(item, field), address, expanded, `${id}-${setNames[field]}`);
  draft.update(withSets(item, field, sets));
  const [now] = findPairs(sets, address);
  const setId = address.setId ?? (old === undefined ? now?.set.id : undefined);
  const described = `'${id}' option: id=${(old ?? now?.pair)?.id ?? ''}${setId === undefined ? '' : ` set=${setId}`} name=${name}`;
  if (value === undefined) return success(`Deleted ${described}`);
  return { ...success(`Set ${described} value=${value}`), errors: ruleWarnings(name, [now ?? []].flat()) };
}

/** The resources that are colocated with this one, directly or through others. */
function dependentsOf({ state, resource }: CallAbout): readonly string[] {
  const colocations = readConstraints(state).colocations.filter(({ score }) => score > 0);
  const found = new Set([resource.parent?.kind === 'clone' ? resource.parent : resource]);
  for (const one of found) {
    for (const { primary, dependent } of colocations) if (primary === one) found.add(dependent);
  }
  return [...found].slice(1).map(({ configId }) => configId);
}
