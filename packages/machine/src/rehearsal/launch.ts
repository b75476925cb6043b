/** What the start of a unit or a command needs from the machine. */
import type { Units } from '@systole/diagnostics/findings/unit-facts';

export interface Launch {
  /** Present for a unit. */
  readonly unit?: { readonly name: string; readonly loadState: string };
  /** The account that must exist. */
  readonly user?: string | undefined;
  /** That account's own permissions decide what the service can access. A unit can get others from systemd. */
  readonly hasPlainAccess: boolean;
  readonly directory?: string | undefined;
  /** systemd may create the directory, for `RuntimeDirectory=`, `StateDirectory=` and similar settings. */
  readonly mayCreateDirectory?: boolean;
  /** A path, or a name to search for. Absent if only a shell can tell what runs. */
  readonly program?: string | undefined;
  readonly args: readonly string[];
  readonly environmentFiles: readonly string[];
  /** It has another environment file, which cannot be read on this node. */
  readonly hasUnknownEnvironment?: boolean;
  /** Assignments in shell syntax. */
  readonly environment?: string | undefined;
}

interface Command extends Pick<Launch, 'user' | 'directory' | 'environment'> {
  readonly command: string;
  readonly environmentFile?: string | undefined;
}

export function launchOfCommand({ command, user, directory, environment, environmentFile }: Command): Launch {
  const [first = '', ...args] = command.split(/\s+/);
  return {
    user: user || undefined,
    hasPlainAccess: true,
    directory: directory || undefined,
    program: /^[\w./+-]+$/.test(first) ? first : undefined,
    args,
    environmentFiles: environmentFile ? [environmentFile] : [],
    environment,
  };
}

/** Undefined if systemd has not described the unit. */
export function launchOfUnit(name: string, units: Units): Launch | undefined {
  const unit = units.get(name);
  if (unit === undefined) return undefined;
  const { loadState, user, hasPlainAccess, directory, program, command = '', environmentFiles, isConfined } = unit;
  return {
    unit: { name, loadState },
    user,
    hasPlainAccess,
    args: command.split(' ').slice(1),
    environmentFiles,
    // A unit with its own root directory has other files than the machine.
    ...(!isConfined && {
      directory,
      mayCreateDirectory: /^\/(?:run|var\/(?:lib|cache|log))\//.test(directory ?? ''),
      program,
    }),
  };
}
