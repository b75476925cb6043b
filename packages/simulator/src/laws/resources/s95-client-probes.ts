/**
 * S95: no member's status calls a service healthy for longer than a check interval and its confirmation while no client is served.
 * S96: a fault of the ports restarts and fences nothing, and an observer's own fault moves nothing.
 */
import { resourceIdOf } from '@systole/cib';
import { clientServices } from '../../plan/client-services.ts';
import type { Fault } from '../../plan/fault.ts';
import { firstMachines } from '../../plan/machine-numbers.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';

const SAMPLE_MS = 250;
/** The interval of 5 s, three attempts of 2 s with 1 s between them, and a second to publish the result. */
const HEALTHY_MAX_MS = 14_000;

export const clientProbeLaws = (settings: ClusterSettings): readonly Law[] =>
  settings.resources.some(({ ip }) => ip !== undefined) ? [healthyMeansServed(settings), probesDoNoHarm(settings)] : [];

function healthyMeansServed(settings: ClusterSettings): Law {
  const services = clientServices(settings);
  /** By service and machine. */
  const wrongSince = new Map<string, number>();
  let sampleAt = Infinity;
  let hasLostMember = false;
  const see: Law['see'] = (event, world) => {
    const { now } = world;
    if (event.type === 'fault') sampleAt = Math.min(sampleAt, now);
    if (event.type === 'fault') hasLostMember ||= event.fault.kind !== 'port' && event.fault.kind !== 'agent';
    if (now < sampleAt) return undefined;
    sampleAt = now + SAMPLE_MS;
    for (const service of services) {
      const isServed = world.servesClients(service);
      for (const machine of firstMachines(settings.nodes)) {
        const key = `${service.name} ${machine}`;
        const row = isServed ? undefined : world.serviceRows(machine).find(({ name }) => name === service.name);
        // The members that had reached it may be gone, and the status must then say that it has no evidence.
        const isUnverified = row?.clients?.state === 'unverified' && hasLostMember;
        if (row?.state !== 'healthy' || isUnverified) wrongSince.delete(key);
        else if (!wrongSince.has(key)) wrongSince.set(key, now);
        const forMs = now - (wrongSince.get(key) ?? now);
        if (forMs > HEALTHY_MAX_MS)
          return `${world.nameOf(machine)} has called ${service.name} healthy for ${forMs} ms, in which no client was served`;
      }
    }
    return undefined;
  };
  return { id: 'S95', statement: 'a service is not called healthy while no client is served', see };
}

function probesDoNoHarm(settings: ClusterSettings): Law {
  const moving = new Set(clientServices(settings).flatMap((one) => (one.isHotStandby ? (one.address?.id ?? []) : [])));
  const faults: Fault[] = [];
  let isOver = false;
  const see: Law['see'] = (event, world) => {
    if (event.type === 'fault') faults.push(event.fault);
    isOver ||= event.type === 'quiet';
    if (isOver || (event.type !== 'power' && event.type !== 'service')) return undefined;
    if (faults.length === 0 || faults.some(({ kind }) => kind !== 'port')) return undefined;
    if (event.type === 'power') return `${world.nameOf(event.machine)} lost power after a fault of a port`;
    if (event.after !== 'stopping') return undefined;
    const isObserverFault = faults.every((one) => one.kind === 'port' && one.fault === 'blocksOutgoing');
    if (moving.has(resourceIdOf(event.instance)) && !isObserverFault) return undefined;
    return `${event.instance} was stopped on ${world.nameOf(event.machine)} after a fault of ${isObserverFault ? 'an observer' : 'a port'}`;
  };
  return {
    id: 'S96',
    statement: "client probes move only a hot standby's address, and not for an observer's fault",
    see,
  };
}
