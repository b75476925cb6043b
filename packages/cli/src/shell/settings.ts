/** The shell's per-user settings. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

export interface Settings {
  readonly editor: string;
  readonly pager: string;
  /** `color`, `plain`, or `auto`: colours on a terminal, unless NO_COLOR is set. */
  readonly output: string;
  /** Whether to wait for the cluster after every change. */
  readonly wait: string;
  readonly format: string;
}

export const defaultSettings: Settings = { editor: '', pager: '', output: 'auto', wait: 'no', format: 'text' };
export const settingNames: readonly string[] = Object.keys(defaultSettings);

const file = (): string =>
  join(process.env['XDG_CONFIG_HOME'] ?? join(homedir(), '.config'), 'systole', 'settings.json');

/** Uses defaults for settings that are missing, unreadable or unparsable. After `su` or `sudo`, HOME may be another user's. */
export function readSettings(): Settings & Readonly<Record<string, string>> {
  let saved: unknown;
  try {
    saved = JSON.parse(readFileSync(file(), 'utf8'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined && !(error instanceof SyntaxError)) throw error;
    saved = {};
  }
  const values: Record<string, string> = { ...defaultSettings };
  for (const name of settingNames) {
    const value = (saved as Readonly<Record<string, unknown>>)[name];
    if (typeof value === 'string') values[name] = value;
  }
  return values as unknown as Settings & Readonly<Record<string, string>>;
}

export const isYes = (text: string): boolean => /^(?:yes|true|on|1)$/i.test(text);

const allowed: Readonly<Record<string, readonly string[]>> = {
  output: ['auto', 'color', 'plain'],
  wait: ['yes', 'no'],
  format: ['text', 'json'],
};

/** Returns a setting's allowed values, or undefined if any value is allowed. */
export const valuesOf = (name: string): readonly string[] | undefined => allowed[name];

let display: string | undefined;

/** Overrides the colour setting for this process: `plain` or `color`. */
export const useDisplay = (given: string): void => {
  display = given.replace('-always', '');
};

/** Whether to use colours, according to the command line, the settings and NO_COLOR. */
export function wantsColours(isTerminal: boolean): boolean {
  const output = display ?? readSettings().output;
  if (output === 'plain') return false;
  return output === 'color' || (isTerminal && process.env['NO_COLOR'] === undefined);
}

export function writeSettings(settings: Settings): void {
  mkdirSync(dirname(file()), { recursive: true });
  writeFileSync(file(), `${JSON.stringify(settings, null, 2)}\n`);
}
