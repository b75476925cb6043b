/**
 * S39: `cluster stop --all` in an idle cluster stops every daemon and every resource. No machine is fenced, nothing is
 * started or migrated on the way, and a daemon that starts afterwards keeps running. Checked until another fault occurs.
 */
import type { Fault } from '../../plan/fault.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { isGuestMachine, isRemoteMachine } from '../../world/machines/machine-names.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

/** Not counting slow stops. */
const STOP_MAX_MS = 15_000;
const activating: ReadonlySet<string> = new Set(['start', 'promote', 'migrate_to']);

const isStop = (fault: Fault): boolean => fault.kind === 'operator' && fault.command.type === 'stopCluster';

export function clusterStopsCleanly(): Law {
  /** The running daemons of the members. */
  const running = new Set<number>();
  /** The daemons that were asked to stop and have not exited yet. */
  const stopping = new Set<number>();
  let phase: 'before' | 'stopping' | 'restarted' | 'over' = 'before';
  let isIdle = false;
  let deadline = STOP_MAX_MS;

  const note = (fault: Fault, now: number): void => {
    if (phase === 'before' && fault.kind === 'agent' && fault.fault.kind === 'long') {
      deadline += fault.fault.ms ?? 0;
    } else if (phase === 'before' && isIdle && isStop(fault)) {
      phase = 'stopping';
      deadline += now;
      for (const daemon of running) stopping.add(daemon);
    } else if (phase !== 'stopping' || !(isStop(fault) || fault.kind === 'leave')) phase = 'over';
  };

  const harmIn = (event: WorldEvent, world: TrueWorld): string | undefined => {
    if (!('machine' in event)) return undefined;
    const name = world.nameOf(event.machine);
    if (event.type === 'power' && !event.isOn && !isGuestMachine(event.machine))
      return `${name} lost power during the stop: ${event.why}`;
    // Once a daemon has been started again, it takes over the resources.
    if (event.type === 'operation' && activating.has(event.operation))
      return phase === 'stopping' || stopping.has(event.daemon)
        ? `${event.operation} of ${event.instance} on ${name} during the stop`
        : undefined;
    if (event.type !== 'daemonEnded' || isRemoteMachine(event.machine)) return undefined;
    if (!stopping.delete(event.daemon)) return `the daemon of ${name} started after the request, and was stopped too`;
    const isLast = phase === 'stopping' && stopping.size === 0;
    const machines = [event.machine, ...(isLast ? world.remoteMachines : [])];
    const [left] = machines.flatMap((machine) => world.running(machine));
    return left === undefined ? undefined : `${left.instance} is still running after ${name} has stopped`;
  };

  return {
    id: 'S39',
    statement: 'stopping the whole cluster stops everything once, and moves and fences nothing',
    see: (event, world) => {
      if (phase === 'over') return undefined;
      if (event.type === 'fault') note(event.fault, world.now);
      if (event.type === 'quiet') phase = 'over';
      if (event.type === 'daemonStarted' && !isRemoteMachine(event.machine)) {
        running.add(event.daemon);
        if (phase === 'stopping') phase = 'restarted';
      }
      if (event.type === 'seen' && event.seen.part === 'crm' && event.seen.effect.type === 'report')
        isIdle ||= event.seen.effect.event === 'cluster.settled';
      if (event.type === 'operation' && activating.has(event.operation)) isIdle = false;
      if (phase !== 'stopping' && phase !== 'restarted') return undefined;
      if (stopping.size > 0 && world.now > deadline) return `${stopping.size} of the daemons have not stopped in time`;
      return harmIn(event, world);
    },
  };
}
