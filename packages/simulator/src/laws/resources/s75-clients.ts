/**
 * S75: while a healthy node could serve, no fault of another node costs the clients more than a failover.
 *
 * An *incident* lasts until all nodes have been healthy for a while. The time in which a client's requests fail is summed over
 * the whole incident, so repeated short outages count too.
 */
import { resourceIdOf } from '@systole/cib';
import type { Fault } from '../../plan/fault.ts';
import { firstMachines } from '../../plan/machine-numbers.ts';
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

const SAMPLE_MS = 50;
const CALM_MS = 15_000;
/** The allowance if the faulty node did not have the address. Half of a pair takes it before it can know better. */
const STANDBY_MS = { pair: 1500, other: 0 };
/** The loss is noticed, the two sides of a pair contend, and the address is started. */
const FAILOVER_MS = 5000;
/** As for S73, plus the first failure of a flapping check, which is tolerated. */
const CHECK_FAILOVER_MS = 17_000;

interface Incident {
  readonly holders: readonly number[];
  readonly victims: Set<number>;
  readonly kinds: Set<Fault['kind']>;
  readonly failedMs: Map<string, number>;
  lastAt: number;
}

function victimsOf(fault: Fault, all: readonly number[]): readonly number[] {
  if (fault.kind === 'agent') return fault.fault.machine === undefined ? all : [fault.fault.machine];
  if (fault.kind === 'partition') return fault.side;
  return 'node' in fault ? [fault.node] : all;
}

export function clientsAreServed({ resources, nodes, quorum }: ClusterSettings): readonly Law[] {
  const address = resources.find(({ follows }) => follows !== undefined);
  if (address === undefined) return [];
  const server = serverOf(resources, address.follows);
  const all = firstMachines(nodes);
  const warmUpMs = resources.find(({ id }) => id === address.follows)?.warmUpMs ?? 0;
  const runs = (world: TrueWorld, machine: number, id: string): boolean =>
    world.running(machine).some((one) => resourceIdOf(one.instance) === id && one.state === 'started' && !one.isFailed);
  const faults: { readonly victims: readonly number[]; readonly isOfService: boolean; readonly until: number }[] = [];
  const downAt = new Map<number, number>();
  let incident: Incident | undefined;
  let [sampledAt, isOver] = [0, false];

  const see: Law['see'] = (event, world) => {
    const { now } = world;
    const current = (): Incident =>
      (incident ??= {
        holders: all.filter((machine) => runs(world, machine, address.id)),
        victims: new Set(),
        kinds: new Set(),
        failedMs: new Map(),
        lastAt: now,
      });
    if (event.type === 'fault') {
      const { fault } = event;
      const until = now + ('forMs' in fault ? fault.forMs : 0);
      faults.push({ victims: victimsOf(fault, all), isOfService: fault.kind === 'agent', until });
      current().kinds.add(fault.kind);
      for (const machine of victimsOf(fault, all)) current().victims.add(machine);
    }
    isOver ||= event.type === 'quiet';
    if (isOver || now < sampledAt + SAMPLE_MS) return undefined;
    const sinceSampleMs = now - sampledAt;
    sampledAt = now;

    for (const machine of all) if (!runs(world, machine, server)) downAt.set(machine, now);
    const faultsOn = (machine: number) => faults.filter((one) => now < one.until && one.victims.includes(machine));
    const serves = (machine: number): boolean =>
      now - (downAt.get(machine) ?? 0) > warmUpMs && faultsOn(machine).every(({ isOfService }) => !isOfService);
    const unhealthy = all.filter((machine) => !serves(machine) || faultsOn(machine).length > 0);
    for (const machine of unhealthy) current().victims.add(machine);
    if (unhealthy.length > 0) current().lastAt = now;
    if (incident !== undefined && now - incident.lastAt > CALM_MS) incident = undefined;

    const { holders, victims, kinds, failedMs } = current();
    // ARP does not tell whether the service works on a holder that only the heartbeats cannot reach.
    const isHidden = kinds.has('partition') && kinds.size > 1 && nodes === 2;
    const destinations = world.clientDestinations();
    if (victims.size > 1 || isHidden) return undefined;
    const failoverMs = kinds.has('agent') ? CHECK_FAILOVER_MS : FAILOVER_MS;
    const isStandby = holders.length === 1 && !holders.some((holder) => victims.has(holder));
    const allowedMs = isStandby ? STANDBY_MS[quorum === 'twoNode' ? 'pair' : 'other'] : failoverMs;
    for (const [client, machine] of destinations) {
      if (machine !== undefined && serves(machine)) continue;
      const totalMs = (failedMs.get(client) ?? 0) + sinceSampleMs;
      failedMs.set(client, totalMs);
      const cause = [...victims].map((victim) => ` after a fault of ${world.nameOf(victim)}`).join('');
      if (totalMs > allowedMs) return `the requests of a ${client} have failed for ${totalMs} ms${cause}`;
    }
    return undefined;
  };
  return [{ id: 'S75', statement: 'no fault of one node costs the clients more than a failover', see }];
}
