/** Refuses the restart of a resource that could not start again, because a service that it needs is down. */
import { SystoleError } from '@systole/kernel';
import { cannotStartAgain } from '@systole/language/edits/restart';
import { type ClusterState, isHotStandby, startBlockers, topOf } from '@systole/pe';

/**
 * Skips hot standbys, whose restart `restartResources` refuses even if it is forced.
 *
 * @returns The warnings for a forced restart.
 * @throws SystoleError `refused` otherwise.
 */
export function checkNeededServices(state: ClusterState, ids: readonly string[], isForced: boolean): readonly string[] {
  return ids.flatMap((id) => {
    const instances = state.instancesByConfigId.get(id) ?? [];
    if (instances.every((one) => one.activeNodes.length === 0 || isHotStandby(topOf(one, true)))) return [];
    // The restart may be the repair of the needed service.
    const needed = startBlockers(state, id).filter((name) => !ids.includes(name));
    if (needed.length === 0) return [];
    if (!isForced) throw new SystoleError('refused', `${cannotStartAgain(id, needed).message}, or use --force`);
    return `warning: ${id} cannot start again while ${needed.join(' or ')} is down`;
  });
}
