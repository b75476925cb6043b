/** Decides to which service each top-level resource belongs. */
import { invariant } from '@systole/kernel';
import { traitsOf } from '@systole/ra/traits';
import type { Configuration } from '../model/configuration.ts';
import type { Colocation } from '../model/constraints.ts';
import { type Resource, resourcesWithin } from '../model/resources.ts';
import { constraintPurpose } from './constraint-purpose.ts';
import { isInferredPart } from './service-inference.ts';
import { serviceMarkOf, type ServiceRole } from './service-marks.ts';
import { volumeOf } from './volumes.ts';

export const isAddress = (resource: Resource): boolean =>
  resource.kind === 'primitive' && traitsOf(resource.agent).isAddress === true;

/** An address, or a group that keeps several addresses on one node. */
const hasOnlyAddresses = (resource: Resource): boolean =>
  resource.kind === 'group' ? resource.members.length > 0 && resource.members.every(isAddress) : isAddress(resource);

export function isMarkedAsMain(resource: Resource): boolean {
  const mark = serviceMarkOf(resource);
  return mark?.role === 'main' && mark.service === resource.id;
}

/** The colocations that keep two resources together. */
export const attractionsOf = ({ constraints }: Configuration): readonly Colocation[] =>
  constraints.flatMap((one) => (one.kind === 'colocation' && Number(one.score) > 0 ? one : []));

/** An address or a volume, which may belong to another resource. */
interface Part {
  readonly resource: Resource;
  readonly role: Exclude<ServiceRole, 'main'>;
  /** The resources with which an address is colocated, or that are colocated with a volume. */
  readonly partners: readonly string[];
  /** The services that its marks name. */
  readonly claims: ReadonlySet<string>;
  /** For each partner, how many stored facts name it as the owner. */
  readonly evidence: readonly number[];
}

/** The stored facts are the mark, the purpose of the colocation, and a volume's parameter `name`. Any of them may have been copied. */
function partOf(resource: Resource, role: Part['role'], ties: readonly Colocation[]): Part {
  const byPartner = Map.groupBy(ties, ({ dependent, primary }) => (role === 'address' ? primary : dependent) ?? '');
  const claims = new Set(resourcesWithin(resource).flatMap((one) => serviceMarkOf(one)?.service ?? []));
  const name = volumeOf(resource)?.name;
  const evidence = [...byPartner].map(
    ([partner, own]) =>
      Number(claims.has(partner)) +
      Number(own.some((one) => constraintPurpose(one) === role)) +
      Number(name === partner),
  );
  return { resource, role, partners: [...byPartner.keys()], claims, evidence };
}

/**
 * Only a partner can be the owner, so a wrong mark cannot give a part to an unrelated service. If the facts contradict each other
 * evenly, the part has no owner, and no `service remove` deletes it along with something else.
 */
function storedOwner({ partners, claims, evidence }: Part): string | undefined {
  const best = Math.max(1, ...evidence);
  const [owner, rival] = partners.filter((_, index) => evidence[index] === best);
  return rival === undefined && claims.size <= 1 ? owner : undefined;
}

/** The top-level resources of each service, by its main resource. Templates and fence devices belong to none. */
export function serviceMembers(configuration: Configuration): ReadonlyMap<Resource, readonly Resource[]> {
  const tops = configuration.resources.filter(
    (one) => one.kind !== 'template' && (one.kind !== 'primitive' || one.agent?.class !== 'stonith'),
  );
  const volumes = new Set(tops.filter((one) => volumeOf(one) !== undefined));
  const candidates = new Map(tops.filter((one) => !volumes.has(one)).map((one) => [one.id, one]));
  const attractions = attractionsOf(configuration);
  const byDependent = Map.groupBy(attractions, ({ dependent }) => dependent);
  const byPrimary = Map.groupBy(attractions, ({ primary }) => primary);
  const parts = [
    ...tops
      .filter((one) => hasOnlyAddresses(one) && !isMarkedAsMain(one))
      .map((one) => partOf(one, 'address', byDependent.get(one.id) ?? [])),
    ...[...volumes].map((one) => partOf(one, 'volume', byPrimary.get(one.id) ?? [])),
  ];
  const withAddress = new Set(parts.filter(({ role }) => role === 'address').map(storedOwner));
  const inferredOwner = ({ resource, role, partners: [partner = '', second], claims }: Part): string | undefined => {
    const main = candidates.get(partner);
    if (main === undefined || second !== undefined || claims.size > 1) return undefined;
    const hasMark = claims.size > 0 || isMarkedAsMain(main);
    const facts = { isAddress: role === 'address', hasMark, partnerHasAddress: withAddress.has(partner) };
    return isInferredPart({ part: resource.id, partner, ...facts }) ? partner : undefined;
  };
  const owners = new Map<Resource, Resource>();
  for (const part of parts) {
    const owner = candidates.get(storedOwner(part) ?? inferredOwner(part) ?? '');
    if (owner !== undefined && (part.role === 'address' ? owner.kind === 'clone' : !owners.has(owner)))
      owners.set(part.resource, owner);
  }
  const members = Map.groupBy(tops, (one) => owners.get(one) ?? one);
  for (const [main, own] of members) invariant(own.includes(main), 'every resource belongs to exactly one service');
  return members;
}
