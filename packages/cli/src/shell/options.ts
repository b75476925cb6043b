/** Global options. They may appear anywhere on the command line before `--`. */
import { defined } from '@systole/kernel';
import { durationArgument } from './arguments.ts';
import { refuseConflicts } from './command-options.ts';
import { UsageError } from './failure.ts';

export interface GlobalOptions {
  readonly socket?: string;
  readonly config?: string;
  readonly format: 'text' | 'json';
  /** If set, wait for the command's effect, with this timeout. */
  readonly waitMs?: number;
  /** Do not prompt for confirmation. */
  readonly isForced: boolean;
  /** Show what would change, and change nothing. */
  readonly isDryRun: boolean;
  /** A script to run. */
  readonly file?: string;
  /** The shadow copy to work on. */
  readonly cib?: string;
  /** Overrides the `output` colour setting for this invocation. */
  readonly display?: string;
  readonly wantsHelp: boolean;
  readonly wantsVersion: boolean;
}

/** Default timeout of `--wait`; `--wait=SECONDS` overrides it. */
const WAIT_MS = 3_600_000;

/** Maps each option that takes a value to its field. */
const withValue: Readonly<Record<string, 'socket' | 'config' | 'format' | 'file' | 'cib' | 'display'>> = {
  '--socket': 'socket',
  '--config': 'config',
  '--format': 'format',
  '--file': 'file',
  '-f': 'file',
  '--cib': 'cib',
  '-c': 'cib',
  '--display': 'display',
  '-D': 'display',
};

/** Whether the option consumes the next argument. */
export const takesValue = (option: string): boolean => Object.hasOwn(withValue, option);

/** Splits a command line into options and words. @throws UsageError */
export function readOptions(
  args: readonly string[],
  defaults: { readonly format?: 'text' | 'json'; readonly waits?: boolean } = {},
): {
  readonly options: GlobalOptions;
  readonly words: readonly string[];
} {
  const words: string[] = [];
  const given: { name: string; value: string }[] = [];
  const values: { -readonly [Name in 'socket' | 'config' | 'format' | 'file' | 'cib' | 'display']?: string } = {};
  let waitMs: number | undefined = defaults.waits === true ? WAIT_MS : undefined;
  const flags = { isForced: false, isDryRun: false, wantsHelp: false, wantsVersion: false };
  for (let at = 0; at < args.length; at += 1) {
    const arg = args[at] ?? '';
    const equals = arg.startsWith('--') ? arg.indexOf('=') : -1;
    const name = equals === -1 ? arg : arg.slice(0, equals);
    const key = Object.hasOwn(withValue, name) ? withValue[name] : undefined;
    if (arg === '--') {
      words.push(...args.slice(at + 1));
      break;
    }
    if (key !== undefined) {
      if (equals === -1) at += 1;
      const value = equals === -1 ? args[at] : arg.slice(equals + 1);
      if (value === undefined) throw new UsageError(`${name} requires a value`);
      values[key] = value;
      given.push({ name: key, value });
    } else if (name === '--wait' || arg === '-w')
      waitMs = equals === -1 ? WAIT_MS : durationArgument(arg.slice(equals + 1), '--wait');
    else if (arg === '--json') values.format = 'json';
    else if (arg === '--force' || arg === '-F') flags.isForced = true;
    else if (arg === '--dry-run' || arg === '-n') flags.isDryRun = true;
    else if (arg === '--help' || arg === '-h') flags.wantsHelp = true;
    else if (arg === '--version') flags.wantsVersion = true;
    else words.push(arg);
  }
  refuseConflicts(given);
  const { format = defaults.format ?? 'text', ...others } = values;
  if (format !== 'text' && format !== 'json') throw new UsageError(`--format must be text or json, not "${format}"`);
  const { display = 'color' } = values;
  if (!/^(?:plain|color|color-always)$/.test(display))
    throw new UsageError(`--display must be plain or color, not "${display}"`);
  return {
    options: { ...others, format, ...defined({ waitMs }), ...flags },
    words,
  };
}
