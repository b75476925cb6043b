/**
 * Everything that is inferred about services from IDs and from the shape of constraints. It applies only where nothing is stored:
 * to resources without the marks of a service, such as hand-written ones.
 */
import type { Constraint } from '../model/constraints.ts';

/** Whether `id` is `base` or one of `base2`, `base3`, …, which the service commands use if it is taken. */
const isNumbered = (id: string, base: string): boolean => id.startsWith(base) && /^\d*$/.test(id.slice(base.length));

export function inferredPurpose(constraint: Constraint): 'needs' | 'address' | 'volume-nodes' | undefined {
  const { id } = constraint;
  if (constraint.kind === 'colocation')
    return id === `${constraint.primary}-ip-with-${constraint.primary}` ? 'address' : undefined;
  if (constraint.kind === 'order')
    return constraint.symmetrical === false && id.startsWith(`${constraint.then}-after-`) ? 'needs' : undefined;
  return constraint.kind === 'location' && id === `${constraint.resource}-nodes` ? 'volume-nodes' : undefined;
}

/** Whether this group without marks holds the addresses of the service. */
export const isUnmarkedAddressGroup = (id: string, service: string): boolean => isNumbered(id, `${service}-ips`);

/** What is stored about an address or a volume, and about the only resource with which a colocation connects it. */
export interface SolePartner {
  readonly part: string;
  readonly isAddress: boolean;
  readonly partner: string;
  /** One of the two has a mark, and the marks do not connect them. */
  readonly hasMark: boolean;
  readonly partnerHasAddress: boolean;
}

/**
 * Whether the part belongs to its partner. Only the first address of a marked service can lack the marks.
 */
export const isInferredPart = ({ part, isAddress, partner, hasMark, partnerHasAddress }: SolePartner): boolean =>
  !hasMark ||
  (isAddress && !partnerHasAddress && (isNumbered(part, `${partner}-ip`) || isUnmarkedAddressGroup(part, partner)));
