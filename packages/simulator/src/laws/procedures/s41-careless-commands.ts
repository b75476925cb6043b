/**
 * S41: a command is refused, or does no harm that it has not announced. Checked from the first command, however degraded
 * the cluster is, until the next fault begins or ends. S1 and S6 cover second copies and lost changes.
 *
 * - Any command, also in a busy cluster, costs no node its quorum and gets no node fenced.
 * - In an idle cluster, a command that is not about resources also stops nothing, except on the node that it takes out of
 *   service. Once the commands have ended, every service that ran before runs again.
 */
import { resourceIdOf } from '@systole/cib';
import type { Fault } from '../../plan/fault.ts';
import { type Law, servicesOnMembers, type TrueWorld } from '../shared/law.ts';
import { LastReports } from '../shared/last-reports.ts';
import { ExpectedDepartures } from './s41-expected-departures.ts';

/** The commands that are not meant to stop or move resources on the nodes that stay. */
const judged: ReadonlySet<string> = new Set([
  'procedure',
  'renameCluster',
  'heartbeat',
  'votes',
  'tieRule',
  'quorumDevice',
  'removeNode',
]);

const isJudged = (fault: Fault): boolean => fault.kind === 'operator' && judged.has(fault.command.type);

/** Except the two that are meant to stop the whole cluster. */
const isAnyCommand = (fault: Fault): boolean =>
  fault.kind === 'operator' && fault.command.type !== 'restore' && fault.command.type !== 'stopCluster';

/** How long after a fault the cluster may still be reacting to it, although it has reported that it is idle. */
const REACTION_MS = 3000;

const servicesIn = (world: TrueWorld): readonly string[] =>
  servicesOnMembers(world)
    .filter(({ state }) => state !== 'stopping' && state !== 'starting')
    .map(({ instance }) => resourceIdOf(instance));

export function commandsAreHarmless(): Law {
  const [always, whenIdle] = [harmOf(isAnyCommand, false), harmOf(isJudged, true)];
  return {
    id: 'S41',
    statement: 'a command is refused, or causes no loss of quorum, no fencing, and no stop that it did not announce',
    see: (event, world) => always(event, world) ?? whenIdle(event, world),
  };
}

/** Any fault that is not a command ends the check. */
function harmOf(isCommand: (fault: Fault) => boolean, judgesServices: boolean): Law['see'] {
  const lastReports = new LastReports();
  /** The times at which faults begin and end. */
  const disturbances: number[] = [];
  let isIdle = false;
  let idleAt = 0;
  let checked:
    | { readonly since: number; readonly quorate: Set<number>; readonly services: readonly string[] }
    | undefined;
  const departures = new ExpectedDepartures();
  const retiring = new Set<number>();
  /** The machines whose daemon was asked to shut down by a fault. That fault may take effect only after a later command. */
  const leaving = new Set<number>();
  /** The nodes on which a start has failed. That is followed by a stop of the resource and its group. */
  const failed = new Set<string>();
  /** The nodes whose fencing was requested before the commands or by one of them, or was announced. */
  const unclean = new Set<string>();
  return (event, world) => {
    const report = lastReports.see(event, world.now);
    const isDisturbedSince = (time: number): boolean => disturbances.some((at) => at >= time && at <= world.now);
    const effect = event.type === 'seen' ? event.seen.effect : undefined;
    if (event.type === 'operation' && event.operation !== 'monitor') isIdle = false;
    // A new DC has not planned yet, and may be waiting for dc-deadtime.
    if (effect?.type === 'fence' || (effect?.type === 'report' && effect.event === 'dc.elected')) isIdle = false;
    if (effect?.type === 'report' && effect.event === 'cluster.settled') [isIdle, idleAt] = [true, world.now];
    if (effect?.type === 'report' && effect.event === 'resource.failed' && effect.fields['operation'] === 'start')
      failed.add(String(effect.fields['node']));
    if (effect?.type === 'fence' && (checked === undefined || effect.client !== 'te')) unclean.add(effect.target);
    if (event.type === 'fault' && event.fault.kind === 'leave') leaving.add(event.fault.node);
    if (effect?.type === 'report' && effect.event === 'leaving' && 'machine' in event && leaving.delete(event.machine))
      checked = undefined;
    if (event.type === 'daemonStarted') leaving.delete(event.machine);
    if (event.type === 'reboot') retiring.add(event.machine);
    if (event.type === 'roster' && event.step !== 'abandoned') retiring.add(event.machine);
    if (event.type === 'fault' && !isCommand(event.fault))
      disturbances.push(world.now, ...('forMs' in event.fault ? [world.now + event.fault.forMs] : []));
    if (event.type === 'remarked' && event.fences !== undefined) unclean.add(event.fences);
    if (departures.see(event, world, lastReports)) disturbances.push(world.now);
    if (checked !== undefined && isDisturbedSince(checked.since)) checked = undefined;
    if (event.type === 'fault' && isCommand(event.fault) && checked === undefined) {
      const quorate = lastReports.all.filter(({ quorum }) => quorum === 'held').map(({ machine }) => machine);
      if (
        (isIdle || !judgesServices) &&
        quorate.length > 0 &&
        !isDisturbedSince(Math.min(judgesServices ? idleAt : Infinity, world.now - REACTION_MS))
      )
        checked = { since: world.now, quorate: new Set(quorate), services: judgesServices ? servicesIn(world) : [] };
    }
    if (checked === undefined) return undefined;
    if (event.type === 'quiet') {
      const running = servicesIn(world);
      const stopped = checked.services.find((service) => !running.includes(service));
      const isAtRest = isIdle && world.now - idleAt >= 1000 && !world.isOperatorBusy;
      checked = undefined;
      return stopped === undefined || !isAtRest ? undefined : `${stopped} stays stopped`;
    }
    if (!('machine' in event)) return undefined;
    const name = world.nameOf(event.machine);
    if (effect?.type === 'fence' && !unclean.has(effect.target))
      return `${name} requests the fencing of ${effect.target}`;
    if (retiring.has(event.machine)) return undefined;
    if (report?.quorum === 'lost' && checked.quorate.has(event.machine)) return `${name} has lost quorum`;
    if (event.type === 'power' && !event.isOn && !unclean.has(name)) return `${name} lost power: ${event.why}`;
    const isStop = judgesServices && event.type === 'operation' && event.operation === 'stop' && !failed.has(name);
    return isStop &&
      world.running(event.machine).some(({ instance, state }) => instance === event.instance && state === 'started')
      ? `stop of ${event.instance} on ${name}, which stays in the cluster`
      : undefined;
  };
}
