/** What the shell, the API, the console and the simulator ask of a service. It is plain JSON, and `planCommand` turns it into a plan. */
import type { Release } from '@systole/api';
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import type { SeenService } from '../definition/concurrent-edit.ts';
import type { Definition } from '../definition/options.ts';
import {
  needNoHarmfulOmission,
  newRequest,
  partialRequest,
  type Removal,
  type ServiceRequest,
  wholeRequest,
} from '../definition/request.ts';
import { type LoadedService, loadService } from '../definition/stored.ts';
import { usageError } from './planner.ts';

interface Common {
  readonly name: string;
  /** For the status and the history, with its secrets masked. */
  readonly commandLine: string;
  /** The command is refused if it would revert a change that was made after its author saw this. */
  readonly seen?: SeenService;
  /** Relative paths start here. The default is `/`. */
  readonly directory?: string;
  /** The plan will only be shown, so nothing is stored for it. */
  readonly isDryRun?: boolean;
  /** The dry run checks a command that follows immediately, so it may start a stopped database server to inspect it. */
  readonly willApply?: boolean;
  readonly isForced?: boolean;
  /** The author can answer the questions of a plan. */
  readonly mayAsk?: boolean;
}

/** `add` refuses to change a service that exists. `match` adds or changes it, and an option that it omits returns to its default. */
export interface DefineCommand extends Common {
  readonly verb: 'add' | 'match';
  readonly definition: Definition;
}

export interface SetCommand extends Common {
  readonly verb: 'set';
  /** Only the options to change. */
  readonly definition: Definition;
  readonly removals?: readonly Removal[];
  readonly grows?: boolean;
}

export interface ReplaceCommand extends Common {
  readonly verb: 'replace-copy';
  readonly from: string;
  readonly to: string;
  readonly device: string;
}

export interface DeployCommand extends Common {
  readonly verb: 'deploy';
  /** Without it, the service is only restarted. */
  readonly release?: Release;
  /** The other services that get the release. */
  readonly others?: readonly string[];
  readonly node?: string;
  readonly minUptimeMs?: number;
  /** The operator has checked what an interrupted `--once` has done. */
  readonly isOnceChecked?: boolean;
}

export interface PublishCommand extends Common {
  readonly verb: 'publish';
  /** Absolute. The default is all paths of the service. */
  readonly paths?: readonly string[];
  /** The earlier version that takes the place of this node's files. */
  readonly restores?: string;
  /** The command is refused unless the files still have the `digests` of the plan that was shown. */
  readonly reviewed?: Readonly<Record<string, string>>;
}

/** Replaces the data of the service with that of a backup. */
export interface RestoreCommand extends Common {
  readonly verb: 'restore';
  /** Unix time in milliseconds. The default is the latest state. */
  readonly at?: number;
  /** The author has confirmed its preview, so it asks no question. */
  readonly isConfirmed?: boolean;
}

/** Takes a full backup, or tests a restore, outside the schedule. */
export interface BackupCommand extends Common {
  readonly verb: 'backup';
  readonly isTest?: boolean;
}

export type ServiceCommand =
  | DefineCommand
  | SetCommand
  | ReplaceCommand
  | DeployCommand
  | PublishCommand
  | BackupCommand
  | RestoreCommand
  | (Common & { readonly verb: 'remove' | 'restart' | 'run' | 'rotate-password' });

/** The next definition of the service. @throws SystoleError if the command cannot apply to the current one. */
export function requestOf(command: DefineCommand | SetCommand, loaded: LoadedService | undefined): ServiceRequest {
  const { name, definition } = command;
  if (command.verb === 'add') return newRequest(name, definition);
  if (loaded === undefined) return { ...newRequest(name, definition), isWhole: true };
  if (command.verb !== 'set') {
    needNoHarmfulOmission(name, loaded, definition);
    return wholeRequest(name, loaded, definition);
  }
  try {
    return {
      ...partialRequest(name, loaded.current, definition, command.removals),
      ...defined({ grows: command.grows }),
    };
  } catch (error) {
    throw error instanceof SystoleError && error.code === 'invalid' ? usageError(error.message) : error;
  }
}

/** The kind of procedure that the command will probably need. Undefined if it needs none, and so must not wait for a turn. */
export function turnKindOf(command: ServiceCommand, configuration: Configuration): string | undefined {
  const service = servicesOfConfiguration(configuration).find(({ name }) => name === command.name);
  switch (command.verb) {
    case 'backup':
    case 'run':
      return undefined;
    case 'restart':
      return 'deploy';
    case 'deploy':
      return command.release === undefined ? 'deploy' : 'service-release';
    case 'publish':
    case 'replace-copy':
    case 'restore':
    case 'rotate-password':
      return `service-${command.verb}`;
    case 'remove':
      return service && (service.volume === undefined ? 'service-remove' : 'service-remove-volume');
    case 'add':
    case 'match':
    case 'set': {
      if (service === undefined && command.verb === 'set') return undefined;
      const { storage, named } = requestOf(command, service && loadService(configuration, service));
      if (storage !== undefined) return 'service-replicate';
      if (service === undefined && command.definition.database !== undefined) return 'service-database';
      if (service === undefined || command.verb === 'add') return 'service-add';
      return named.size === 0 ? undefined : 'service-set';
    }
  }
}
