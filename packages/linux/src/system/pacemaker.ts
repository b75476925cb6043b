/** Detects a running Pacemaker. Two cluster managers on one machine would each start the same services. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { SystoleError } from '@systole/kernel';

const master = 'pacemakerd';

const networkOf = (pid: string): string => readlinkSync(`/proc/${pid}/ns/net`);

/**
 * Returns a process's name. Returns an empty string if it has exited, or if it is a Pacemaker in another network
 * namespace, which counts as another machine.
 */
function commandOf(pid: string): string {
  try {
    const command = readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
    return command === master && networkOf(pid) !== networkOf('self') ? '' : command;
  } catch {
    return '';
  }
}

/** @throws SystoleError if Pacemaker is running. */
export function refuseBesidePacemaker(commands = (): readonly string[] => readdirSync('/proc').map(commandOf)): void {
  if (!commands().includes(master)) return;
  throw new SystoleError(
    'refused',
    'Pacemaker is running on this machine, and two cluster managers would each start the same services: run systemctl disable --now pacemaker corosync, then start this daemon again; to take over its resources instead, run systole takeover begin',
  );
}
