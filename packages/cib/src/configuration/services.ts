/** What an operator means by a service: a resource, the addresses that only follow it, and its replicated volume. */
import type { Configuration } from '../model/configuration.ts';
import { type Resource, resourcesWithin } from '../model/resources.ts';
import { unconditionalValues } from '../options/read.ts';
import { allPrimitives } from './primitives.ts';
import { isVolumePrimitive, type Volume, volumeOf } from './volumes.ts';

export interface ServiceParts {
  readonly name: string;
  readonly isCloned: boolean;
  /** The top-level resources, starting with the one that has the name. */
  readonly tops: readonly string[];
  /** Those and everything in them. */
  readonly ids: readonly string[];
  /** The primitives that are neither addresses nor the volume. */
  readonly servers: readonly string[];
  /** For a clone: the resources that are colocated with it, whether or not they belong to it. */
  readonly followers: readonly string[];
  readonly addresses: readonly { readonly id: string; readonly ip: string }[];
  /** The other services that start before it, each with the order constraint that says so. */
  readonly needs: readonly { readonly service: string; readonly order: string }[];
  /** Its clone is one of `tops`. */
  readonly volume?: Volume;
}

/** The types of the OCF agents that manage a floating IP address. */
export const addressAgentTypes: ReadonlySet<string> = new Set(['vip', 'IPaddr', 'IPaddr2', 'IPv6addr']);

const isAddress = (resource: Resource): boolean =>
  resource.kind === 'primitive' && addressAgentTypes.has(resource.agent?.type ?? '');

/** An address, or a group that keeps several addresses on one node. */
const hasOnlyAddresses = (resource: Resource): boolean =>
  resource.kind === 'group' ? resource.members.length > 0 && resource.members.every(isAddress) : isAddress(resource);

export function servicesOfConfiguration({ resources, constraints }: Configuration): readonly ServiceParts[] {
  const clones = new Set(resources.filter(({ kind }) => kind === 'clone').map(({ id }) => id));
  const volumes = new Set(resources.flatMap((one) => volumeOf(one)?.clone ?? []));
  const colocations = Map.groupBy(
    constraints.flatMap((one) => (one.kind === 'colocation' && Number(one.score) > 0 ? one : [])),
    ({ dependent }) => dependent,
  );
  const primariesOf = ({ id }: Resource): readonly string[] =>
    (colocations.get(id) ?? []).flatMap(({ primary }) => primary ?? []);
  // A volume has its service's name. If that was renamed, only a sole user can be the owner.
  const ownerOf = ({ name, clone }: Volume): string | undefined => {
    const users = resources.filter((one) => primariesOf(one).includes(clone)).map(({ id }) => id);
    return users.find((id) => id === name || users.length === 1);
  };
  const leaderOf = (resource: Resource): string => {
    const volume = volumeOf(resource);
    if (volume !== undefined) return ownerOf(volume) ?? resource.id;
    const primaries = primariesOf(resource);
    const [only = ''] = primaries;
    const followsClone = primaries.length === 1 && clones.has(only) && !volumes.has(only);
    return hasOnlyAddresses(resource) && followsClone ? only : resource.id;
  };
  const services = resources.filter(
    (one) => one.kind !== 'template' && (one.kind !== 'primitive' || one.agent?.class !== 'stonith'),
  );
  const byName = [...Map.groupBy(services, leaderOf)];
  const followersOf = Map.groupBy(
    services
      .filter(({ id }) => !clones.has(id))
      .flatMap((one) => [...clones.intersection(new Set(primariesOf(one)))].map((clone) => ({ id: one.id, clone }))),
    ({ clone }) => clone,
  );
  const owners = new Map(
    byName.flatMap(([name, tops]) => tops.flatMap(resourcesWithin).map(({ id }) => [id, name] as const)),
  );
  const needsOf = Map.groupBy(
    constraints.flatMap((one) => {
      if (one.kind !== 'order' || one.orderKind === 'Serialize') return [];
      const { id: order, first = '', then = '', firstAction = 'start', thenAction = firstAction } = one;
      const [service, dependent] = [owners.get(first), owners.get(then)];
      const isStart = thenAction === 'start' && (firstAction === 'start' || firstAction === 'promote');
      return isStart && service !== undefined && service !== dependent ? { dependent, service, order } : [];
    }),
    ({ dependent }) => dependent,
  );
  return byName.map(([name, found]) => {
    const tops = found.toSorted((a, b) => Number(b.id === name) - Number(a.id === name));
    const primitives = allPrimitives(tops);
    const [volume] = tops.flatMap((one) => volumeOf(one) ?? []);
    return {
      name,
      isCloned: clones.has(name),
      tops: tops.map(({ id }) => id),
      ids: tops.flatMap(resourcesWithin).map(({ id }) => id),
      servers: primitives.filter((one) => !isAddress(one) && !isVolumePrimitive(one)).map(({ id }) => id),
      followers: (followersOf.get(name) ?? []).map(({ id }) => id),
      addresses: primitives.filter(isAddress).map(({ id, parameters }) => {
        const values = unconditionalValues(parameters);
        return { id, ip: values.get('ip') ?? values.get('ipv6addr') ?? id };
      }),
      needs: (needsOf.get(name) ?? []).map(({ service, order }) => ({ service, order })),
      ...(volume !== undefined && { volume }),
    };
  });
}
