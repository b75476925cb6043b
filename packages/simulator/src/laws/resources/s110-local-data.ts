/** S110: a service with local data starts only on the machine that has that data. */
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';

export function staysWithItsData({ resources }: ClusterSettings): readonly Law[] {
  const homes = new Map(
    resources.flatMap(({ id, service }) =>
      service?.dataNode === undefined ? [] : [[serverOf(resources, id), service.dataNode] as const],
    ),
  );
  if (homes.size === 0) return [];
  const see: Law['see'] = (event, world) => {
    if (event.type !== 'service' || event.after !== 'starting') return undefined;
    const home = homes.get(event.resource) ?? event.machine;
    if (home === event.machine) return undefined;
    return `${event.resource} starts on ${world.nameOf(event.machine)}, but its data is on ${world.nameOf(home)}`;
  };
  return [{ id: 'S110', statement: 'a service with local data starts only on the machine that has that data', see }];
}
