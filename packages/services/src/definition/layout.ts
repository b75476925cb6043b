/** Finds the resources of a service that its options affect. A hand-written service may have others, and any shape. */
import {
  allPrimitives,
  type Configuration,
  healthChecks,
  operationAttributes,
  optionValue,
  type Primitive,
  type Resource,
  resourcesWithin,
  type ServiceParts,
  unconditionalValues,
} from '@systole/cib';
import { programOf } from '@systole/diagnostics/findings/programs';

export const parameterOf = (resource: Resource | undefined, name: string): string | undefined =>
  unconditionalValues(resource?.parameters ?? []).get(name);

export const metaOf = (resource: Resource | undefined, name: string): string | undefined =>
  unconditionalValues(resource?.meta ?? []).get(name);

export function timeoutOf({ operations }: Primitive, action: string): number | undefined {
  const timeout = operations.list.find(({ name }) => name === action)?.timeout;
  return timeout === undefined ? undefined : optionValue(operationAttributes.timeout, timeout);
}

export interface Layout {
  /** Its units, commands and Compose projects or, if it has none, its last server. */
  readonly own: readonly Primitive[];
  /** The one of them that has the health check, or else the last. */
  readonly main: Primitive | undefined;
  readonly addresses: readonly Primitive[];
  /** The clone and the group around the servers, from the inside out. */
  readonly containers: readonly Resource[];
  /** The resource that has the service's name. */
  readonly top: Resource | undefined;
  readonly check: string | undefined;
}

export function layoutOf(configuration: Configuration, service: ServiceParts): Layout {
  const primitives = new Map(allPrimitives(configuration.resources).map((one) => [one.id, one]));
  const servers = service.servers.flatMap((id) => primitives.get(id) ?? []);
  const programs = servers.filter((one) => programOf(one) !== undefined);
  const own = programs.length > 0 ? programs : servers.slice(-1);
  const checks = healthChecks(configuration, (sets) => unconditionalValues(sets).get('health-check'));
  const main = own.findLast(({ id }) => checks.has(id)) ?? own.at(-1);
  const top = configuration.resources.find(({ id }) => id === service.name);
  const containers = (top === undefined ? [] : resourcesWithin(top))
    .filter(({ kind }) => kind !== 'primitive')
    .toReversed();
  // A group's check belongs to its last member, which may be an address.
  const inherited = containers.map((one) => metaOf(one, 'health-check')).find(Boolean);
  const addresses = service.addresses.flatMap(({ id }) => primitives.get(id) ?? []);
  return { own, main, addresses, containers, top, check: checks.get(main?.id ?? '') ?? inherited };
}
