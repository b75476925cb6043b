/**
 * S53: graceful shutdowns never get a machine reset, however they overlap and however slowly the services stop, and each of
 * them ends in time. Checked until another fault occurs.
 */
import { isGuestMachine } from '../../world/machines/machine-names.ts';
import { type ClusterSettings, hasWatchdogs } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';

/** Not counting slow stops. */
const LEAVE_MAX_MS = 30_000;

function departuresResetNothing(): Law {
  /** When each daemon that is shutting down began to. */
  const leaving = new Map<number, number>();
  let limitMs = LEAVE_MAX_MS;
  let hasLeft = false;
  let isOver = false;
  return {
    id: 'S53',
    statement: 'graceful shutdowns get no machine reset',
    see: (event, world) => {
      if (isOver) return undefined;
      if (event.type === 'fault') {
        const { fault } = event;
        const slowStop = fault.kind === 'agent' && fault.fault.operation === 'stop' ? fault.fault : undefined;
        if (slowStop?.kind === 'long') limitMs += slowStop.ms ?? 0;
        else if (fault.kind === 'leave') hasLeft = true;
        else isOver = true;
      }
      if (event.type === 'quiet') isOver = true;
      if (event.type === 'seen' && event.seen.part === 'crm' && event.seen.effect.type === 'report') {
        if (event.seen.effect.event === 'node.leaving') leaving.set(event.machine, world.now);
      }
      if (event.type === 'daemonEnded') leaving.delete(event.machine);
      if (hasLeft && event.type === 'power' && !event.isOn && !isGuestMachine(event.machine))
        return `${world.nameOf(event.machine)} lost power although nodes only shut down gracefully: ${event.why}`;
      for (const [machine, since] of leaving)
        if (world.now - since > limitMs) return `${world.nameOf(machine)} has not shut down within ${limitMs / 1000} s`;
      return undefined;
    },
  };
}

/** `no-quorum-policy=fence` resets a node without quorum on purpose. */
export const departureLaws = (settings: ClusterSettings): readonly Law[] =>
  hasWatchdogs(settings) && settings.noQuorumPolicy !== 'suicide' ? [departuresResetNothing()] : [];
