/**
 * S18 to S21: laws for remote nodes, which accept commands from one member at a time and keep their services running
 * when the connection is lost.
 */
import { type Cib, nodesOutside, parseBoolean } from '@systole/cib';
import { holderOf } from '@systole/crm';
import { compareTerms } from '@systole/remote/protocol';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { isRemoteMachine } from '../../world/machines/machine-names.ts';
import type { Law, TrueWorld } from '../shared/law.ts';
import { LastReports } from '../shared/last-reports.ts';

export function acceptsNewestTerm(): Law {
  const newest = new Map<number, string>();
  return {
    id: 'S18',
    statement: 'a remote node executes no command with a lower term than one it has accepted',
    see: (event, world) => {
      if (event.type !== 'termAccepted' && event.type !== 'remoteCommand') return undefined;
      const { machine, term } = event;
      const before = newest.get(machine);
      if (before !== undefined && compareTerms(term, before) < 0) {
        if (event.type === 'termAccepted') return `${world.nameOf(machine)} accepts term ${term} after ${before}`;
        return event.hasEffect
          ? `${world.nameOf(machine)} executes ${event.operation} of ${event.resource} under term ${term}, after accepting ${before}`
          : undefined;
      }
      if (event.type === 'termAccepted') newest.set(machine, term);
      return undefined;
    },
  };
}

const begins: ReadonlySet<string> = new Set(['start', 'migrate_from']);

export function stopsWhenOrdered(): Law {
  /** The number of stops that were requested but have not begun, by machine and resource. */
  const ordered = new Map<string, number>();
  /** Resources that were commanded to start while already running. The old copy is then stopped first. */
  const makesRoom = new Set<string>();
  return {
    id: 'S19',
    statement: 'losing the connection stops nothing: every stop on a remote node follows a command',
    see: (event, world) => {
      if (event.type === 'remoteCommand') {
        const key = `${event.machine} ${event.resource}`;
        if (event.operation === 'stop') ordered.set(key, (ordered.get(key) ?? 0) + 1);
        const isRunning = world.running(event.machine).some(({ instance }) => instance === event.resource);
        if (begins.has(event.operation) && isRunning) makesRoom.add(key);
        return undefined;
      }
      if (event.type !== 'operation' || event.operation !== 'stop' || !isRemoteMachine(event.machine)) return undefined;
      const key = `${event.machine} ${event.instance}`;
      const left = ordered.get(key) ?? 0;
      if (left > 0) ordered.set(key, left - 1);
      else if (!makesRoom.delete(key))
        return `${world.nameOf(event.machine)} stops ${event.instance} without a command`;
      return undefined;
    },
  };
}

/** A remote node that a member could reach for this long must not be treated as lost. */
const REACHED_MS = 15_000;
const POLL_INTERVAL_MS = 250;

export function sparesReachable(): Law {
  const lastReports = new LastReports();
  /** The last time at which each member could not reach each remote node. */
  const brokenAt = new Map<string, number>();
  /**
   * Daemons that are shutting down. A remote node that only they can reach will soon be unreachable, so fencing it is
   * allowed.
   */
  const leaving = new Set<number>();
  /** Remote nodes with a failed stop, where only fencing can stop the service. */
  const stuck = new Set<string>();
  const cibs = new Map<number, Cib>();
  let nextCheckAt = 0;
  const check = (world: TrueWorld): void => {
    if (world.now < nextCheckAt) return;
    nextCheckAt = world.now + POLL_INTERVAL_MS;
    for (const remote of world.remoteMachines) {
      for (let member = 1; member <= world.settings.nodes; member += 1)
        if (!world.canReach(member, remote)) brokenAt.set(`${member} ${remote}`, world.now);
    }
  };
  return {
    id: 'S20',
    statement: `the cluster fences no remote node that a remaining member of the DC's partition could reach for the last ${REACHED_MS / 1000} s`,
    see: (event, world) => {
      const report = lastReports.see(event, world.now);
      check(world);
      if (isShutdownRequest(event)) leaving.add(event.daemon);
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
      if (hasNoAddress(cibs.get(event.daemon), target)) return undefined;
      const view = report?.view;
      const partition = lastReports.all.filter((one) => view !== undefined && one.view?.hash === view.hash);
      const staying = partition.filter(({ daemon }) => !leaving.has(daemon));
      // If any member can run resources, fencing lets it recover the remote node's. If none can, fencing gains nothing.
      const available = staying.filter(({ machine }) => takesResources(cibs.get(event.daemon), world.nameOf(machine)));
      const able = (available.length > 0 ? available : staying).find(
        ({ machine }) =>
          world.canReach(machine, remote) && world.now - (brokenAt.get(`${machine} ${remote}`) ?? 0) > REACHED_MS,
      );
      return (
        able &&
        `${world.nameOf(event.machine)} fences ${target}, which ${world.nameOf(able.machine)} could reach the whole time`
      );
    },
  };
}

/** No member can reconnect to a node that was deleted from the configuration. */
const hasNoAddress = (cib: Cib | undefined, node: string): boolean =>
  cib !== undefined &&
  holderOf(cib, node) === undefined &&
  !nodesOutside(cib.configuration).some(({ name }) => name === node);

/** A member in standby or maintenance starts no resources, including connections. */
const takesResources = (cib: Cib | undefined, member: string): boolean =>
  cib?.configuration.nodes
    .find(({ name }) => name === member)
    ?.attributes.some(({ pairs }) =>
      pairs.some(
        ({ name, value = '' }) => (name === 'standby' || name === 'maintenance') && parseBoolean(value) === true,
      ),
    ) !== true;

const isShutdownRequest = (event: WorldEvent): event is Extract<WorldEvent, { type: 'seen' }> =>
  event.type === 'seen' &&
  event.seen.part === 'crm' &&
  event.seen.effect.type === 'report' &&
  event.seen.effect.event === 'node.leaving';

function failedStop(event: WorldEvent): string | undefined {
  if (event.type !== 'seen' || event.seen.part !== 'crm' || event.seen.effect.type !== 'send') return undefined;
  const { message } = event.seen.effect;
  if (message.type !== 'relayed') return undefined;
  const messages = [message.message, ...(message.missed ?? []).map((one) => one.message)];
  return messages.some((one) => one.type === 'result' && one.record.operation === 'stop' && !one.hasSucceeded)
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
