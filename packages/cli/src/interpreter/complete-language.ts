/** Context-sensitive completion of configuration statements. */
import type { Item } from '@systole/language/items';
import {
  cloneMeta,
  clusterOptions,
  fenceParameters,
  findOption,
  offeredNames,
  operationAttributes,
  type OptionDefinition,
  resourceMeta,
} from '@systole/cib';
import { filesBeginning } from './complete-files.ts';
import type { CompletionNames } from './completion-names.ts';

const sections = ['params', 'meta', 'utilization', 'operations', 'op'];

export const optionNames = offeredNames(clusterOptions);
const cloneNames = offeredNames(cloneMeta);
export const metaNames = offeredNames(resourceMeta).filter((name) => !cloneNames.includes(name));
const operationNames = offeredNames(operationAttributes);

/** Completes the value after `NAME=` for options that have a fixed set of choices. */
function values(last: string, word: string, args: readonly string[]): readonly string[] | undefined {
  const at = last.indexOf('=');
  if (at < 1) return undefined;
  const name = last.slice(0, at);
  const isOperation = word === 'op_defaults' || args.includes('op');
  const tables =
    word === 'property'
      ? [clusterOptions]
      : [resourceMeta, fenceParameters, ...(isOperation ? [operationAttributes] : [])];
  const [option] = tables.flatMap((table) => findOption(table, name) ?? []);
  return (option?.type.choices ?? []).map((value) => `${name}=${value}`);
}

export async function languageCandidates(
  word: string,
  args: readonly string[],
  last: string,
  names: CompletionNames,
): Promise<readonly string[]> {
  const known = values(last, word, args);
  if (known !== undefined && known.length > 0) return known;
  const items = await names.items();
  const ids = (...kinds: readonly Item['kind'][]): readonly string[] =>
    items.filter((item) => kinds.includes(item.kind)).map((item) => item.id);
  const resources = ids('primitive', 'group', 'clone', 'bundle');
  const pairs = (list: readonly string[]): readonly string[] => list.map((name) => `${name}=`);
  const count = args.length;
  switch (word) {
    case 'primitive':
    case 'rsc_template':
      if (count === 0) return [];
      if (count === 1) return [...(await names.agents()), ...ids('template').map((id) => `@${id}`)];
      return [...sections, ...pairs(await inSection(args, names))];
    case 'group':
      return count === 0
        ? []
        : [...ids('primitive'), 'params', 'meta', ...(args.includes('meta') ? pairs(metaNames) : [])];
    case 'clone':
    case 'ms':
      if (count === 0) return [];
      return count === 1 ? ids('primitive', 'group') : ['params', 'meta', ...pairs([...cloneNames, ...metaNames])];
    case 'node':
      return count === 0 ? ids('node') : ['attributes', 'utilization'];
    case 'location':
      if (count === 0) return [];
      if (count === 1) return resources;
      return args.at(-1)?.endsWith(':') === true
        ? ids('node')
        : ['inf:', '-inf:', '100:', 'rule', 'role=', 'resource-discovery='];
    case 'colocation':
      return count === 0
        ? []
        : count === 1
          ? ['inf:', '-inf:', '100:']
          : [...resources, ...resources.map((id) => `${id}:Promoted`), 'node-attribute='];
    case 'order':
      return count === 0
        ? []
        : count === 1
          ? ['Mandatory:', 'Optional:', 'Serialize:', ...resources]
          : [...resources, ...resources.flatMap((id) => [`${id}:start`, `${id}:promote`]), 'symmetrical=false'];
    case 'rsc_ticket':
      return count < 2 ? [] : [...resources, 'loss-policy='];
    case 'property': {
      return pairs([
        ...optionNames,
        ...Object.values<OptionDefinition>(clusterOptions).flatMap(({ formerNames = [] }) => formerNames),
      ]);
    }
    case 'rsc_defaults':
      return pairs(metaNames);
    case 'op_defaults':
      return pairs(['timeout', 'on-fail']);
    case 'fencing_topology':
      return [...ids('node').map((id) => `${id}:`), ...ids('primitive')];
    case 'tag':
      return count === 0 ? [] : items.map((item) => item.id);
    case 'acl_target':
    case 'acl_group':
      return count === 0 ? [] : ids('aclRole');
    case 'role':
      return ['read', 'write', 'deny', 'cib', 'status', 'property', ...resources.map((id) => `meta:${id}`)];
    case 'monitor':
      return count === 0 ? ids('primitive') : ['10s', '10s:20s', '30s'];
    case 'modgroup':
      if (count === 0) return ids('group');
      return count === 1 ? ['add', 'remove'] : count === 3 ? ['before', 'after'] : ids('primitive');
    case 'load':
      if (count === 0) return ['xml', 'replace', 'update', 'push'];
      return count === 1 && args[0] === 'xml' ? ['replace', 'update', 'push'] : filesBeginning(last);
    case 'delete':
    case 'rename':
      return items.map((item) => item.id);
    case 'set':
      return items.flatMap((item) => (item.id.startsWith(last.split('.')[0] ?? '') ? [`${item.id}.`] : []));
    default:
      return [];
  }
}

/** Returns the names that are valid in the current section of a `primitive` statement. */
async function inSection(args: readonly string[], names: CompletionNames): Promise<readonly string[]> {
  const section =
    args.findLast((word) => sections.includes(word) || word === 'op_params' || word === 'op_meta') ?? 'params';
  if (section === 'meta') return metaNames;
  if (section === 'op') {
    const at = args.lastIndexOf('op');
    return at === args.length - 1 ? [] : operationNames;
  }
  return section === 'params' ? await names.parameters(args[1] ?? '') : [];
}
