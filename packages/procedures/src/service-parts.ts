/** Finds the resources that an operator means by the name of a service: a resource, and the addresses that only follow it. */
import {
  allPrimitives,
  type Configuration,
  operationAttributes,
  optionValue,
  type Primitive,
  type Resource,
  resourcesWithin,
  unconditionalValues,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { noSuch } from '@systole/language/text/suggest';

export interface ServiceParts {
  readonly name: string;
  readonly isCloned: boolean;
  /** The top-level resources, starting with the one that has the name. */
  readonly tops: readonly string[];
  /** Those and everything in them. */
  readonly ids: readonly string[];
  /** The primitives that are not addresses. */
  readonly servers: readonly string[];
  /** For a clone: the resources that are colocated with it, whether or not they belong to it. */
  readonly followers: readonly string[];
  readonly addresses: readonly { readonly id: string; readonly ip: string }[];
}

const isAddress = (resource: Resource): boolean =>
  resource.kind === 'primitive' && ['vip', 'IPaddr', 'IPaddr2'].includes(resource.agent?.type ?? '');

export function servicesOfConfiguration({ resources, constraints }: Configuration): readonly ServiceParts[] {
  const clones = new Set(resources.filter(({ kind }) => kind === 'clone').map(({ id }) => id));
  const primariesOf = ({ id }: Resource): readonly string[] =>
    constraints.flatMap((one) =>
      one.kind === 'colocation' && one.dependent === id && Number(one.score) > 0 ? (one.primary ?? []) : [],
    );
  const leaderOf = (resource: Resource): string => {
    const primaries = primariesOf(resource);
    const [only = ''] = primaries;
    return isAddress(resource) && primaries.length === 1 && clones.has(only) ? only : resource.id;
  };
  const services = resources.filter(
    (one) => one.kind !== 'template' && (one.kind !== 'primitive' || one.agent?.class !== 'stonith'),
  );
  return [...Map.groupBy(services, leaderOf)].map(([name, found]) => {
    const tops = found.toSorted((a, b) => Number(b.id === name) - Number(a.id === name));
    const primitives = allPrimitives(tops);
    return {
      name,
      isCloned: clones.has(name),
      tops: tops.map(({ id }) => id),
      ids: tops.flatMap(resourcesWithin).map(({ id }) => id),
      servers: primitives.filter((one) => !isAddress(one)).map(({ id }) => id),
      followers: services
        .filter((one) => clones.has(name) && !clones.has(one.id) && primariesOf(one).includes(name))
        .map(({ id }) => id),
      addresses: primitives
        .filter(isAddress)
        .map(({ id, parameters }) => ({ id, ip: unconditionalValues(parameters).get('ip') ?? id })),
    };
  });
}

/** @throws SystoleError if there is no such service. */
export function serviceNamed(configuration: Configuration, name: string): ServiceParts {
  const all = servicesOfConfiguration(configuration);
  const found = all.find(({ ids }) => ids.includes(name));
  if (found === undefined)
    throw noSuch(
      'service',
      name,
      all.map((one) => one.name),
    );
  if (found.name !== name)
    throw new SystoleError('invalid', `${name} is part of the service ${found.name}; specify that name`);
  return found;
}

/** How long all of a service's resources may take to start, and to stop, on one node. */
export function operationTimeouts(
  configuration: Configuration,
  name: string,
): { readonly startMs: number; readonly stopMs: number } {
  const { ids } = serviceNamed(configuration, name);
  const fallback = unconditionalValues(configuration.operationDefaults).get('timeout');
  const timeoutOf = ({ operations }: Primitive, action: string): number =>
    optionValue(operationAttributes.timeout, operations.list.find((one) => one.name === action)?.timeout ?? fallback);
  const primitives = allPrimitives(configuration.resources).filter(({ id }) => ids.includes(id));
  const sum = (action: string): number => primitives.reduce((total, one) => total + timeoutOf(one, action), 0);
  return { startMs: sum('start'), stopMs: sum('stop') };
}
