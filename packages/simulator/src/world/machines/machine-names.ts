/** How machines are numbered and named. */

import { bundleId, firstGuest, firstRemote, firstReplica, furtherRemotes } from '../../plan/machine-numbers.ts';

/** Machines from this number on are copies: 42 of machine 2, with its name, disk and key, and an address of its own. */
export const firstCopy = 40;

/** Guest nodes as well. */
export const isRemoteMachine = (machine: number): boolean =>
  (machine > firstRemote && machine < firstCopy) || machine > firstReplica;

const isReplica = (machine: number): boolean => machine > firstReplica && machine <= furtherRemotes;

/** It runs as a service of a member, and has power as long as that runs. */
export const isGuestMachine = (machine: number): boolean =>
  (machine > firstGuest && machine < firstCopy) || isReplica(machine);

export const isCopy = (machine: number): boolean => machine >= firstCopy && machine <= firstReplica;

export function machineName(machine: number): string {
  if (isReplica(machine)) return `${bundleId}-${machine - firstReplica - 1}`;
  if (isGuestMachine(machine)) return `g${machine - firstGuest}`;
  if (!isRemoteMachine(machine)) return `n${machine}`;
  return `r${machine - (machine > furtherRemotes ? furtherRemotes : firstRemote)}`;
}
