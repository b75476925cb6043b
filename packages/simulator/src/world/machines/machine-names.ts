/** Machine numbers and names. */

import { bundleId, firstGuest, firstRemote, firstReplica, furtherRemotes } from '../../plan/machine-numbers.ts';

/**
 * Copies are numbered from here: machine 42 is a copy of machine 2, with the same name, disk and key but its own
 * address.
 */
export const firstCopy = 40;

/** Includes guest nodes. */
export const isRemoteMachine = (machine: number): boolean =>
  (machine > firstRemote && machine < firstCopy) || machine > firstReplica;

const isReplica = (machine: number): boolean => machine > firstReplica && machine <= furtherRemotes;

/** A guest machine runs as a service on a member, and has power while that service runs. */
export const isGuestMachine = (machine: number): boolean =>
  (machine > firstGuest && machine < firstCopy) || isReplica(machine);

export const isCopy = (machine: number): boolean => machine >= firstCopy && machine <= firstReplica;

export function machineName(machine: number): string {
  if (isReplica(machine)) return `${bundleId}-${machine - firstReplica - 1}`;
  if (isGuestMachine(machine)) return `g${machine - firstGuest}`;
  if (!isRemoteMachine(machine)) return `n${machine}`;
  return `r${machine - (machine > furtherRemotes ? furtherRemotes : firstRemote)}`;
}
