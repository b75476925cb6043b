/** Creates the daemon's `Takeover` from its configuration. */
import { join } from 'node:path';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import { CommandRedirect } from './command-redirect.ts';
import { Takeover } from './takeover.ts';

/** `path`: the configuration file. `packages`: the installation's package directory. */
export function openTakeover(
  { state, socket, watchdog, disks }: DaemonConfiguration,
  path: string,
  packages: string,
  onProblem: (text: string) => void,
): Takeover {
  const commands = new CommandRedirect({
    commands: '/usr/sbin',
    helpers: join(packages, 'ra', 'helpers'),
    socket,
    script: join(state, 'takeover', 'command'),
  });
  const selfFencing = { hasWatchdog: watchdog !== undefined, hasDisks: disks !== undefined };
  return new Takeover(state, path, selfFencing, { commands, onProblem });
}
