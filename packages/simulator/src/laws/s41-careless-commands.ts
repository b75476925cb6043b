/**
 * S41: a command is refused, or costs no node its quorum, fences no node, and stops nothing except on the node that it takes
 * out of service. Once the commands have ended, every service that ran before runs again. Checked from the first command in
 * an idle cluster, however degraded, until the next fault begins or ends. S1 and S6 cover second copies and lost changes.
 */
import { resourceIdOf } from '@systole/cib';
import type { Fault } from '../plan/fault.ts';
import type { Law, TrueWorld } from './law.ts';
import { LastReports } from './last-reports.ts';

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

/** How long after a fault the cluster may still be reacting to it, although it has reported that it is idle. */
const REACTION_MS = 3000;
const WITNESS_LEASE_MS = 20_000;

const servicesIn = (world: TrueWorld): readonly string[] =>
  Array.from({ length: world.settings.nodes }, (_, index) => world.running(index + 1))
    .flat()
    .filter(({ state }) => state !== 'stopping' && state !== 'starting')
    .map(({ instance }) => resourceIdOf(instance));

export function commandsAreHarmless(): Law {
  const lastReports = new LastReports();
  /** The times at which faults begin and end. */
  const disturbances: number[] = [];
  let isIdle = false;
  let idleAt = 0;
  let reactsUntil = 0;
  let checked:
    | { readonly since: number; readonly quorate: Set<number>; readonly services: readonly string[] }
    | undefined;
  const retiring = new Set<number>();
  /** The nodes on which a start has failed. That is followed by a stop of the resource and its group. */
  const failed = new Set<string>();
  /** The nodes whose fencing was requested before the commands, and may be retried. */
  const unclean = new Set<string>();
  return {
    id: 'S41',
    statement: 'a command is refused, or causes no loss of quorum, no fencing, and no stop that it did not announce',
    see: (event, world) => {
      const report = lastReports.see(event, world.now);
      const isDisturbedSince = (time: number): boolean => disturbances.some((at) => at >= time && at <= world.now);
      const effect = event.type === 'seen' ? event.seen.effect : undefined;
      if (event.type === 'operation' && event.operation !== 'monitor') isIdle = false;
      // A new DC has not planned yet, and may be waiting for dc-deadtime.
      if (effect?.type === 'fence' || (effect?.type === 'report' && effect.event === 'dc.elected')) isIdle = false;
      if (effect?.type === 'report' && effect.event === 'cluster.settled') [isIdle, idleAt] = [true, world.now];
      if (effect?.type === 'report' && effect.event === 'resource.failed' && effect.fields['operation'] === 'start')
        failed.add(String(effect.fields['node']));
      if (effect?.type === 'fence' && checked === undefined) unclean.add(effect.target);
      if (event.type === 'roster' && event.step !== 'abandoned') retiring.add(event.machine);
      if (event.type === 'fault' && !isJudged(event.fault))
        disturbances.push(world.now, ...('forMs' in event.fault ? [world.now + event.fault.forMs] : []));
      // The lease of a witness outlasts the machines that held it.
      if (event.type === 'disaster')
        reactsUntil = world.now + (world.settings.witness === undefined ? 0 : WITNESS_LEASE_MS);
      if (event.type === 'remarked') checked?.quorate.clear(); // a restart announces a harmless loss of quorum
      if (checked !== undefined && isDisturbedSince(checked.since)) checked = undefined;
      if (event.type === 'fault' && isJudged(event.fault) && checked === undefined) {
        const quorate = lastReports.all.filter(({ quorum }) => quorum === 'held').map(({ machine }) => machine);
        if (
          isIdle &&
          quorate.length > 0 &&
          world.now >= reactsUntil &&
          !isDisturbedSince(Math.min(idleAt, world.now - REACTION_MS))
        )
          checked = { since: world.now, quorate: new Set(quorate), services: servicesIn(world) };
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
      if (event.type === 'power' && !event.isOn) return `${name} lost power: ${event.why}`;
      const isStop = event.type === 'operation' && event.operation === 'stop' && !failed.has(name);
      return isStop &&
        world.running(event.machine).some(({ instance, state }) => instance === event.instance && state === 'started')
        ? `stop of ${event.instance} on ${name}, which stays in the cluster`
        : undefined;
    },
  };
}
