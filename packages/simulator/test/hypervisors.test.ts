import { describe, expect, test } from 'vitest';
import { Agents } from '../src/world/services/agents.ts';
import { EventQueue } from '../src/determinism/event-queue.ts';
import { Hypervisors } from '../src/world/services/hypervisors.ts';
import { Services } from '../src/world/services/services.ts';

const vm = { instance: 'vm', agent: 'sim:service', parameters: { address: '0' } };

/** `vm` runs on machine 1; machine 2 is named n2. */
function start(seed = 1) {
  const events = new EventQueue();
  const services = new Services(() => undefined);
  const asleep = new Set<number>();
  const machineOf = (name: string): number => Number(name.slice(1));
  const isAwake = (machine: number): boolean => !asleep.has(machine);
  const boots = new Map<number, number>();
  const bootsOf = (machine: number): number => boots.get(machine) ?? 1;
  const agents = new Agents(seed, services, new Hypervisors({ seed, events, services, machineOf, isAwake, bootsOf }));
  agents.begin(1, vm, 'start').end();
  const pass = (ms: number): void => {
    const until = events.now + ms;
    while (events.step(until));
  };
  const places = (): readonly number[] => services.where('vm').map(({ machine }) => machine);
  return { agents, services, asleep, boots, pass, places };
}

describe('a migrating virtual machine', () => {
  test('runs on exactly one machine at all times, and reaches its target before the agent exits', () => {
    const { agents, pass, places } = start();
    const sending = agents.begin(1, vm, 'migrate_to', 'n2');
    expect(places()).toEqual([1]);
    pass((sending.durationMs ?? 0) - 1);
    expect(places()).toEqual([2]);
    expect(sending.end().code).toBe(0);
    expect(agents.begin(2, vm, 'migrate_from').end().code).toBe(0);
    expect(agents.begin(1, vm, 'monitor').end().code).toBe(7);
  });

  test.for([1, 2])('stays on its source if machine %i is paused at the switchover', (machine) => {
    const { agents, asleep, pass, places } = start();
    const sending = agents.begin(1, vm, 'migrate_to', 'n2');
    asleep.add(machine);
    pass(sending.durationMs ?? 0);
    expect(places()).toEqual([1]);
    expect(sending.end().code).toBe(1);
  });

  test('stays on its source if the target reboots meanwhile', () => {
    const { agents, boots, pass, places } = start();
    const { durationMs = 0 } = agents.begin(1, vm, 'migrate_to', 'n2');
    boots.set(2, 2);
    pass(durationMs);
    expect(places()).toEqual([1]);
  });

  test('is not moved by a switchover that was scheduled before its restart', () => {
    const { agents, services, pass, places } = start();
    const { durationMs = 0 } = agents.begin(1, vm, 'migrate_to', 'n2');
    services.powerOff(1);
    agents.begin(1, vm, 'start').end();
    pass(durationMs);
    expect(places()).toEqual([1]);
  });

  test('stays on exactly one of the two machines if its agent is killed', () => {
    const ends = Array.from({ length: 20 }, (_, seed) => {
      const { agents, pass, places } = start(seed);
      const { interrupt, durationMs = 0 } = agents.begin(1, vm, 'migrate_to', 'n2');
      interrupt();
      const at = places();
      pass(durationMs);
      expect(places()).toEqual(at);
      return at.join(' ');
    });
    expect(new Set(ends)).toEqual(new Set(['1', '2']));
  });
});
