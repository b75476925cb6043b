/** `crm_resource --get-parameter`, `--set-parameter` and `--delete-parameter`. */
import { type AttributeSet, expandIncrement, mergeSets, OptionValues, resourceMeta } from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { findResource } from '@systole/language/edits/find';
import { findPairs, type PairAddress, withPair } from '@systole/language/edits/named-values';
import { metaOwners } from '@systole/language/edits/resource-values';
import { hasField, setsOf, withSets } from '@systole/language/model/values';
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
import { optional } from '../monitor/list.ts';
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

interface ValueEdit {
  readonly field: Field;
  readonly address: PairAddress & { readonly name: string };
  /** Undefined to delete the pair. */
  readonly value: string | undefined;
}

/** The resources that follow this one through positive colocations, directly or indirectly. */
function followersOf(state: ClusterState, resource: Instance): readonly Instance[] {
  const attracting = readConstraints(state).colocations.filter(({ score }) => score > 0);
  const byPrimary = Map.groupBy(attracting, ({ primary }) => primary);
  // A clone and its direct member count as one resource.
  const reached = new Set([resource.parent?.kind === 'clone' ? resource.parent : resource]);
  for (const primary of reached) for (const { dependent } of byPrimary.get(primary) ?? []) reached.add(dependent);
  return [...reached].slice(1);
}

/** The edit of each definition, by id. Only meta attributes are inherited, and so can belong to another resource. */
function editsByOwner(
  draft: Draft,
  { args, state, resource }: CallAbout,
  edit: ValueEdit,
): readonly (readonly [string, ValueEdit])[] {
  if (edit.field !== 'meta') return [[resource.configId, edit]];
  const followers = edit.value !== undefined && args.has('recursive') ? followersOf(state, resource) : [];
  // Ids are unique, so those on the command line apply only to the named resource.
  const byName = { ...edit, address: { ...edit.address, setId: undefined, pairId: undefined } };
  return [resource, ...followers].flatMap(({ configId }, index) => {
    const own = index === 0 ? edit : byName;
    const owners = args.has('force') ? [configId] : metaOwners(draft, configId, own.address);
    return owners.map((id) => [id, own] as const);
  });
}

function editDefinition(draft: Draft, id: string, { field, address, value }: ValueEdit): CommandOutput {
  const { name } = address;
  const item = findResource(draft, id);
  if (value !== undefined && !hasField(item, field))
    return failure(exitCodes.invalidConfiguration, `${id} is a ${item.kind}, which has no ${field}`);
  const matches = findPairs(setsOf(item, field), address);
  if (matches.length > 1) return multipleMatches(name, matches, '--nvpair');
  const [existing] = matches;
  const stored = value && expandIncrement('value', value, existing?.pair.value);
  const sets = withPair(setsOf(item, field), address, stored, `${id}-${setNames[field]}`);
  const edited = existing ?? findPairs(sets, address)[0];
  if (edited === undefined) return success();
  draft.update(withSets(item, field, sets));
  const setId = existing === undefined ? edited.set.id : address.setId;
  const subject = `'${id}' option: id=${edited.pair.id ?? ''}${optional` set=${setId}`} name=${name}`;
  return value === undefined
    ? success(`Deleted ${subject}`)
    : { ...success(`Set ${subject} value=${value}`), errors: ruleWarnings(name, matches) };
}

/** Setting a parameter with the name of an existing meta attribute suggests that `--meta` was forgotten. */
const isMistakenForParameter = (draft: Draft, id: string, { field, address, value }: ValueEdit): boolean =>
  field === 'parameters' &&
  value !== undefined &&
  findPairs(setsOf(findResource(draft, id), 'meta'), address).length > 0;

/** Sets or deletes a value. If any of the definitions cannot be edited, none is. */
export function setValue(call: CallAbout): Output {
  const { args, command, context, resource } = call;
  const value = command === 'set' ? (args.value('value') ?? '') : undefined;
  if (value === '')
    return failure(exitCodes.usage, 'specify the value with --parameter-value, or use --delete-parameter');
  // An orphaned resource has no definition, and so no value to delete.
  if (value === undefined && resource.isRemoved) return success();
  const [field, name] = [fieldOf(call), args.value(command) ?? ''];
  const table = field === 'meta' ? resourceMeta : undefined;
  const edit = { field, value, address: { name, table, setId: args.value('setId'), pairId: args.value('pairId') } };
  return changeDraft(context, changeOptions(call, `${resource.configId} ${field} ${name}`), (draft) => {
    const topId = topOf(resource, true).configId;
    if (!args.has('force') && isMistakenForParameter(draft, topId, edit)) {
      const advice = 'add --meta to change it, or --force to set a parameter';
      return failure(exitCodes.multiple, `${topId} has a meta attribute called ${name}; ${advice}`);
    }
    const results = editsByOwner(draft, call, edit).map(([id, own]) => editDefinition(draft, id, own));
    const lines = args.has('quiet') ? [] : results.flatMap(({ out }) => out);
    const refusal = results.find(({ code }) => code !== exitCodes.ok);
    return refusal ?? { ...success(...lines), errors: results.flatMap(({ errors }) => errors) };
  });
}
