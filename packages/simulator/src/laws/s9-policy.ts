/**
 * S9: a partition that has lost quorum does what no-quorum-policy says, in time; where a watchdog is the only fencing, its
 * machine goes down if it does not.
 *
 * Times count while nothing else speaks against it: a pause or a broken agent may make any stop late, and a
 * stop that failed leaves its service to the fencing that only the others can do.
 */
import { readClusterOptions } from '@systole/cib';
import { WATCHDOG_MS } from '../world/machines/machine-control.ts';
import type { WorldEvent } from '../reporting/world-event.ts';
import { type ClusterSettings, hasWatchdogs, primitivesOf } from '../plan/settings.ts';
import type { Fault } from '../plan/fault.ts';
import type { Law, TrueWorld } from './law.ts';
import { LastReports } from './last-reports.ts';
import { BlockedStops } from './s9-blocked-stops.ts';

/** A new view, its CIB and a plan; a start that is under way; what each stop waits for. */
const ORDERLY_MS = 10_000;
const ORDERLY_EACH_MS = 1000;
/** An uncertain node feeds its watchdog for a second; the watchdog is looked at each half second. */
const WATCHDOG_SLACK_MS = 2000;
/** A machine that resets itself is down in the same instant. */
const RESET_MS = 50;

/** Services on a machine, with their states. */
type Running = ReadonlyMap<string, { readonly instance: string; readonly state: string }>;

export function obeysPolicy(settings: ClusterSettings): Law {
  const lastReports = new LastReports();
  const running = new Map<number, Running>();
  /** Since when each daemon is without quorum, in one view and undisturbed. */
  const lostSince = new Map<number, number>();
  const heldQuorum = new Set<number>();
  /** Daemons that have had a CIB that members agreed on. A node that has lost its own knows no policy before. */
  const haveCib = new Set<number>();
  /** Since when each daemon does not hold quorum, whatever else there may be. */
  const notHeldSince = new Map<number, number>();
  /** Who was told to leave stops its services by itself. */
  const leaving = new Set<number>();
  const blocked = new BlockedStops(settings);
  const single = new Set(primitivesOf(settings.resources.filter(({ kind }) => kind !== 'promotable')));
  const orderlyMs = ORDERLY_MS + ORDERLY_EACH_MS * primitivesOf(settings.resources).length;
  /** By daemon: whether its CIB is older than the operator's first change, which sets the policy. */
  const lacksPolicy = new Map<number, boolean>();
  let disturbedUntil = 0;
  let nextLook = Infinity;
  const hasWatchdog = hasWatchdogs(settings);

  const wrong = (machine: number, daemon: number, forMs: number): string | undefined => {
    if (settings.noQuorumPolicy === 'suicide' && settings.fencing && lacksPolicy.get(daemon) !== true)
      return heldQuorum.has(daemon) && haveCib.has(daemon) && forMs > RESET_MS ? 'it has not reset itself' : undefined;
    if (forMs <= orderlyMs || ['freeze', 'ignore'].includes(settings.noQuorumPolicy)) return undefined;
    const names = [...(running.get(machine)?.values() ?? [])]
      .filter(({ instance }) => !blocked.isBlocked(machine, instance))
      .filter(
        ({ instance, state }) =>
          settings.noQuorumPolicy !== 'demote' || single.has(instance) || /promot|demot/.test(state),
      )
      .map(({ instance, state }) => `${instance} (${state})`);
    return names.length === 0 ? undefined : `still there: ${names.join(', ')}`;
  };

  const noteQuorum = (daemon: number, isHeld: boolean, now: number): void => {
    if (isHeld) {
      heldQuorum.add(daemon);
      notHeldSince.delete(daemon);
    } else if (!notHeldSince.has(daemon)) notHeldSince.set(daemon, now);
  };

  const look = (world: TrueWorld): string | undefined => {
    nextLook = Infinity;
    for (const { machine, daemon } of lastReports.all) {
      const notHeld = notHeldSince.get(daemon);
      // No node need count on a machine whose services are left alone; whether one does is for S8 to say.
      const isGuarded = hasWatchdog && !blocked.hasMaintenance(machine);
      if (isGuarded && notHeld !== undefined && (running.get(machine)?.size ?? 0) > 0) {
        const forMs = world.now - Math.max(notHeld, blocked.maintenanceEndedAt(machine));
        if (forMs > WATCHDOG_MS + WATCHDOG_SLACK_MS)
          return `${world.nameOf(machine)} has not held quorum for ${forMs / 1000} s, and its watchdog has not reset it`;
        nextLook = Math.min(nextLook, world.now + 250);
      }
      const since = leaving.has(daemon) ? undefined : lostSince.get(daemon);
      if (since === undefined) continue;
      // The policy applies once the grace period of the lost nodes has ended.
      const begin = Math.max(
        since + (settings.fencing ? (settings.graceMs ?? 0) : 0),
        disturbedUntil,
        blocked.maintenanceEndedAt(machine),
      );
      const text = wrong(machine, daemon, world.now - begin);
      if (text !== undefined)
        return `${world.nameOf(machine)} has been without quorum for ${(world.now - begin) / 1000} s under ${settings.noQuorumPolicy}: ${text}`;
      nextLook = Math.min(nextLook, world.now + 250);
    }
    return undefined;
  };

  return {
    id: 'S9',
    statement: 'a partition without quorum is in the state that no-quorum-policy demands, or its machines are down',
    see: (event, world) => {
      const lastReport = lastReports.see(event, world.now);
      blocked.see(event, world.now);
      switch (event.type) {
        case 'service':
          note(running, event);
          break;
        case 'daemonStarted':
          notHeldSince.set(event.daemon, world.now);
          break;
        case 'daemonEnded':
          lostSince.delete(event.daemon);
          notHeldSince.delete(event.daemon);
          break;
        case 'fault':
          disturbedUntil = Math.max(disturbedUntil, disturbedBy(event.fault, world.now));
          break;
        case 'seen': {
          const { seen, daemon } = event;
          if (seen.part === 'crm' && seen.effect.type === 'report' && seen.effect.event === 'node.leaving')
            leaving.add(daemon);
          if (seen.part === 'crm' && seen.effect.type === 'integrated') haveCib.add(daemon);
          if (seen.part === 'crm' && seen.effect.type === 'cibChanged')
            lacksPolicy.set(
              daemon,
              readClusterOptions(seen.effect.after.configuration).written('no-quorum-policy') === undefined,
            );
          if (seen.part !== 'messaging') break;
          if (seen.effect.type === 'quorum') noteQuorum(daemon, lastReport?.quorum === 'held', world.now);
          const isNews =
            seen.effect.type === 'quorum' || seen.effect.type === 'view' || seen.effect.type === 'viewActive';
          if (!isNews) break;
          if (lastReport?.quorum !== 'lost' || !lastReport.isActive) lostSince.delete(daemon);
          else if (!lostSince.has(daemon)) lostSince.set(daemon, world.now);
          nextLook = Math.min(nextLook, world.now + 1);
          break;
        }
        default:
          break;
      }
      return world.now >= nextLook ? look(world) : undefined;
    },
  };
}

function note(running: Map<number, Running>, event: Extract<WorldEvent, { type: 'service' }>): void {
  const { machine, identity, instance, after } = event;
  const here = new Map(running.get(machine));
  running.set(machine, here);
  if (after === 'stopped') here.delete(identity);
  else here.set(identity, { instance, state: after });
}

/** Until when a fault may make what a node does late, or keep it from doing it. */
function disturbedBy(fault: Fault, now: number): number {
  switch (fault.kind) {
    case 'pause':
    case 'agent':
    case 'starved':
      return now + fault.forMs;
    case 'stun':
      return now + fault.leadMs + fault.forMs;
    default:
      return 0;
  }
}
