/**
 * S74: a deploy never stops the instance that has the address, and restarts a single instance in place. One that reports success has
 * restarted every instance.
 */
import { resourceIdOf } from '@systole/cib';
import { firstMachines } from '../../plan/machine-numbers.ts';
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';

export function deploysKeepServing({ resources, nodes }: ClusterSettings): readonly Law[] {
  const address = resources.find(({ follows }) => follows !== undefined);
  if (address === undefined) return [];
  const server = serverOf(resources, address.follows);
  const startedAt = new Map<number, number>();
  /** When each machine's latest command began. */
  const commands = new Map<number, { readonly at: number; readonly mustSucceed: boolean }>();
  /** Only bad releases and deploys have happened. Any other fault may stop an instance, or make a deploy skip it. */
  let isUndisturbed = true;
  const see: Law['see'] = (event, world) => {
    const has = (machine: number, id: string): boolean =>
      world.running(machine).some(({ instance }) => resourceIdOf(instance) === id);
    if (event.type === 'fault') {
      const { fault } = event;
      if (fault.kind === 'operator' && fault.command.type === 'deploy')
        commands.set(fault.command.node, {
          at: commands.get(fault.command.node)?.at ?? world.now,
          mustSucceed: fault.command.mustSucceed === true,
        });
      else isUndisturbed &&= fault.kind === 'agent' && fault.fault.operation === 'start';
    }
    if (event.type === 'service' && event.resource === server && event.after === 'started')
      startedAt.set(event.machine, world.now);
    if (!isUndisturbed) return undefined;
    if (
      event.type === 'service' &&
      event.resource === server &&
      event.after === 'stopping' &&
      has(event.machine, address.id)
    )
      return `${server} is stopped on ${world.nameOf(event.machine)}, which still has ${address.id}`;
    if (
      event.type === 'service' &&
      event.resource === address.id &&
      event.before === 'stopped' &&
      commands.size > 0 &&
      !has(event.machine, server)
    )
      return `${address.id} moves to ${world.nameOf(event.machine)}, where ${server} is not running`;
    if (event.type !== 'answered' || event.text !== `service deploy ${address.follows}`) return undefined;
    const { at = 0, mustSucceed = false } = commands.get(event.machine) ?? {};
    commands.delete(event.machine);
    if (event.problem !== undefined)
      return mustSucceed ? `the deploy of a good release has failed: ${event.problem}` : undefined;
    const old = firstMachines(nodes).find((machine) => (startedAt.get(machine) ?? 0) < at);
    return old === undefined
      ? undefined
      : `the deploy has succeeded, but ${world.nameOf(old)} still runs the old release`;
  };
  return [
    { id: 'S74', statement: 'a deploy of a good or a bad release does not interrupt a hot standby service', see },
  ];
}

/** After a fault has ended, the cluster has recovered within this time. */
const RECOVERY_MS = 30_000;

export function deploysRestartInPlace({ resources }: ClusterSettings): readonly Law[] {
  const singles = resources.filter(({ kind, service }) => kind === 'group' && service !== undefined);
  return singles.map(({ id }): Law => {
    const server = serverOf(resources, id);
    let last: { readonly machine: number; readonly at: number } | undefined;
    const commands = new Map<number, { readonly at: number; readonly mustSucceed: boolean }>();
    let disturbedUntil = -Infinity;
    const see: Law['see'] = (event, world) => {
      if (event.type === 'quiet') disturbedUntil = Infinity;
      if (event.type === 'fault') {
        const { fault } = event;
        if (fault.kind !== 'operator' || fault.command.type !== 'deploy')
          disturbedUntil = Math.max(
            disturbedUntil,
            world.now + ('forMs' in fault ? fault.forMs : Infinity) + RECOVERY_MS,
          );
        else if (fault.command.resource === id)
          commands.set(fault.command.node, {
            at: commands.get(fault.command.node)?.at ?? world.now,
            mustSucceed: fault.command.mustSucceed === true,
          });
      }
      if (event.type === 'service' && event.resource === server && event.after === 'started') {
        const from = last?.machine ?? event.machine;
        last = { machine: event.machine, at: world.now };
        if (from !== event.machine && commands.size > 0 && world.now > disturbedUntil)
          return `a deploy has moved ${id} from ${world.nameOf(from)} to ${world.nameOf(event.machine)}`;
      }
      if (event.type !== 'answered' || event.text !== `service deploy ${id}`) return undefined;
      const { at = 0, mustSucceed = false } = commands.get(event.machine) ?? {};
      commands.delete(event.machine);
      if (event.problem !== undefined)
        return mustSucceed && at > disturbedUntil
          ? `the deploy of a good release has failed: ${event.problem}`
          : undefined;
      return (last?.at ?? 0) < at ? `the deploy has succeeded, but ${id} still runs the old release` : undefined;
    };
    return { id: 'S74', statement: 'a deploy restarts a single instance in place', see };
  });
}
