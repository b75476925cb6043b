/**
 * S54: a suspended machine that returns does not interrupt the services that have replaced its own. Its copies must end
 * soon after it resumes, which S1 checks through `allowingSuspensions`.
 */
import type { Fault } from '../../plan/fault.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { WATCHDOG_MS } from '../../world/machines/machine-control.ts';
import type { Law } from '../shared/law.ts';

type Suspension = Extract<Fault, { kind: 'suspend' }>;
type ServiceChange = Extract<WorldEvent, { type: 'service' }>;

/** The daemon checks its clock whenever it would feed the watchdog, which is twice a second here. */
const BY_CLOCK_MS = 600;
/** Without a clock, it learns of its fencing when it meets the other nodes. */
const BY_REJOINING_MS = 2000;
/** If it is also partitioned, it notices the loss of quorum, and the watchdog runs out. */
const BY_WATCHDOG_MS = WATCHDOG_MS + 2500;
/** How long after a machine has resumed the other copies are watched. */
const WATCHED_MS = 8000;

/** A hardware watchdog would have reset the machine. */
const outlastsWatchdog = (event: WorldEvent): Suspension | undefined =>
  event.type === 'fault' && event.fault.kind === 'suspend' && event.fault.forMs >= WATCHDOG_MS
    ? event.fault
    : undefined;

/** Hides the services of a suspended machine from `law`, until the overlap that the manual allows has passed. */
export function allowingSuspensions(law: Law): Law {
  const services = new Map<string, ServiceChange>();
  const hiddenUntil = new Map<number, number>();
  let partitionedUntil = 0;
  const on = (machine: number): readonly ServiceChange[] =>
    [...services.values()].filter((one) => one.machine === machine);
  return {
    ...law,
    see: (event, world) => {
      for (const [machine, until] of hiddenUntil) {
        if (world.now <= until) continue;
        hiddenUntil.delete(machine);
        const text = on(machine)
          .map((one) => law.see({ ...one, after: one.after === 'stopping' ? 'started' : one.after }, world))
          .find((one) => one !== undefined);
        if (text !== undefined) return `${text}, although ${world.nameOf(machine)} resumed long ago`;
      }
      if (event.type === 'fault' && event.fault.kind === 'partition') partitionedUntil = world.now + event.fault.forMs;
      const suspension = outlastsWatchdog(event);
      if (suspension !== undefined) {
        const resumesAt = world.now + suspension.forMs;
        const withoutClockMs = partitionedUntil > resumesAt ? BY_WATCHDOG_MS : BY_REJOINING_MS;
        hiddenUntil.set(suspension.node, resumesAt + (suspension.stopsClock ? withoutClockMs : BY_CLOCK_MS));
        for (const one of on(suspension.node)) law.see({ ...one, after: 'stopped' }, world);
      }
      if (event.type !== 'service') return law.see(event, world);
      const key = `${event.machine} ${event.identity}`;
      if (event.after === 'stopped') services.delete(key);
      else services.set(key, event);
      return hiddenUntil.has(event.machine) ? undefined : law.see(event, world);
    },
  };
}

/** Checked for the first suspension, if the only other fault is a partition of the same machine. */
export function successorsStay(): Law {
  let suspended: { readonly node: number; readonly resumesAt: number } | undefined;
  let isOver = false;
  return {
    id: 'S54',
    statement: 'a suspended machine that resumes interrupts no service on another machine',
    see: (event, world) => {
      if (isOver) return undefined;
      if (event.type === 'fault') {
        const suspension = suspended === undefined ? outlastsWatchdog(event) : undefined;
        if (suspension === undefined) isOver = event.fault.kind !== 'partition' || suspended !== undefined;
        else suspended = { node: suspension.node, resumesAt: world.now + suspension.forMs };
      }
      if (suspended === undefined || world.now < suspended.resumesAt) return undefined;
      // After a reboot, or once it has stopped everything and rejoined, the node may get its resources back like any other.
      const hasBooted = event.type === 'daemonStarted' && event.machine === suspended.node;
      const startsAgain =
        event.type === 'service' &&
        event.machine === suspended.node &&
        event.after === 'starting' &&
        world.running(event.machine).every(({ state }) => state === 'starting');
      isOver ||= hasBooted || startsAgain || world.now > suspended.resumesAt + WATCHED_MS;
      if (event.type !== 'service' || event.machine === suspended.node) return undefined;
      return event.after === 'stopping' || event.after === 'demoting'
        ? `${event.instance} is ${event.after} on ${world.nameOf(event.machine)} after ${world.nameOf(suspended.node)} has resumed`
        : undefined;
    },
  };
}
