/** Describes planned changes by the service and its program, instead of by generated IDs and promotion roles. */
import type { ServicePart } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
import { resourceIdOf } from '@systole/cib';
import type { Change } from '@systole/pe';

type Verbs = Partial<Readonly<Record<Change['change'], string>>>;

const verbs: Readonly<Record<ServicePart['kind'], Verbs>> = {
  program: {},
  address: { migrate: 'move' },
  data: { start: 'attach', stop: 'detach', promote: 'mount', demote: 'unmount', 're-promote': 'remount' },
};

const newRoles: Verbs = { promote: ' to primary', demote: ' to standby' };

/** `stop site's nginx on n1`, `promote database's PostgreSQL to primary on n2`, `mount wiki's data on n2`. */
export function partChangeText(planned: Change, { kind }: ServicePart, names: ResourceNames): string {
  const { change, rsc = '', from, to = from } = planned;
  const where = from === undefined || from === to ? `on ${to}` : `from ${from} to ${to}`;
  const newRole = kind === 'program' ? newRoles[change] : '';
  const role = newRole === undefined && planned.from_role === 'Promoted' ? ' (primary)' : '';
  return `${verbs[kind][change] ?? change} ${names.of(rsc)}${newRole ?? ''} ${where}${role}`;
}

/** The places in the policy engine's reasons that hold IDs. An ID such as `address` may be an ordinary word anywhere else. */
const idsInReason =
  /(?<=^it depends on |^it needs an instance of )[^\s,]+|^\S+(?= cannot be )|(?<=after moving ).+(?= away)/gu;

const dataStates: Readonly<Record<string, string>> = { promoted: 'mounted', demoted: 'unmounted' };

/** Rewrites the reason for a change of the resource `rsc`. */
export function namedReason(reason: string, rsc: string, names: ResourceNames): string {
  // Without its instance number, this would read as if the whole service had to stop.
  if (reason === 'no node is eligible to run it' && names.partOf(rsc) !== undefined && resourceIdOf(rsc) !== rsc)
    return 'it can no longer run there';
  const [other = ''] = reason.match(idsInReason) ?? [];
  const named = reason.replace(idsInReason, (ids) =>
    ids
      .split(', ')
      .map((id) => names.of(id))
      .join(', '),
  );
  return names.partOf(other)?.kind === 'data'
    ? named.replace(/(?:pro|de)moted/u, (state) => dataStates[state] ?? state)
    : named;
}
