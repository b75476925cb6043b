/** S18 to S21: what holds of remote nodes, which obey one member, and whose services outlive every link. */
import { type Cib, parseBoolean } from '@systole/cib';
import { compareTerms } from '@systole/remote/protocol';
import type { WorldEvent } from '../reporting/world-event.ts';
import { isRemoteMachine } from '../world/machines/machine-names.ts';
import type { Law, TrueWorld } from './law.ts';
import { LastReports } from './last-reports.ts';

export function obeysNewest(): Law {
  const newest = new Map<number, string>();
  return {
    id: 'S18',
    statement: 'a remote node carries out nothing that comes with a lower term than one it has accepted',
    see: (event, world) => {
      if (event.type !== 'obeyed' && event.type !== 'ordered') return undefined;
      const { machine, term } = event;
      const before = newest.get(machine);
      if (before !== undefined && compareTerms(term, before) < 0) {
        if (event.type === 'obeyed') return `${world.nameOf(machine)} obeys term ${term} after ${before}`;
        return event.hasEffect
          ? `${world.nameOf(machine)} carries out ${event.operation} of ${event.resource} under term ${term}, and has accepted ${before}`
          : undefined;
      }
      if (event.type === 'obeyed') newest.set(machine, term);
      return undefined;
    },
  };
}

const begins: ReadonlySet<string> = new Set(['start', 'migrate_from']);

export function stopsWhenOrdered(): Law {
  /** Stops that were ordered and have not begun, by machine and resource. */
  const ordered = new Map<string, number>();
  /** Ordered to start while it ran: what ran before is stopped first. */
  const makesRoom = new Set<string>();
  return {
    id: 'S19',
    statement: 'the end of a link stops nothing: each stop on a remote node answers an order',
    see: (event, world) => {
      if (event.type === 'ordered') {
        const key = `${event.machine} ${event.resource}`;
        if (event.operation === 'stop') ordered.set(key, (ordered.get(key) ?? 0) + 1);
        const isThere = world.running(event.machine).some(({ instance }) => instance === event.resource);
        if (begins.has(event.operation) && isThere) makesRoom.add(key);
        return undefined;
      }
      if (event.type !== 'operation' || event.operation !== 'stop' || !isRemoteMachine(event.machine)) return undefined;
      const key = `${event.machine} ${event.instance}`;
      const left = ordered.get(key) ?? 0;
      if (left > 0) ordered.set(key, left - 1);
      else if (!makesRoom.delete(key))
        return `${world.nameOf(event.machine)} stops ${event.instance}, and nobody has ordered that`;
      return undefined;
    },
  };
}

/** A remote node that some member could reach for so long is not lost. */
const REACHED_MS = 15_000;
const LOOK_EVERY_MS = 250;

export function sparesReachable(): Law {
  const lastReports = new LastReports();
  /** When each pair of a member and a remote node could last not reach each other. */
  const brokenAt = new Map<string, number>();
  /** Daemons that are told to leave: what only they reach has nobody soon (seed 1305). */
  const leaving = new Set<number>();
  /** A stop has failed there: only fencing ends the service. */
  const stuck = new Set<string>();
  const cibs = new Map<number, Cib>();
  let nextLook = 0;
  const look = (world: TrueWorld): void => {
    if (world.now < nextLook) return;
    nextLook = world.now + LOOK_EVERY_MS;
    for (const remote of world.remoteMachines) {
      for (let member = 1; member <= world.settings.nodes; member += 1)
        if (!world.canReach(member, remote)) brokenAt.set(`${member} ${remote}`, world.now);
    }
  };
  return {
    id: 'S20',
    statement: `the cluster fences no remote node that a member of the DC's partition which stays could reach for the last ${REACHED_MS / 1000} s`,
    see: (event, world) => {
      const report = lastReports.see(event, world.now);
      look(world);
      if (isToldToLeave(event)) leaving.add(event.daemon);
      if (event.type === 'seen' && event.seen.part === 'crm' && event.seen.effect.type === 'cibChanged')
        cibs.set(event.daemon, event.seen.effect.after);
      const failed = failedStop(event);
      if (failed !== undefined) stuck.add(failed);
      if (event.type === 'power') stuck.delete(world.nameOf(event.machine));
      if (event.type !== 'seen' || event.seen.part !== 'crm' || event.seen.effect.type !== 'fence') return undefined;
      const { target, client, action } = event.seen.effect;
      const remote = world.machineOf(target);
      if (client !== 'te' || action === 'on' || remote === undefined || !isRemoteMachine(remote) || stuck.has(target))
        return undefined;
      const view = report?.view;
      const partition = lastReports.all.filter((one) => view !== undefined && one.view?.hash === view.hash);
      const staying = partition.filter(({ daemon }) => !leaving.has(daemon));
      // If some member takes resources, the fencing lets it recover the remote node's. If none does, it gains nothing.
      const available = staying.filter(({ machine }) => takesResources(cibs.get(event.daemon), world.nameOf(machine)));
      const able = (available.length > 0 ? available : staying).find(
        ({ machine }) =>
          world.canReach(machine, remote) && world.now - (brokenAt.get(`${machine} ${remote}`) ?? 0) > REACHED_MS,
      );
      return (
        able &&
        `${world.nameOf(event.machine)} has ${target} fenced, which ${world.nameOf(able.machine)} could reach all the time`
      );
    },
  };
}

/** A member in standby or maintenance starts no resource, and a connection is one. */
const takesResources = (cib: Cib | undefined, member: string): boolean =>
  cib?.configuration.nodes
    .find(({ name }) => name === member)
    ?.attributes.some(({ pairs }) =>
      pairs.some(
        ({ name, value = '' }) => (name === 'standby' || name === 'maintenance') && parseBoolean(value) === true,
      ),
    ) !== true;

const isToldToLeave = (event: WorldEvent): event is Extract<WorldEvent, { type: 'seen' }> =>
  event.type === 'seen' &&
  event.seen.part === 'crm' &&
  event.seen.effect.type === 'report' &&
  event.seen.effect.event === 'node.leaving';

function failedStop(event: WorldEvent): string | undefined {
  if (event.type !== 'seen' || event.seen.part !== 'crm' || event.seen.effect.type !== 'send') return undefined;
  const { message } = event.seen.effect;
  if (message.type !== 'relayed') return undefined;
  const told = [message.message, ...(message.missed ?? []).map((one) => one.message)];
  return told.some((one) => one.type === 'result' && one.record.operation === 'stop' && !one.hasSucceeded)
    ? message.node
    : undefined;
}

export const staysOnItsNode = (): Law => ({
  id: 'S21',
  statement: 'no operation for a remote node is run on a member',
  see: (event, world) =>
    event.type === 'operation' && isRemoteMachine(world.machineOf(event.onNode ?? '') ?? 0)
      ? `${world.nameOf(event.machine)} begins ${event.operation} of ${event.instance}, which is for ${event.onNode}`
      : undefined,
});
