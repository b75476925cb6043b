/** S120: a client of the floating address's previous holder is tickled by the next one, if those two had time to share its connection. */
import { firstMachines } from '../../plan/machine-numbers.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';

const SAMPLE_MS = 100;
/** A scan, the pause after a view change, and a margin. */
const SHARED_MS = 5000;
/** The pause before the first tickle, and the time to learn that no other member has the address. */
const TICKLED_MS = 8000;

interface Waiting {
  readonly owner: number;
  readonly since: number;
  /** The machines whose running daemon must have the connection. */
  readonly informed: Set<number>;
}

export function clientsAreTickled({ resources, nodes, idleClients }: ClusterSettings): readonly Law[] {
  const address = resources.find(({ follows }) => follows !== undefined)?.id;
  if (idleClients !== true || address === undefined) return [];
  const all = firstMachines(nodes);
  const waiting = new Map<string, Waiting>();
  const views = new Map<number, { readonly tag: string; readonly since: number }>();
  let sole: { readonly machine: number | undefined; readonly since: number } = { machine: undefined, since: 0 };
  let sampledAt = 0;

  const see: Law['see'] = (event, world) => {
    const { now } = world;
    if (event.type === 'connection') {
      if (event.what === 'tickled') waiting.delete(event.connection);
      else waiting.set(event.connection, { owner: event.machine, since: now, informed: new Set() });
    } else if (event.type === 'daemonEnded' || event.type === 'power') {
      views.delete(event.machine);
      for (const { informed } of waiting.values()) informed.delete(event.machine);
    } else if (event.type === 'seen' && event.seen.part === 'messaging' && event.seen.effect.type === 'view') {
      views.set(event.machine, { tag: JSON.stringify(event.seen.effect.view.tag), since: now });
    }
    if (now < sampledAt + SAMPLE_MS) return undefined;
    sampledAt = now;

    const holders = all.filter((machine) => world.running(machine).some(({ instance }) => instance === address));
    const holder = holders.length === 1 ? holders.find((machine) => !world.isPaused(machine)) : undefined;
    if (holder !== sole.machine) sole = { machine: holder, since: now };
    if (holder === undefined) return undefined;
    const view = views.get(holder);
    for (const [connection, { owner, since, informed }] of waiting) {
      if (owner !== holder && informed.has(holder) && now > sole.since + TICKLED_MS)
        return `${world.nameOf(holder)} has not tickled the connection ${connection} of ${world.nameOf(owner)}`;
      if (owner !== holder || view === undefined || now < Math.max(since, view.since, sole.since) + SHARED_MS) continue;
      for (const machine of all) if (views.get(machine)?.tag === view.tag) informed.add(machine);
    }
    return undefined;
  };
  return [{ id: 'S120', statement: "the clients of an address's previous holder are tickled", see }];
}
