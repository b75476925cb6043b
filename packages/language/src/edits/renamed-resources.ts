/**
 * Prevents a running resource from being renamed. The cluster would treat the new name as a new resource and start it
 * while the old one is still running. The check covers `rename` and everything equivalent: an edited ID, a loaded file,
 * a shadow copy, or one resource taking over another's address in the same change.
 */
import { allPrimitives, type Cib, policyInput } from '@systole/cib';
import type { Finding } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { readClusterState } from '@systole/pe';
import { identityOf } from '../model/identity.ts';

/** Returns the nodes on which a primitive, or the containers and primitive of a bundle, are running. */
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
  text: `${from} is running on ${places.join(', ')}; renaming it to ${to} would start a second copy`,
  advice: `Stop it first: systole --wait resource stop ${from}`,
});

/**
 * @throws SystoleError `refused` if `from` is running. Renaming a group or clone is safe, because its members keep
 * their names.
 */
export function refuseRename(cib: Cib, from: string, to: string, now: number): void {
  const places = placesOf(readClusterState(policyInput(cib, 'recorded'), { now, timeZone: 'UTC' }), from);
  const { text, advice } = secondCopy(from, to, places);
  if (places.length > 0) throw new SystoleError('refused', `${text}. ${advice}`);
}

/** Running resources that the change would start again under another name. */
export function secondNames(before: Cib, after: Cib, now: number): readonly Finding[] {
  const renamed = sameServices(before, after, now);
  return renamed.length > 0 ? renamed : unstoppedPredecessors(before, after, now);
}

/**
 * A resource that is renamed and changed in one step is related to its successor only by its agent. The policy engine stops it
 * first if it can. Otherwise it must start the successor anyway, because it cannot tell that from a failover of an unrelated resource.
 */
function unstoppedPredecessors(before: Cib, after: Cib, now: number): readonly Finding[] {
  const idsIn = ({ configuration }: Cib) => new Set(allPrimitives(configuration.resources).map(({ id }) => id));
  const [old, current] = [idsIn(before), idsIn(after)];
  const [removed, added] = [old.difference(current), current.difference(old)];
  if (removed.size === 0 || added.size === 0) return [];
  const state = readClusterState(policyInput(after, 'recorded'), { now, timeZone: 'UTC' });
  const successors = state.primitives.filter(
    (one) => added.has(one.configId) && one.isManaged && one.targetRole !== 'Stopped' && !one.isFenceDevice,
  );
  return state.primitives.flatMap(({ configId: id, agent, activeNodes, isManaged, isBlocked }): readonly Finding[] => {
    const isLeftRunning = activeNodes.length > 0 && (!isManaged || isBlocked);
    const successor = successors.find((one) => one.agent.type === agent.type)?.configId;
    if (!removed.has(id) || !isLeftRunning || successor === undefined) return [];
    return [
      {
        level: 'error',
        id,
        text: `${id} would keep running on ${activeNodes.map(({ name }) => name).join(', ')}, because it is ${isBlocked ? 'blocked' : 'unmanaged or in maintenance'}, so ${successor}, which has the same agent, could be a second copy`,
        advice: `Stop ${id} first. If the two are unrelated, delete ${id} and add ${successor} in separate changes`,
      },
    ];
  });
}

function sameServices(before: Cib, after: Cib, now: number): readonly Finding[] {
  const [old, current] = [identities(before, after), identities(after, before)];
  const gained = new Map([...current].filter(([id, its]) => old.get(id) !== its).map(([id, its]) => [its, id]));
  const renamed = [...old].flatMap(([id, identity]) => {
    const twin = identity === undefined || current.get(id) === identity ? undefined : gained.get(identity);
    return twin === undefined ? [] : [{ id, twin }];
  });
  if (renamed.length === 0) return [];
  const state = readClusterState(policyInput(before, 'recorded'), { now, timeZone: 'UTC' });
  return renamed.flatMap(({ id, twin }) => {
    const places = placesOf(state, id);
    return places.length === 0 ? [] : secondCopy(id, twin, places);
  });
}

/** Returns the identities of the primitives in `cib`, skipping resources that are unchanged in `other`. */
function identities(cib: Cib, other: Cib): ReadonlyMap<string, string | undefined> {
  const shared = new Set(other.configuration.resources);
  const resources = cib.configuration.resources.filter((resource) => !shared.has(resource));
  return new Map(allPrimitives(resources).map((one) => [one.id, identityOf(one)]));
}
