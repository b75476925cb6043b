/** Describes planned changes by the service and its program, instead of by generated IDs and promotion roles. */
import type { ServicePart } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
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
