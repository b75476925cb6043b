/** S85: an edit or a restart of a hot standby goes one instance at a time, stops at a failure, and otherwise reaches all. */
import { resourceIdOf } from '@systole/cib';
import { firstMachines } from '../../plan/machine-numbers.ts';
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

const MIN_UPTIME_MS = 4000;
/** A roll through four nodes fits into this time. */
const ROLL_MS = 60_000;
/** A stop may have been ordered just before a node was lost, or before the cluster could notice that. */
const NOTICE_MS = 5000;

export function restartsRoll({ resources, nodes }: ClusterSettings): readonly Law[] {
  const address = resources.find(({ follows }) => follows !== undefined);
  if (address === undefined) return [];
  const server = serverOf(resources, address.follows);
  const all = firstMachines(nodes);
  const copyOn = (world: TrueWorld, machine: number, id: string) =>
    world.running(machine).find(({ instance, state }) => resourceIdOf(instance) === id && state === 'started');
  const startedAt = new Map<number, number>();
  /** The latest command, until its roll has been checked. */
  let command: { readonly at: number; readonly isRestart: boolean } | undefined;
  let [value, isActive, faultAt, faultsUntil] = [0, false, -Infinity, -Infinity];
  const leaving = new Map<number, number>();

  const unfinished = (world: TrueWorld, { at, isRestart }: NonNullable<typeof command>): string | undefined => {
    if (value < 0 || at < faultsUntil + NOTICE_MS || faultAt > at) return undefined;
    const old = all.find(
      (machine) =>
        copyOn(world, machine, server)?.parameters.value !== String(value) ||
        (isRestart && (startedAt.get(machine) ?? 0) < at),
    );
    return old === undefined ? undefined : `the roll has not reached ${world.nameOf(old)} after ${ROLL_MS / 1000} s`;
  };

  const unsafeStop = (world: TrueWorld, machine: number): string | undefined => {
    const { now } = world;
    if (now < (leaving.get(machine) ?? 0) || now < faultAt + NOTICE_MS) return undefined;
    const stopped = `${server} is stopped on ${world.nameOf(machine)}`;
    const others = all.filter((one) => one !== machine);
    const running = others.filter((one) => copyOn(world, one, server) !== undefined);
    // The operator may restart the only instance that a node fault has left.
    if (running.length === 0 && command?.isRestart === true && command.at < faultsUntil && command.at > faultAt)
      return undefined;
    if (running.length === 0) return `${stopped}, although no other instance is running`;
    if (copyOn(world, machine, address.id) !== undefined) return `${stopped}, which still has ${address.id}`;
    if (faultAt > -Infinity || now < (command?.at ?? 0) + 1000) return undefined;
    if (running.length < others.length) return `${stopped}, although another instance is down`;
    const isYoung = (one: number): boolean =>
      now - (startedAt.get(one) ?? 0) < MIN_UPTIME_MS && (startedAt.get(one) ?? 0) > (command?.at ?? 0) + NOTICE_MS;
    return others.some(isYoung) ? `${stopped}, although another instance has only just started` : undefined;
  };

  const see: Law['see'] = (event, world) => {
    const { now } = world;
    if (event.type === 'quiet') [isActive, command] = [false, undefined];
    if (event.type === 'fault') {
      const { fault } = event;
      const given = fault.kind === 'operator' ? fault.command : undefined;
      if (
        (given?.type === 'parameter' || given?.type === 'begin') &&
        [server, address.follows].includes(given.resource)
      ) {
        if (given.type === 'parameter') value = given.value;
        [isActive, command] = [true, { at: now, isRestart: given.type === 'begin' }];
      } else {
        const until = now + ('forMs' in fault ? fault.forMs : 0);
        [faultAt, faultsUntil] = [now, Math.max(faultsUntil, until + ROLL_MS / 3)];
        if ('node' in fault) leaving.set(fault.node, until + ROLL_MS / 3);
      }
    }
    if (event.type === 'service' && event.resource === server) {
      if (event.after === 'started') startedAt.set(event.machine, now);
      if (isActive && event.after === 'stopping') return unsafeStop(world, event.machine);
    }
    if (command === undefined || now < command.at + ROLL_MS) return undefined;
    const problem = unfinished(world, command);
    command = undefined;
    return problem;
  };
  return [{ id: 'S85', statement: 'an edit or a restart of a hot standby goes one instance at a time', see }];
}
