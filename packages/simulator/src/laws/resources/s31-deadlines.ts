/**
 * S31: an operation that changes a resource has a result soon after its timeout, whatever its agent does, and no agent
 * starts while another agent of the same resource is still alive on that machine.
 */
import type { Law } from '../shared/law.ts';

/** SIGKILL follows after 1 s, and a stuck process is reported after another 0.5 s. */
const GRACE_MS = 4000;
/** A daemon that was inactive for this long was paused. The pause does not count towards its deadlines. */
const PAUSE_MS = 500;

interface Running {
  readonly operation: string;
  readonly timeoutMs: number;
  /** Absent until the agent is actually running. */
  deadline?: number;
}

const resourceIn = (processId: string): string | undefined => /^lrm\/[\d.]+\/(.+)\/[^/]+$/.exec(processId)?.[1];

export function keepsDeadlines(): Law {
  const daemons = new Map<number, { lastSeen: number; readonly running: Map<string, Running> }>();
  return {
    id: 'S31',
    statement: 'a timeout is reported on time, and no agent starts while another agent of the same resource is alive',
    see: (event, world) => {
      if (event.type === 'daemonEnded') daemons.delete(event.daemon);
      if (event.type === 'operation') {
        const running = daemons.get(event.daemon)?.running.get(event.instance);
        if (running?.operation === event.operation) running.deadline = world.now + running.timeoutMs + GRACE_MS;
      }
      if (event.type !== 'seen') return undefined;
      const daemon = daemons.get(event.daemon) ?? { lastSeen: world.now, running: new Map<string, Running>() };
      daemons.set(event.daemon, daemon);
      const gapMs = world.now - daemon.lastSeen;
      daemon.lastSeen = world.now;
      const node = (): string => world.nameOf(event.machine);
      for (const [resource, running] of daemon.running) {
        if (running.deadline === undefined) continue;
        if (gapMs > PAUSE_MS) running.deadline += gapMs;
        if (world.now > running.deadline)
          return `${running.operation} of ${resource} on ${node()} has no result after its timeout`;
      }
      if (event.seen.part !== 'lrm') return undefined;
      const { effect } = event.seen;
      if (effect.type === 'operationEnded') daemon.running.delete(effect.resource);
      const resource = effect.type === 'startProcess' ? resourceIn(effect.id) : undefined;
      if (effect.type !== 'startProcess' || resource === undefined) return undefined;
      const operation = effect.argv[1] ?? '';
      if (operation === 'monitor') daemon.running.delete(resource);
      else daemon.running.set(resource, { operation, timeoutMs: effect.timeoutMs });
      const other = world.processes(event.machine).find((id) => resourceIn(id) === resource);
      return other === undefined
        ? undefined
        : `${operation} of ${resource} begins on ${node()} while ${other} is still alive`;
    },
  };
}
