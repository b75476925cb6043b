/**
 * Kills a service whose lease has expired. It does not wait, because a process may be blocked in a write. Only its stop ends a timer,
 * a socket, a container, or whatever a launcher has started.
 */
import { constants } from 'node:os';
import type { Operation } from './operation.ts';
import { processesByName, signalAll } from './processes.ts';
import { findFollowers, findParts, ownedUnits } from './relations.ts';
import { refuseStarts } from './start-locks.ts';
import { isLauncher, isService, namesOf, runsContainer, type Unit } from './unit.ts';

/** The processes are suspended first, because systemd may be slow to respond. */
async function killProcesses(op: Operation, name: string): Promise<Unit> {
  signalAll(processesByName(name), 'SIGSTOP');
  const unit = await op.unit(name);
  if (isService(unit) && !isLauncher(unit) && !runsContainer(unit))
    await op.signal(name, 'all', constants.signals.SIGKILL);
  else signalAll(processesByName(name), 'SIGCONT');
  return unit;
}

export async function kill(op: Operation, name: string): Promise<void> {
  const unit = await killProcesses(op, name);
  const { followers, triggered } = await findFollowers(op, unit);
  refuseStarts(op, namesOf([...ownedUnits(unit, await findParts(op, unit)), ...triggered]));
  await Promise.all(followers.map((one) => killProcesses(op, one.name)));
  await Promise.all(namesOf([unit, ...triggered]).map((one) => op.queueStop(one)));
}
