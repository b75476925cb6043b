/** Options of the `service` commands. */
import { flagOf, isRepeatable, type OptionKey, optionKeys, serviceOptions } from '@systole/services/definition/options';

type Row = readonly [syntax: string, description: string, use?: 'repeatable'];

export function rowsOf(key: OptionKey): readonly Row[] {
  const { flag, choices, value = choices?.join('|'), help, helpIfOff } = serviceOptions[key];
  if (flag === false) return [];
  const syntax = `--${flagOf(key)}${value === undefined ? '' : ` ${value}`}`;
  if (isRepeatable(key)) return [[syntax, `${help}; may be repeated`, 'repeatable']];
  return [[syntax, help], ...(helpIfOff === undefined ? [] : [[`--no-${flagOf(key)}`, helpIfOff] as const])];
}

export const addOptions = optionKeys.flatMap(rowsOf);

export const setOptions = [
  ...addOptions,
  ['--grow', 'grow the replicated volume, after you have enlarged its disks on both nodes'],
  [
    '--unset OPTION[=VALUE]',
    'remove a setting, such as check, or one of its values, such as ip=10.0.0.100 or env=PORT; may be repeated',
    'repeatable',
  ],
] as const;

export const deployOptions = [
  ['--run COMMAND', 'the shell command that installs the release on one node, from any earlier state'],
  [
    '--once COMMAND',
    'with --run: a shell command, such as a migration, that runs on one node before the first restart',
  ],
  ['--once-checked', 'with --run: confirm that you have checked the effects of an interrupted --once'],
  [
    '--test CHECK',
    'with --run: a command that must pass on each instance after its restart, or a URL that must respond on each instance that serves it',
  ],
  ['--undo COMMAND', 'with --run: the shell command that returns a node to the previous release'],
  ['--node NODE', 'restart only the instance on this node'],
  [
    '--min-uptime DURATION',
    'how long a restarted instance must stay healthy before the next one is restarted (default: 5s, or the monitor interval plus 3s)',
  ],
] as const;

export const verifyOptions = [
  ['--source NODE', 'the node whose copy is correct: if the copies differ, repair the other one'],
] as const;

export const serviceBackupOptions = [['--test', 'test a restore of the latest backup instead']] as const;

export const serviceRestoreOptions = [
  ['--at TIME', "the time to restore to, in the cluster's time zone unless it has an offset (default: the latest)"],
  ['--replace', "replace the service's data, instead of restoring a copy on this node"],
  ['--discard', "stop and delete this node's copy"],
] as const;
