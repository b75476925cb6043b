/**
 * The paths that concern agents: where they are searched for, their state directory, the daemon's socket, and the
 * directory for address announcements.
 */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { type AgentPlaces, type ReplicaPlaces, searchedFirst, standardPlaces } from '@systole/ra';
import type { DaemonConfiguration } from '../configuration/configuration.ts';
import { type Announcements, serveAnnouncements } from './announcer/announcement-directory.ts';
import type { Logger } from '@systole/linux/system/log';

/** Starts serving the agents' address announcements. */
export const startAnnouncer = (log: Logger): Promise<Announcements> =>
  serveAnnouncements(join(agentStateDirectory(), 'announcements'), log);

/** Builds the agent paths. `packages` is the directory that contains Systole's own agents. */
export function agentPlaces(
  { agents, socket, environment }: Pick<DaemonConfiguration, 'agents' | 'socket' | 'environment'>,
  packages: string,
  announcer: Announcements | undefined,
): AgentPlaces {
  const standard = standardPlaces({ ra: join(packages, 'ra'), stonith: join(packages, 'stonith') });
  return {
    ...searchedFirst(agents, standard),
    socket,
    inherited: environment,
    node: process.execPath,
    alertSender: ownProgram(packages, 'alert-sender'),
    agentState: agentStateDirectory(),
    ...(announcer?.directory === undefined ? {} : { announcements: announcer.directory }),
  };
}

/** The directory in which the executor for bundle replicas is installed. */
export const runtimesIn = (state: string): string => join(state, 'container');

export function replicaPlaces(
  { state, run }: Pick<DaemonConfiguration, 'state' | 'run'>,
  packages: string,
): ReplicaPlaces {
  const sockets = join(run, 'bundles');
  return {
    sockets,
    starter: [process.execPath, '--', ownProgram(packages, 'start-replica'), runtimesIn(state), sockets],
  };
}

/** The path of one of the daemon's programs, in a build or in a source checkout. */
const ownProgram = (packages: string, name: string): string =>
  ['src', 'bin'].map((directory) => join(packages, 'daemon', directory, `${name}.js`)).find(existsSync) ?? '';

/** Creates the directory in which agents keep state that must not survive a reboot. They expect it to exist. */
export function agentStateDirectory(): string {
  const directory = process.env['HA_RSCTMP'] ?? '/run/resource-agents';
  try {
    mkdirSync(directory, { recursive: true });
  } catch (error) {
    process.stderr.write(`systoled: ${(error as Error).message}; agents that keep state there will fail\n`);
  }
  return directory;
}

/** The command line that runs `systole` with this configuration file, from a checkout or from a build. */
export function shellCommand(packages: string, configuration: string): readonly string[] {
  const source = join(packages, 'cli', 'bin', 'systole.js');
  return [
    process.execPath,
    '--',
    existsSync(source) ? source : join(packages, '..', 'bin', 'systole'),
    '--config',
    configuration,
  ];
}
