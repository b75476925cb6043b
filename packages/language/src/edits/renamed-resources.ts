/**
 * A resource that runs and gets another name is a new resource to the cluster: it would be started while the old one still runs.
 * That holds for a rename, and for whatever comes to the same: an edited id, a file, a shadow copy; or one resource that is given
 * the address of another, which gets a new one by the same change.
 */
import { allPrimitives, type Cib, type Primitive } from '@systole/cib';
import type { Finding } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { readClusterState } from '@systole/pe';

/** Where the primitives of a resource run: of a bundle, its containers as well. */
function placesOf({ instances }: ReturnType<typeof readClusterState>, id: string): readonly string[] {
  const isOf = (instance: (typeof instances)[number]): boolean => {
    for (let at: typeof instance | undefined = instance; at !== undefined; at = at.parent)
      if (at.configId === id && (at === instance || at.kind === 'bundle')) return true;
    return false;
  };
  return [
    ...new Set(
      instances
        .filter((instance) => instance.kind === 'primitive' && isOf(instance))
        .flatMap((instance) => instance.activeNodes.map(({ name }) => name)),
    ),
  ];
}

const secondCopy = (from: string, to: string, places: readonly string[]): Finding => ({
  level: 'error',
  id: from,
  text: `${from} runs on ${places.join(', ')}: as ${to} it would be started a second time while it does`,
  advice: `Stop it first: systole --wait resource stop ${from}`,
});

/** @throws SystoleError `refused` if `from` runs. Members of a group or clone keep their names when that gets another. */
export function refuseRename(cib: Cib, from: string, to: string): void {
  const places = placesOf(readClusterState(cib, Date.now()), from);
  const { text, advice } = secondCopy(from, to, places);
  if (places.length > 0) throw new SystoleError('refused', `${text}. ${advice}`);
}

/** Running resources that the change would start again under another name. */
export function secondNames(before: Cib, after: Cib, now: number): readonly Finding[] {
  const [old, current] = [identities(before, after), identities(after, before)];
  const gained = new Map([...current].filter(([id, its]) => old.get(id) !== its).map(([id, its]) => [its, id]));
  const renamed = [...old].flatMap(([id, identity]) => {
    const twin = identity === undefined || current.get(id) === identity ? undefined : gained.get(identity);
    return twin === undefined ? [] : [{ id, twin }];
  });
  if (renamed.length === 0) return [];
  const state = readClusterState(before, now);
  return renamed.flatMap(({ id, twin }) => {
    const places = placesOf(state, id);
    return places.length === 0 ? [] : secondCopy(id, twin, places);
  });
}

/** Of the primitives of `cib`, without those in resources that it shares with `other`. */
function identities(cib: Cib, other: Cib): ReadonlyMap<string, string | undefined> {
  const shared = new Set(other.configuration.resources);
  const resources = cib.configuration.resources.filter((resource) => !shared.has(resource));
  return new Map(allPrimitives(resources).map((one) => [one.id, identityOf(one)]));
}

/**
 * What makes two resources the same thing on a machine: the agent and its parameters. An OCF agent without any tells its
 * instances apart by their names.
 */
function identityOf({ agent, parameters }: Primitive): string | undefined {
  if (agent === undefined || agent.class === 'stonith') return undefined;
  const pairs = parameters.flatMap((set) => set.pairs.map(({ name = '', value = '' }) => `${name}=${value}`));
  if (pairs.length === 0 && agent.class === 'ocf') return undefined;
  return JSON.stringify([agent.class, agent.provider ?? '', agent.type, ...pairs.toSorted()]);
}
