/**
 * S26: a node that returns within the fencing grace period is not fenced and causes no restarts; a machine that is
 * powered off is recovered without waiting.
 *
 * Premature fencing is checked in every run. The other two parts are checked only while no other fault can explain a
 * stop or a delay. A stateless resource has no grace period: it starts on another node immediately. The instances of a
 * clone have nowhere to go, so they are not exempt.
 */
import { type Cib, clusterOption, defaultGraceMs, hasGraceSetting, type NodeState } from '@systole/cib';
import type { Fault } from '../../plan/fault.ts';
import { outageMaxMs, resolveMaxMs } from '../../plan/grace.ts';
import { type ClusterSettings, hasWatchdogs } from '../../plan/settings.ts';
import { WATCHDOG_MS } from '../../world/machines/machine-control.ts';
import { isRemoteMachine } from '../../world/machines/machine-names.ts';
import { isInstanceOf, statelessIds } from '../shared/duplicates.ts';
import type { Law } from '../shared/law.ts';

const id = 'S26';
/** Clocks drift by up to 200 ppm. */
const driftMs = 20;
/** A pause must leave this much of the grace period for rejoining. */
const rejoinMs = 1000;
/** Time allowed after the first quorate view without the node: one `status` call and two policy engine runs. */
const powerCheckMs = 500;

export const graceLaws = (settings: ClusterSettings): readonly Law[] =>
  settings.graceMs === undefined || !settings.fencing
    ? [hasNoGracePeriod(), ...(settings.fencing ? [waitsForLostNodes(settings)] : [])]
    : [waitsForLostNodes(settings), pauseRestartsNothing(settings), powerCutIsNotWaitedFor(settings)];

/** Without fencing, only a prompt stop on the other side of a partition prevents a second copy. */
function hasNoGracePeriod(): Law {
  /** The daemons whose configuration is still empty. The default applies to them, and there is nothing to run twice. */
  const unconfigured = new Set<number>();
  return {
    id,
    statement: 'there is no grace period if it is turned off or fencing is disabled',
    see: (event, world) => {
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      if (effect.type === 'cibChanged') {
        const { configuration } = effect.after;
        const isOff = hasGraceSetting(configuration) || !clusterOption(configuration, 'fencing-enabled');
        unconfigured[isOff || configuration.resources.length > 0 ? 'delete' : 'add'](event.daemon);
      }
      if (effect.type !== 'report' || effect.event !== 'grace.started') return undefined;
      if (unconfigured.has(event.daemon) && effect.fields['graceMs'] === defaultGraceMs) return undefined;
      return `${world.nameOf(event.machine)} begins a grace period, which must not apply in this cluster`;
    },
  };
}

const isLost = ({ inCluster, expected, isRemote }: NodeState): boolean =>
  inCluster === 'false' && expected === 'member' && isRemote !== true;

const hasFailedToStop = ({ history }: NodeState): boolean =>
  history.some(({ operations }) =>
    operations.some((one) => one.operation === 'stop' && one.status !== -1 && one.exitCode !== 0),
  );

function waitsForLostNodes({ watchdog, graceMs: configuredMs = 0 }: ClusterSettings): Law {
  /** For each daemon, the nodes that its CIB lists as lost, and since when. */
  const lostSince = new Map<number, ReadonlyMap<string, { readonly at: number; readonly graceMs: number }>>();
  const cibs = new Map<number, Cib>();
  const lastPowerChange = new Map<number, number>();
  return {
    id,
    statement: 'a lost node that has power is not fenced within its grace period',
    see: (event, world) => {
      if (event.type === 'power') lastPowerChange.set(event.machine, world.now);
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { daemon, seen } = event;
      if (seen.effect.type === 'cibChanged') {
        const { configuration, status } = seen.effect.after;
        const graceMs = Math.min(
          hasGraceSetting(configuration) ? configuredMs : defaultGraceMs,
          watchdog === true ? 2 * WATCHDOG_MS : Infinity,
        );
        const before = lostSince.get(daemon);
        const names = status.nodes.filter(isLost).map((state) => state.name ?? state.id);
        lostSince.set(daemon, new Map(names.map((name) => [name, before?.get(name) ?? { at: world.now, graceMs }])));
        cibs.set(daemon, seen.effect.after);
      }
      if (seen.effect.type !== 'fence' || seen.effect.client !== 'te' || seen.effect.action === 'on') return undefined;
      const { target } = seen.effect;
      const lost = lostSince.get(daemon)?.get(target);
      const machine = world.machineOf(target);
      if (lost === undefined || machine === undefined || world.now - lost.at >= lost.graceMs - driftMs)
        return undefined;
      if (!world.isPowered(machine) || (lastPowerChange.get(machine) ?? -1) >= lost.at) return undefined;
      if (cibs.get(daemon)?.status.nodes.some((one) => one.name === target && hasFailedToStop(one)) === true)
        return undefined;
      return `${world.nameOf(event.machine)} fences ${target} after ${world.now - lost.at} ms of a grace period of ${lost.graceMs} ms`;
    },
  };
}

/** A watchdog keeps running during a pause, and resets the machine. `fast-failover` gives up the pauses that outlast it. */
function fitsIntoGrace(fault: Fault, settings: ClusterSettings): boolean {
  if (fault.kind === 'interfaceDown' && !hasWatchdogs(settings) && settings.fastFailoverMs === undefined)
    return fault.forMs < outageMaxMs(settings.graceMs ?? 0) && fault.resolveMs <= resolveMaxMs;
  if (fault.kind !== 'pause' && fault.kind !== 'remotePause') return false;
  if (fault.forMs + rejoinMs > (settings.fastFailoverMs ?? Infinity)) return false;
  return fault.forMs + rejoinMs <= (hasWatchdogs(settings) ? WATCHDOG_MS / 2 : (settings.graceMs ?? 0));
}

function pauseRestartsNothing(settings: ClusterSettings): Law {
  let state: 'starting' | 'settled' | 'paused' | 'disturbed' = 'starting';
  let hasService = false;
  const movable = statelessIds(settings).filter((one) => settings.resources.some((resource) => resource.id === one));
  return {
    id,
    statement: 'a pause or network outage within the grace period stops, restarts and fences nothing',
    see: (event, world) => {
      if (state === 'disturbed') return undefined;
      if (event.type === 'quiet') state = 'disturbed';
      if (event.type === 'fault')
        state = state !== 'starting' && fitsIntoGrace(event.fault, settings) ? 'paused' : 'disturbed';
      if (state === 'starting' || state === 'settled') {
        if (event.type === 'service') [hasService, state] = [true, 'starting'];
        const effect = event.type === 'seen' ? event.seen.effect : undefined;
        if (hasService && effect?.type === 'report' && effect.event === 'cluster.settled') state = 'settled';
      }
      if (state !== 'paused') return undefined;
      if (event.type === 'service' && !isInstanceOf(movable, event.instance))
        return `${event.instance} on ${world.nameOf(event.machine)} is ${event.after} after an interruption within the grace period`;
      return event.type === 'power' && !event.isOn
        ? `${world.nameOf(event.machine)} is switched off after an interruption within the grace period: ${event.why}`
        : undefined;
    },
  };
}

/** Applies only with power switches, because no other device can report that a machine is off. */
function powerCutIsNotWaitedFor(settings: ClusterSettings): Law {
  let isOver = hasWatchdogs(settings);
  let isConfigured = false;
  let cut: number | undefined;
  let noticedAt: number | undefined;
  /** Daemons that have installed a view since the power cut. */
  const informed = new Set<number>();
  return {
    id,
    statement: 'a machine that is off is fenced without waiting for the grace period',
    see: (event, world) => {
      if (isOver) return undefined;
      if (event.type === 'cib') isConfigured = event.cib.configuration.resources.length > 0;
      if (event.type === 'quiet') isOver = true;
      if (event.type === 'fault') {
        const { fault } = event;
        if (cut === undefined && isConfigured && fault.kind === 'power' && !isRemoteMachine(fault.node))
          cut = fault.node;
        else isOver = cut !== undefined || !fitsIntoGrace(fault, settings);
      }
      if (cut === undefined || event.type !== 'seen') return undefined;
      const { effect } = event.seen;
      if (effect.type === 'view') informed.add(event.daemon);
      if (effect.type === 'quorum' && informed.has(event.daemon))
        noticedAt = effect.state.state === 'held' ? (noticedAt ?? world.now) : undefined;
      if (effect.type === 'fence' || world.isPowered(cut)) isOver = true;
      return noticedAt !== undefined && world.now - noticedAt > powerCheckMs
        ? `${world.nameOf(cut)} is off, and is not being fenced ${world.now - noticedAt} ms after it was lost`
        : undefined;
    },
  };
}
