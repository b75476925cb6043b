/** S1: an exclusive resource never has two active copies, and a promotable clone never has two promoted instances. */
import { firstMachines } from '../../plan/machine-numbers.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { type ClusterSettings, containersOf, unclonedPrimitivesOf } from '../../plan/settings.ts';
import { firstNameOf, type Service, type ServiceEvent } from '../../world/services/services.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

/** Where each exclusive resource is running. One machine can run several copies with different identities. */
type Places = Map<string, Map<string, Place>>;

interface Place {
  readonly node: string;
  readonly identity: string;
}

const named = (places: readonly Place[]): string => {
  const nodes = new Set(places.map(({ node }) => node));
  return places.map(({ node, identity }) => (nodes.size > 1 ? node : `${node} (${identity})`)).join(' and ');
};

/** Finds the same service running under another name, recognized by its identical agent and parameters. */
function twinOf({ machine, instance }: ServiceEvent, world: TrueWorld): string | undefined {
  const started = world.running(machine).find((service) => service.instance === instance);
  if (started === undefined) return undefined;
  const text = ({ agent, parameters }: Service): string => JSON.stringify([agent, parameters]);
  const members = firstMachines(world.settings.nodes);
  for (const other of [...members, ...world.remoteMachines]) {
    const twin = world.running(other).find((each) => each.instance !== instance && text(each) === text(started));
    if (twin !== undefined) return `${twin.instance} on ${world.nameOf(other)}`;
  }
  return undefined;
}

export function exclusive(settings: ClusterSettings): Law {
  const single = new Set(unclonedPrimitivesOf(settings.resources));
  const containers = new Set(settings.resources.flatMap(containersOf));
  const running: Places = new Map();
  const promoted: Places = new Map();
  const enter = (places: Places, resource: string, place: Place, isIn: boolean): readonly Place[] => {
    const all = places.get(resource) ?? new Map<string, Place>();
    places.set(resource, all);
    const key = `${place.node} ${place.identity}`;
    if (isIn) all.set(key, place);
    else all.delete(key);
    return [...all.values()];
  };
  return {
    id: 'S1',
    statement: 'a resource that is not a clone never runs twice, and two instances are never promoted at the same time',
    see: (event: WorldEvent, world) => {
      if (event.type !== 'service') return undefined;
      const { resource, machine, identity, after } = event;
      const twin = after === 'starting' && single.has(firstNameOf(resource)) ? twinOf(event, world) : undefined;
      if (twin !== undefined) return `${resource} is started on ${world.nameOf(machine)} while it runs as ${twin}`;
      const place = { node: world.nameOf(machine), identity };
      const isPromoted = after === 'promoting' || after === 'promoted' || after === 'demoting';
      const places = enter(running, resource, place, after !== 'stopped');
      if (
        (single.has(resource) || containers.has(resource)) &&
        places.length > 1 &&
        after !== 'stopping' &&
        after !== 'stopped'
      )
        return `${resource} runs on ${named(places)} at once`;
      const promotedPlaces = enter(promoted, resource, place, isPromoted);
      if (promotedPlaces.length > 1 && isPromoted && after !== 'demoting')
        return `${resource} is promoted on ${named(promotedPlaces)} at once`;
      return undefined;
    },
  };
}
