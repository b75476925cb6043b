/**
 * S9: a partition without quorum applies `no-quorum-policy` in time. If a watchdog is the only fencing, a machine that
 * fails to do so is reset.
 *
 * Deadlines are suspended while a fault can explain a delay: a pause or a broken agent can delay any stop, and after a
 * failed stop only fencing by the other partition can stop the service.
 */
import { readClusterOptions, rejoinMaxMs } from '@systole/cib';
import { WATCHDOG_MS } from '../../world/machines/machine-control.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { type ClusterSettings, hasWatchdogs, primitivesOf } from '../../plan/settings.ts';
import type { Fault } from '../../plan/fault.ts';
import type { Law, TrueWorld } from '../shared/law.ts';
import { LastReports } from '../shared/last-reports.ts';
import { BlockedStops } from './s9-blocked-stops.ts';

/**
 * Time allowed for a new view, its CIB, a transition and a start in progress, plus a time per resource for ordered
 * stops.
 */
const ORDERLY_MS = 10_000;
const ORDERLY_EACH_MS = 1000;
/**
 * A node with uncertain quorum feeds its watchdog for one more second, and the watchdog is checked every half second.
 */
const WATCHDOG_SLACK_MS = 2000;
/** A machine that resets itself goes down immediately. */
const RESET_MS = 50;

/** Services on a machine, with their states. */
type Running = ReadonlyMap<string, { readonly instance: string; readonly state: string }>;

export function followsNoQuorumPolicy(settings: ClusterSettings): Law {
  const lastReports = new LastReports();
  const running = new Map<number, Running>();
  /** Since when each daemon has been continuously without quorum in an active view. */
  const lostSince = new Map<number, number>();
  const heldQuorum = new Set<number>();
  /** Daemons that have had an agreed CIB. Until then, a node that has lost its own copy does not know the policy. */
  const haveCib = new Set<number>();
  /** Since when each daemon has not held quorum, for any reason. */
  const notHeldSince = new Map<number, number>();
  /** Daemons that are shutting down, and so stop their services regardless of the policy. */
  const leaving = new Set<number>();
  const blocked = new BlockedStops(settings);
  const single = new Set(primitivesOf(settings.resources.filter(({ kind }) => kind !== 'promotable')));
  const orderlyMs = ORDERLY_MS + ORDERLY_EACH_MS * primitivesOf(settings.resources).length;
  /** For each daemon, whether its CIB predates the operator's first change, which sets the policy. */
  const isPolicyMissing = new Map<number, boolean>();
  /** For each daemon, the nodes that it hears, and the times at which it began to hear one. */
  const contacts = new Map<number, { readonly nodes: readonly number[]; readonly times: readonly number[] }>();
  let disturbedUntil = 0;
  let nextCheckAt = Infinity;
  const hasWatchdog = hasWatchdogs(settings);

  const wrong = (machine: number, daemon: number, forMs: number): string | undefined => {
    if (
      settings.noQuorumPolicy === 'suicide' &&
      !leaving.has(daemon) &&
      settings.fencing &&
      isPolicyMissing.get(daemon) !== true
    )
      return heldQuorum.has(daemon) && haveCib.has(daemon) && forMs > RESET_MS ? 'it has not reset itself' : undefined;
    if (forMs <= orderlyMs || ['freeze', 'ignore'].includes(settings.noQuorumPolicy)) return undefined;
    const names = [...(running.get(machine)?.values() ?? [])]
      .filter(({ instance }) => !blocked.isBlocked(machine, instance))
      .filter(
        ({ instance, state }) =>
          settings.noQuorumPolicy !== 'demote' || single.has(instance) || /promot|demot/.test(state),
      )
      .map(({ instance, state }) => `${instance} (${state})`);
    return names.length === 0 ? undefined : `still running: ${names.join(', ')}`;
  };

  const noteQuorum = (daemon: number, isHeld: boolean, now: number): void => {
    if (isHeld) {
      heldQuorum.add(daemon);
      notHeldSince.delete(daemon);
    } else if (!notHeldSince.has(daemon)) notHeldSince.set(daemon, now);
  };

  const check = (world: TrueWorld): string | undefined => {
    nextCheckAt = Infinity;
    for (const { machine, daemon } of lastReports.all) {
      const notHeld = notHeldSince.get(daemon);
      // No node may rely on the watchdog of a machine in maintenance. S8 checks that none does.
      const isGuarded = hasWatchdog && !blocked.hasMaintenance(machine);
      if (isGuarded && notHeld !== undefined && (running.get(machine)?.size ?? 0) > 0) {
        const forMs = world.now - Math.max(notHeld, blocked.maintenanceEndedAt(machine));
        if (forMs > WATCHDOG_MS + WATCHDOG_SLACK_MS)
          return `${world.nameOf(machine)} has not held quorum for ${forMs / 1000} s, and its watchdog has not reset it`;
        nextCheckAt = Math.min(nextCheckAt, world.now + 250);
      }
      const since = lostSince.get(daemon);
      if (since === undefined) continue;
      // The policy applies once the grace period of the lost nodes has ended, and those heard again in it have had time to rejoin.
      const graceEnd = since + (settings.fencing ? (settings.graceMs ?? 0) : 0);
      const returns = (contacts.get(daemon)?.times ?? []).filter((at) => at > since && at <= graceEnd);
      const begin = Math.max(
        graceEnd,
        ...returns.map((at) => at + rejoinMaxMs),
        disturbedUntil,
        blocked.maintenanceEndedAt(machine),
      );
      const text = wrong(machine, daemon, world.now - begin);
      if (text !== undefined)
        return `${world.nameOf(machine)} has been without quorum for ${(world.now - begin) / 1000} s under ${settings.noQuorumPolicy}: ${text}`;
      nextCheckAt = Math.min(nextCheckAt, world.now + 250);
    }
    return undefined;
  };

  return {
    id: 'S9',
    statement: 'a partition without quorum is in the state that no-quorum-policy requires, or its machines are down',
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
            isPolicyMissing.set(
              daemon,
              readClusterOptions(seen.effect.after.configuration).written('no-quorum-policy') === undefined,
            );
          if (seen.part !== 'messaging') break;
          if (seen.effect.type === 'heard') {
            const { nodes: before = [], times = [] } = contacts.get(daemon) ?? {};
            const { nodes } = seen.effect;
            const isNew = nodes.some((node) => !before.includes(node));
            contacts.set(daemon, { nodes, times: isNew ? [...times, world.now] : times });
          }
          if (seen.effect.type === 'quorum') noteQuorum(daemon, lastReport?.quorum === 'held', world.now);
          const isChange =
            seen.effect.type === 'quorum' || seen.effect.type === 'view' || seen.effect.type === 'viewActive';
          if (!isChange) break;
          if (lastReport?.quorum !== 'lost' || !lastReport.isActive) lostSince.delete(daemon);
          else if (!lostSince.has(daemon)) lostSince.set(daemon, world.now);
          nextCheckAt = Math.min(nextCheckAt, world.now + 1);
          break;
        }
        default:
          break;
      }
      return world.now >= nextCheckAt ? check(world) : undefined;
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

/** The time until which a fault can delay or prevent a node's actions. */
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
