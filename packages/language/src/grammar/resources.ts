/** The statements that define resources: primitives, templates, groups, clones and bundles. */
import { type AgentName, type Operations, type Primitive, resourceMeta, type Template } from '@systole/cib';
import type { BundleItem, Item, ItemOf } from '../model/items.ts';
import { withDefault } from '../model/values.ts';
import { attributeSet, bareResourceAttribute, pair, section, withLeading } from './attributes.ts';
import { agentParameters, commonMeta, idsOf, optionsOf } from './candidates.ts';
import { compact, merged } from '../model/compact.ts';
import { operationClause, operationListClause } from './operations.ts';
import {
  after,
  type Candidates,
  choice,
  clauses,
  located,
  map,
  optional,
  repeated,
  sequence,
  type Syntax,
  terminal,
} from './syntax.ts';
import {
  asId,
  asText,
  keyword,
  keywords,
  matching,
  mistake,
  newId,
  optionalDescription,
  resourceName,
} from './terminals.ts';

/** `[CLASS:[PROVIDER:]]TYPE`, where the type may be a path. */
const agentPattern = /^(?:([\w.@\\-]+):(?:([\w.@\\-]+):)?)?(\/?[\w.@\\-]+(?:\/[\w.@\\-]+)*)$/;

const agentName = terminal(
  { label: 'a resource agent, such as ocf:heartbeat:IPaddr2', candidates: ({ agents }) => agents() },
  (text, input) => {
    const [, written, provider, type = ''] =
      agentPattern.exec(text) ??
      input.reject(`"${text}" is not a valid agent name; use class:provider:type, for example ocf:heartbeat:IPaddr2`);
    const agentClass = written ?? (type.startsWith('fence_') ? 'stonith' : 'ocf');
    return compact<AgentName>({
      class: agentClass,
      provider: provider ?? (agentClass === 'ocf' ? 'heartbeat' : undefined),
      type,
    });
  },
);

const templateName = matching({ candidates: idsOf(['template'], (id) => [`@${id}`]) }, /^@(.+)$/, asText);

const primitiveBody = map(
  sequence(
    optionalDescription,
    optional(attributeSet(pair(agentParameters), bareResourceAttribute)),
    clauses({
      parameters: section('params', pair(agentParameters), bareResourceAttribute),
      meta: section('meta', pair(commonMeta), bareResourceAttribute),
      utilization: section('utilization', pair(), bareResourceAttribute),
      listIds: operationListClause,
      list: operationClause,
    }),
  ),
  ([description, leading, { parameters, meta, utilization, listIds, list }]) => ({
    description,
    parameters: withLeading(leading, parameters),
    meta,
    utilization,
    operations: merged<Operations>({ list }, listIds),
  }),
);

export const primitive = map(
  sequence(newId('primitive'), choice<string | AgentName>(templateName, agentName), primitiveBody),
  ([id, origin, { description, ...body }]): Item => {
    const [template, agent] = typeof origin === 'string' ? [origin, undefined] : [undefined, origin];
    return {
      kind: 'primitive',
      id,
      value: compact<Primitive>({ kind: 'primitive', id, description, template, agent, ...body }),
    };
  },
);

export const resourceTemplate = map(
  sequence(newId('template'), agentName, primitiveBody),
  ([id, agent, { description, ...body }]): Item => ({
    kind: 'template',
    id,
    value: compact<Template>({ kind: 'template', id, description, agent, ...body }),
  }),
);

const containerSets = (metaNames: Candidates): Syntax<Pick<Primitive, 'meta' | 'parameters'>> =>
  map(
    sequence(
      optional(attributeSet(pair(), bareResourceAttribute)),
      clauses({
        parameters: section('params', pair(), bareResourceAttribute),
        meta: section('meta', pair(metaNames), bareResourceAttribute),
      }),
    ),
    ([leading, { meta, parameters }]) => ({ meta, parameters: withLeading(leading, parameters) }),
  );

const groupMember = matching(
  { label: 'the primitives of the group, in the order in which they start', candidates: idsOf(['primitive']) },
  /^(?!(?:params|meta)$)[^=]*$/i,
  asText,
);

export const group = map(
  sequence(newId('group'), repeated(located(groupMember), 1), optionalDescription, containerSets(commonMeta)),
  ([id, listed, description, sets], input): Item => {
    const members = new Set<string>();
    for (const { value, position } of listed) {
      if (members.has(value)) input.reject(`${value} is listed twice in the group ${id}`, position);
      members.add(value);
    }
    const value = compact<ItemOf<'group'>['value']>({ kind: 'group', id, description, ...sets, members: [...members] });
    return { kind: 'group', id, value };
  },
);

const secondMember = mistake(
  /^(?!(?:params|meta|rule)$)[^=:]*$/i,
  (text) => `unexpected "${text}": a clone contains exactly one primitive or group`,
);

export const clone = map(
  sequence(
    newId('clone'),
    resourceName({ label: 'the primitive or group to clone', candidates: idsOf(['primitive', 'group']) }),
    optionalDescription,
    choice(secondMember, containerSets(optionsOf(resourceMeta))),
  ),
  ([id, member, description, sets]): ItemOf<'clone'> => ({
    kind: 'clone',
    id,
    value: compact<ItemOf<'clone'>['value']>({ kind: 'clone', id, description, ...sets, member }),
  }),
);

export const promotableClone = map(clone, (item): Item => ({
  ...item,
  value: { ...item.value, meta: withDefault(item.value.meta, 'promotable', 'true') },
}));

/** Accepts any names, and completes the usual ones. */
const bundleSettings = (...usual: readonly string[]): Syntax<Record<string, string>> =>
  map(repeated(pair(() => usual.map((name) => `${name}=`))), (pairs) =>
    Object.fromEntries(pairs.map(({ name = '', value = '' }) => [name, value])),
  );

const bundleClauses = clauses({
  runtimes: located(
    sequence(
      keywords('docker', 'podman', 'rkt'),
      bundleSettings('image', 'replicas', 'replicas-per-host', 'promoted-max', 'run-command', 'options'),
    ),
  ),
  networks: after(
    keyword('network'),
    bundleSettings('ip-range-start', 'control-port', 'host-interface', 'host-netmask', 'add-host'),
  ),
  ports: after(keyword('port-mapping'), bundleSettings('port', 'internal-port', 'range')),
  storageHeadings: keyword('storage'),
  storage: after(keyword('storage-mapping'), bundleSettings('source-dir', 'source-dir-root', 'target-dir', 'options')),
  members: after(
    keyword('primitive'),
    terminal({ label: 'the primitive to run in the bundle', candidates: idsOf(['primitive']) }, asId),
  ),
  meta: section('meta', pair(commonMeta)),
  parameters: section('params', pair()),
});

export const bundle = map(
  sequence(newId('bundle'), optionalDescription, bundleClauses),
  ([id, description, { runtimes, networks, ports, storage, members, meta, parameters }], input): Item => {
    const containerType = runtimes[0]?.value[0] ?? input.mismatch([{ label: 'docker or podman with image=NAME' }]);
    const other = runtimes.find(({ value: [type] }) => type !== containerType);
    if (other !== undefined) input.reject(`the bundle ${id} already uses ${containerType}`, other.position);
    const container = merged<Record<string, string>>(
      {},
      runtimes.map(({ value: [, settings] }) => settings),
    );
    if (!('image' in container)) input.reject(`the bundle ${id} requires image=NAME after ${containerType}`);
    const network = networks.length + ports.length === 0 ? undefined : merged<Record<string, string>>({}, networks);
    const value = compact<BundleItem>({
      kind: 'bundle',
      id,
      description,
      meta,
      parameters,
      containerType,
      container,
      network,
      ports,
      storage,
      primitive: members.at(-1),
    });
    return { kind: 'bundle', id, value };
  },
);
