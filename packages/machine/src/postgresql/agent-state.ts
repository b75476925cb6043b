/** Where `ocf:systole:pgsql` keeps its state on this node (`ra/agents/pgsql/state.sh`). */
import { lstatSync } from 'node:fs';
import process from 'node:process';

/** The directory that survives a reboot, and the one that does not. */
export const agentDirectories = (resource: string): readonly [string, string] => [
  `/var/lib/pgsql/systole-${resource}`,
  `${process.env['HA_RSCTMP'] ?? '/run/resource-agents'}/pgsql-${resource}`,
];

/** The agent keeps this record on every node that has been part of the pair. */
export const hasRecord = (resource: string): boolean =>
  lstatSync(`${agentDirectories(resource)[0]}/record`, { throwIfNoEntry: false }) !== undefined;
