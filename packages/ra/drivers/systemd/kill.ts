/**
 * Kills a service whose lease has expired. It does not wait, because a process may be blocked in a write. Only its stop ends a timer,
 * a socket, a container, or whatever a launcher has started.
 */
import { constants } from 'node:os';
import { recordedParts } from './markers.ts';
import type { Operation } from './operation.ts';
import { processesOf, signalAll } from './processes.ts';
import { findFollowers, findParts, ownedUnits } from './relations.ts';
import { refuseStarts } from './start-locks.ts';
import { isLauncher, isService, namesOf, runsContainer, type Unit } from './unit.ts';

const isKillable = (unit: Unit): boolean => isService(unit) && !isLauncher(unit) && !runsContainer(unit);

/** The processes are suspended first, because systemd may be slow to respond. */
async function killProcesses(op: Operation, unit: Unit): Promise<void> {
  signalAll(processesOf(unit), 'SIGSTOP');
  await op.signal(unit.name, 'all', constants.signals.SIGKILL);
}

export async function kill(op: Operation, name: string): Promise<void> {
  const unit = await op.unit(name);
  // The script `systemd-unit` has suspended the unit's processes, and some units need them for their stop.
  if (isKillable(unit)) await killProcesses(op, unit);
  else signalAll(processesOf(unit), 'SIGCONT');
  const { followers, triggered } = await findFollowers(op, unit);
  refuseStarts(op, namesOf([...ownedUnits(unit, await findParts(op, unit)), ...triggered]));
  const killable = followers.filter(isKillable);
  await Promise.all(killable.map((one) => killProcesses(op, one)));
  // The script has suspended the recorded parts too.
  const spared = recordedParts(name).filter((part) => !namesOf(killable).includes(part));
  signalAll((await op.units(spared)).flatMap(processesOf), 'SIGCONT');
  await Promise.all(namesOf([unit, ...triggered]).map((one) => op.queueStop(one)));
}
