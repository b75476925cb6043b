/** Stores what a service consists of. Marks are meta attributes and comments, which no agent receives and no digest covers. */
import {
  attractionsOf,
  type Configuration,
  type Constraint,
  roleInService,
  isEqual,
  resourcesWithin,
  serviceMarkOf,
  serviceMetaName,
  type ServiceParts,
  type ServiceRole,
  serviceRoleMetaName,
  type StoredPurpose,
  volumeNodesOf,
  withPurpose,
} from '@systole/cib';
import { invariant } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { serviceNamed } from '../parts.ts';
import { assign, edited } from './draft-edits.ts';

/** Without a role, it removes the mark. */
export function mark(draft: Draft, id: string, service: string, role: ServiceRole | undefined): void {
  assign(draft, id, 'meta', serviceMetaName, role && service);
  assign(draft, id, 'meta', serviceRoleMetaName, role);
}

/**
 * The members of the main resource and of the volume need no mark, because their container has one. An address has its own, which
 * it keeps when it joins or leaves a group.
 */
function rolesOf({ resources }: Configuration, service: ServiceParts): ReadonlyMap<string, ServiceRole> {
  return new Map(
    resources
      .filter(({ id }) => service.tops.includes(id))
      .flatMap((top) => {
        const role = roleInService(service, top.id);
        const holders =
          role === 'address'
            ? resourcesWithin(top).filter((one) => one.kind === 'primitive' || serviceMarkOf(one) !== undefined)
            : [top];
        return holders.map(({ id }) => [id, role] as const);
      }),
  );
}

function purposesOf(configuration: Configuration, { name, addressTops, needs, volume }: ServiceParts) {
  const purposes = new Map<Constraint, StoredPurpose>();
  for (const one of attractionsOf(configuration)) {
    if (one.primary === name && addressTops.includes(one.dependent ?? '')) purposes.set(one, 'address');
    if (one.dependent === name && volume !== undefined && one.primary === volume.clone) purposes.set(one, 'volume');
  }
  for (const one of configuration.constraints) {
    if (one.kind !== 'order' || one.then !== name) continue;
    if (needs.some(({ order, isSetting }) => isSetting && order === one.id)) purposes.set(one, 'needs');
    else if (volume !== undefined && one.first === volume.clone) purposes.set(one, 'volume');
  }
  const nodes = volume && volumeNodesOf(configuration, volume);
  return nodes === undefined ? purposes : purposes.set(nodes, 'volume-nodes');
}

/** Marks the resources and constraints that the service has now, and corrects any wrong marks among them. */
export function withMarks(configuration: Configuration, name: string): Configuration {
  const service = serviceNamed(configuration, name);
  const roles = rolesOf(configuration, service);
  const marked = edited(configuration, (draft) => {
    for (const id of service.ids) mark(draft, id, name, roles.get(id));
    for (const [constraint, purpose] of purposesOf(configuration, service))
      draft.update({ kind: 'constraint', id: constraint.id, value: withPurpose(constraint, purpose) });
  });
  invariant(
    isEqual(serviceNamed(marked, name).ids.toSorted(), service.ids.toSorted()),
    'marking a service does not change its resources',
  );
  return marked;
}
