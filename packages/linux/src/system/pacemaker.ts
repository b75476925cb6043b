/** Whether Pacemaker manages this machine: two managers would each start the same services. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { SystoleError } from '@systole/kernel';

const master = 'pacemakerd';

const networkOf = (pid: string): string => readlinkSync(`/proc/${pid}/ns/net`);

/** Empty for what has ended, and for what runs in a container with a network of its own: that is another machine's. */
function commandOf(pid: string): string {
  try {
    const command = readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
    return command === master && networkOf(pid) !== networkOf('self') ? '' : command;
  } catch {
    return '';
  }
}

/** @throws SystoleError where Pacemaker runs. */
export function refuseBesidePacemaker(commands = (): readonly string[] => readdirSync('/proc').map(commandOf)): void {
  if (!commands().includes(master)) return;
  throw new SystoleError(
    'refused',
    'Pacemaker runs on this machine, and two managers would each start the same services: systemctl disable --now pacemaker corosync, then start this daemon again; to take over what it runs: systole takeover begin',
  );
}
