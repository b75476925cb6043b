/** The configured definition of each resource, and the effect of operator commands on the resources in a CIB. */
import {
  type AgentName,
  allPrimitives,
  type AttributeSet,
  type Cib,
  type Configuration,
  namedResources,
  type Primitive,
  replicaNames,
  type Resource,
  resourceIdOf,
} from '@systole/cib';
import { addressOf, configurationFor, operationsOf, withPrimitives } from '../configuration/cluster-configuration.ts';
import type { ResourceCommand } from '../plan/operator-command.ts';
import type { ClusterSettings } from '../plan/settings.ts';
import { ocfDefinition, releaseVariable, unitDefinition } from '../world/services/definitions.ts';
import { type Definition, firstNameOf, renamed } from '../world/services/services.ts';

const agentNamed = (name: string): AgentName => {
  const [provider = '', type = ''] = name.split(':');
  return { class: 'ocf', provider, type };
};

/** The agent and parameters configured for an instance; undefined if it is not configured. */
export function definitionOf({ configuration }: Cib, instance: string): Definition | undefined {
  for (const one of configuration.resources) {
    if (one.kind === 'bundle' && replicaNames(one).some(({ container }) => container === instance))
      return { instance, agent: 'heartbeat:podman', parameters: { address: one.container['image'] ?? '' } };
  }
  const primitive = allPrimitives(configuration.resources).find(({ id }) => id === resourceIdOf(instance));
  if (primitive?.agent === undefined) return undefined;
  const pairs = primitive.parameters.flatMap((set) => set.pairs);
  const { class: kind, provider, type } = primitive.agent;
  if (kind === 'systemd') return unitDefinition(instance, type);
  return ocfDefinition(instance, `${provider}:${type}`, (name) => pairs.findLast((one) => one.name === name)?.value);
}

/** Applies a resource command to a configuration. A renamed resource can also be addressed by its original name. */
export function withCommand(before: Configuration, asked: ResourceCommand, settings: ClusterSettings): Configuration {
  const isKnown = namesOf(before.resources).has(asked.resource);
  const command = isKnown ? asked : { ...asked, resource: renamed(asked.resource) };
  const each = (change: (resource: Resource) => Resource): Configuration => ({
    ...before,
    resources: before.resources.map(change),
  });
  const eachPrimitive = (change: (primitive: Primitive) => Primitive): Configuration =>
    each((resource) => withPrimitives(resource, (one) => (one.id === command.resource ? change(one) : one)));
  switch (command.type) {
    case 'stop':
      return each((one) => (one.id === command.resource ? withPair(one, 'meta', 'target-role', 'Stopped') : one));
    case 'start':
      return each((one) => (one.id === command.resource ? withPair(one, 'meta', 'target-role', 'Started') : one));
    case 'parameter': {
      const { name = 'value', value } = command;
      return eachPrimitive((one) =>
        one.agent?.type === 'command'
          ? withPair(one, 'parameters', 'environment', `${releaseVariable}=${value}`)
          : withPair(one, 'parameters', name, name === 'address' ? addressOf(one.id, value) : String(value)),
      );
    }
    case 'agentType':
      return eachPrimitive((one) => ({ ...one, agent: agentNamed(command.agent) }));
    case 'managed':
      return eachPrimitive((one) => withPair(one, 'meta', 'is-managed', command.isOn ? undefined : 'false'));
    case 'removeGuest':
      return eachPrimitive((one) => withPair(one, 'meta', 'remote-node', undefined));
    case 'cloneKind': {
      const { kind } = command;
      const isUnique = kind === 'unique';
      const pairs = {
        'globally-unique': isUnique ? 'true' : undefined,
        'clone-max': isUnique ? String(settings.nodes + 1) : undefined,
        'clone-node-max': isUnique ? '2' : undefined,
        promotable: kind === 'promotable' ? 'true' : undefined,
      };
      return each((one) => {
        if (one.kind !== 'clone' || one.id !== command.resource || one.member.kind !== 'primitive') return one;
        const member = { ...one.member, operations: operationsOf(one.member.id, kind === 'promotable') };
        const changed = { ...one, member };
        return Object.entries(pairs).reduce((all, [name, value]) => withPair(all, 'meta', name, value), changed);
      });
    }
    case 'replicas':
      return each((one) =>
        one.kind === 'bundle' ? { ...one, container: { ...one.container, replicas: String(command.count) } } : one,
      );
    case 'delete':
      return without(before, [command.resource]);
    case 'create': {
      const fresh = configurationFor(settings, before);
      const place = fresh.resources.findIndex(({ id }) => id === asked.resource);
      const resource = fresh.resources[place];
      if (resource === undefined || namesOf(before.resources).has(command.resource)) return before;
      const resources = before.resources.toSpliced(place, 0, withAddress(resource, command.address));
      const known = new Set(before.constraints.map(({ id }) => id));
      const constraints = [...before.constraints, ...fresh.constraints.filter(({ id }) => !known.has(id))];
      return withoutDangling({ ...before, resources, constraints });
    }
    case 'import': {
      const fresh = configurationFor(settings, before);
      const resources = fresh.resources.map((one) => withAddress(one, command.address));
      return without({ ...fresh, resources }, [asked.resource]);
    }
    case 'rename':
      return withName(before, command.resource, command.resource === asked.resource ? renamed : firstNameOf);
  }
}

/** Gives every OCF primitive in the resource a new address. */
const withAddress = (resource: Resource, address: number | undefined): Resource =>
  address === undefined
    ? resource
    : withPrimitives(resource, (one) =>
        one.agent?.class === 'ocf' ? withPair(one, 'parameters', 'address', addressOf(one.id, address)) : one,
      );

const namesOf = (resources: readonly Resource[]): ReadonlySet<string> =>
  new Set([...resources, ...allPrimitives(resources)].map(({ id }) => id));

/** Renames a resource and all references to it. */
function withName(before: Configuration, id: string, change: (id: string) => string): Configuration {
  const { resources, constraints } = before;
  const text = JSON.stringify({ resources, constraints }).replaceAll(JSON.stringify(id), JSON.stringify(change(id)));
  return { ...before, ...(JSON.parse(text) as Pick<Configuration, 'resources' | 'constraints'>) };
}

/** Removes resources or group members. A group that becomes empty is removed too. */
function without(before: Configuration, ids: readonly string[]): Configuration {
  const resources = before.resources.flatMap((resource): readonly Resource[] => {
    if (ids.includes(resource.id)) return [];
    if (resource.kind !== 'group') return [resource];
    const members = resource.members.filter(({ id }) => !ids.includes(id));
    return members.length === 0 ? [] : [{ ...resource, members }];
  });
  return withoutDangling({ ...before, resources });
}

/** Removes constraints that refer to resources which no longer exist. */
function withoutDangling(configuration: Configuration): Configuration {
  const known = new Set(configuration.resources.map(({ id }) => id));
  const constraints = configuration.constraints.filter((one) => namedResources(one).every((id) => known.has(id)));
  return { ...configuration, constraints };
}

/** Sets a parameter or meta attribute, or removes it if `value` is undefined. */
const withPair = <R extends Resource>(
  resource: R,
  where: 'meta' | 'parameters',
  name: string,
  value: string | undefined,
): R => ({ ...resource, [where]: withValue(resource[where], `${resource.id}-${where}`, name, value) });

/**
 * Sets a value in the first set, or removes it if `value` is undefined. If there is no set, one is created with the id
 * `idOfNew`.
 */
export function withValue(
  sets: readonly AttributeSet[],
  idOfNew: string,
  name: string,
  value: string | undefined,
): readonly AttributeSet[] {
  const [first, ...rest] = sets;
  const id = first?.id ?? idOfNew;
  const others = (first?.pairs ?? []).filter((pair) => pair.name !== name);
  const pairs = value === undefined ? others : [...others, { id: `${id}-${name}`, name, value }];
  return pairs.length === 0 ? rest : [{ ...first, id, pairs }, ...rest];
}
