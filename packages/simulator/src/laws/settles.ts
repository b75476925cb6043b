/**
 * Liveness: some time after the faults have stopped there is one quorate view of all machines, one DC, one CIB, nothing
 * left to do, and what really runs is what the CIB says (L1); told to leave, all are gone in order some time later (L2).
 */
import {
  type Cib,
  fencingFailures,
  whyNotFenced,
  isRemoteAgent,
  machineName,
  type NodeState,
  withClusterFacts,
} from '@systole/cib';
import { byNumber } from '@systole/kernel';
import type { KeyRing } from '@systole/messaging';
import { Digester } from './digest.ts';
import { linksOf } from '../world/machines/link-file.ts';
import { definitionOf } from '../operators/configured-resources.ts';
import { commandsToEndMaintenance } from '../operators/operator-commands.ts';
import type { WorldEvent } from '../reporting/world-event.ts';
import { described, isSameService, type Parameters } from '../world/services/services.ts';
import { isGuestMachine } from '../world/machines/machine-names.ts';
import type { Machine } from '../world/machines/machine.ts';
import type { World } from '../world/world.ts';
import { Untold } from './s17-alerts.ts';
import { LastReports, tagText } from './last-reports.ts';

/** What the policy engine says of a CIB changes with time alone only where a rule or a time-out runs out. */
const ASK_AGAIN_MS = 5000;

export class Settlement {
  readonly #lastReports = new LastReports();
  readonly #untold = new Untold();
  readonly #digesters = new Map<number, Digester>();
  /** Nothing was left to do for this CIB then. */
  #calm: { readonly cib: Cib; readonly at: number } | undefined;

  see(event: WorldEvent, now: number): void {
    this.#lastReports.see(event, now);
    this.#untold.see(event);
  }

  /** What is not as it must be in the end; undefined when all is. */
  missing(world: World, leftToDo: (cib: Cib) => readonly string[]): string | undefined {
    const machines = world.machines;
    const down = [...machines, ...outside(world)].filter(({ id }) => !world.isRunning(id));
    if (down.length > 0) return `no daemon on ${down.map(({ name }) => name).join(', ')}`;
    const reports = this.#lastReports.all;
    const [first] = reports;
    if (first?.view === undefined) return 'no view';
    const { view } = first;
    for (const lastReport of reports) {
      const who = world.nameOf(lastReport.machine);
      if (lastReport.view === undefined || tagText(lastReport.view) !== tagText(view))
        return `${who} is in view ${lastReport.view?.number}, another in ${view.number}`;
      if (!lastReport.isActive) return `view ${view.number} is not active at ${who}`;
      if (lastReport.members.length !== machines.length)
        return `view ${view.number} has ${lastReport.members.length} of ${machines.length} members`;
      if (lastReport.quorum !== 'held') return `quorum is ${lastReport.quorum} at ${who}`;
      if (lastReport.integrated === undefined) return `${who} has no agreed CIB`;
      if (lastReport.integrated.dc !== first.integrated?.dc) return `${who} has another DC`;
    }
    const cib = world.cibOf(first.machine);
    if (cib === undefined) return 'no CIB';
    for (const { machine } of reports) {
      if (this.#digest(machine, world.cibOf(machine)) === this.#digest(first.machine, cib)) continue;
      return `the CIBs of ${world.nameOf(first.machine)} and ${world.nameOf(machine)} differ`;
    }
    if (commandsToEndMaintenance(cib).length > 0) return 'a maintenance has not been ended'; // what runs may be left behind during it
    if (awaitsCleanup(cib)) return 'a resource that is blocked instead of fenced has not been cleaned up';
    const fencing = machines.find(({ processes }) => processes.some((id) => id.startsWith('stonith/')));
    if (fencing !== undefined) return `a fence agent is at work on ${fencing.name}`; // perhaps an operator's order
    const rings = machines.map(({ disk }) => disk.read('keys') as KeyRing | undefined);
    if (rings.some((ring) => ring?.rotation !== undefined))
      return 'a change of the cluster key has not come to its end';
    if (new Set(rings.map(keysOf)).size > 1) return 'the nodes have different cluster keys';
    const links = machines.map((machine) => linksOf(machine, world.settings.links).toSorted(byNumber).join(' '));
    if (new Set(links).size > 1) return `the nodes have different links: ${links.join(', ')}`;
    if (this.#calm?.cib !== cib || world.now - this.#calm.at >= ASK_AGAIN_MS) {
      const left = leftToDo(asTheDcAsks(cib, first.integrated?.dc, world.settings.watchdog === true));
      if (left.length > 0) return `left to do: ${left.slice(0, 8).join(', ')}`;
      this.#calm = { cib, at: world.now };
    }
    const { unsharedLocks } = world;
    if (unsharedLocks !== undefined) return unsharedLocks;
    const untold = this.#untold.first;
    if (untold !== undefined) return `nobody is told of ${untold}`;
    return this.#untrue(cib, world);
  }

  #digest(machine: number, cib: Cib | undefined): number | undefined {
    const digester = this.#digesters.get(machine) ?? new Digester();
    this.#digesters.set(machine, digester);
    return cib && digester.digest(cib);
  }

  /** What is still there after all have been told to leave. */
  leftBehind(world: World): string | undefined {
    const daemons = world.machines.filter(({ id }) => world.isRunning(id));
    if (daemons.length > 0) return `there is a daemon on ${daemons.map(({ name }) => name).join(', ')}`;
    const off = world.machines.filter(({ id }) => !world.isPowered(id));
    if (off.length > 0) return `${off.map(({ name }) => name).join(', ')} did not leave but lost power`;
    for (const { id, name } of [...world.machines, ...world.remotes]) {
      const [first] = world.services.running(id);
      if (first !== undefined) return `${described(first)} still runs on ${name}`;
    }
    return undefined;
  }

  /** Where the CIB is wrong about the world. */
  #untrue(cib: Cib, world: World): string | undefined {
    for (const { id, name } of [...world.machines, ...outside(world)]) {
      const state = cib.status.nodes.find((node) => node.name === name);
      const isConnected = state?.inCluster === 'true';
      // No member connects to a guest whose machine has failed to stop, and members in standby connect to nothing.
      const mayBeDisconnected =
        isStuck(cib, state?.other?.[machineName]) || (state?.isRemote === true && isAllStandby(cib));
      if (!isConnected && !mayBeDisconnected) return `${name} is not connected`;
      const believed = activeOn(state);
      const running = world.services.running(id);
      for (const service of running) {
        if (!believed.has(service.instance)) return `${described(service)} runs on ${name}, and the CIB does not know`;
        if (!isConnected || believed.get(service.instance) === 'stuck') continue;
        const configured = definitionOf(cib, service.instance);
        if (configured === undefined) return `${described(service)} runs on ${name}, and is not configured`;
        if (!isSameService(service, configured) || !isEqualRecord(service.parameters, configured.parameters))
          return `${described(service)} runs on ${name}, and configured is ${described(configured)}`;
      }
      for (const [instance, belief] of believed)
        if (isConnected && belief === 'running' && !running.some((service) => service.instance === instance))
          return `${instance} does not run on ${name}, and the CIB says so`;
    }
    return undefined;
  }
}

/** Remote nodes, and guests that run: an operator may have stopped the others. */
const outside = (world: World): readonly Machine[] =>
  world.remotes.filter(({ id }) => !isGuestMachine(id) || world.isPowered(id));

const isAllStandby = ({ configuration }: Cib): boolean =>
  configuration.nodes.every(
    ({ type = 'member', attributes }) =>
      type !== 'member' ||
      attributes.some(({ pairs }) => pairs.some(({ name, value }) => name === 'standby' && value === 'on')),
  );

/** The operator cleans these up some time after the faults; until then their nodes cannot shut down. */
function awaitsCleanup(cib: Cib): boolean {
  const failures = fencingFailures(cib);
  return failures.some(
    ({ resource, node }) =>
      whyNotFenced(failures, resource, node) !== undefined &&
      activeOn(cib.status.nodes.find(({ name }) => name === node)).get(resource) === 'stuck',
  );
}

const isStuck = (cib: Cib, resource: string | undefined): boolean =>
  resource !== undefined && cib.status.nodes.some((state) => activeOn(state).get(resource) === 'stuck');

const keysOf = (ring: KeyRing | undefined): string =>
  ring === undefined ? 'those of the configuration' : ring.keys.map(({ id, key }) => `${id} ${key.join()}`).join('; ');

const isEqualRecord = (a: Parameters, b: Parameters): boolean => a.value === b.value && a.level === b.level;

/** The CIB with what the DC adds to it before it asks the policy engine. */
function asTheDcAsks(cib: Cib, dc: string | undefined, hasWatchdog: boolean): Cib {
  const dcId = cib.configuration.nodes.find(({ name }) => name === dc)?.id;
  const facts = hasWatchdog
    ? [{ id: 'facts', pairs: [{ id: 'facts-have-watchdog', name: 'have-watchdog', value: 'true' }] }]
    : [];
  return withClusterFacts({
    ...cib,
    header: { ...cib.header, hasQuorum: true, ...(dcId === undefined ? {} : { dcId }) },
    configuration: { ...cib.configuration, options: [...cib.configuration.options, ...facts] },
  });
}

/**
 * Resources whose newest finished operation in the history leaves them running, or stuck: where their stop has failed and
 * nothing fences, they wait for a person, whether they run or not. Fence devices are no services.
 */
function activeOn(state: NodeState | undefined): ReadonlyMap<string, 'running' | 'stuck'> {
  const active = new Map<string, 'running' | 'stuck'>();
  for (const { id, agent, operations } of state?.history ?? []) {
    if (agent.class === 'stonith' || isRemoteAgent(agent)) continue;
    const newest = operations.filter(({ status }) => status !== -1).toSorted((a, b) => b.callId - a.callId)[0];
    if (newest === undefined) continue;
    const { operation, exitCode, status } = newest;
    const runs =
      operation === 'stop' ? exitCode !== 0 : operation === 'monitor' ? exitCode !== 7 : status === 0 && exitCode === 0;
    // A restarted daemon that finds it running keeps its last failure, which holds until somebody cleans up.
    const hasFailedToStop = operations.some(
      (one) => one.operation === 'stop' && one.exitCode !== 0 && one.status !== -1,
    );
    if (runs) active.set(id, hasFailedToStop ? 'stuck' : 'running');
  }
  return active;
}
