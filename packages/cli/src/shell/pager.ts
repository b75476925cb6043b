/** Shows long output through a pager, on an interactive terminal only. */
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { stripVTControlCharacters } from 'node:util';
import type { Terminal } from './terminal.ts';
import { readSettings } from './settings.ts';
import { forTerminal } from '../render/terminal-text.ts';

/** The terminal size, if known. */
export interface Screen {
  readonly rows?: number | undefined;
  readonly columns?: number | undefined;
}

/** Whether the text and the following prompt exceed one screen. */
export function isLong(text: string, { rows = 0, columns = 80 }: Screen): boolean {
  if (rows < 2) return false;
  let used = 1;
  for (const line of stripVTControlCharacters(text).trimEnd().split('\n')) {
    used += Math.max(1, Math.ceil(line.length / Math.max(1, columns)));
    if (used > rows) return true;
  }
  return false;
}

/** Chooses the pager: the setting, then `$PAGER`, then less if installed. Undefined means no pager. */
export function pagerCommand(
  setting: string,
  environment: Readonly<Record<string, string | undefined>>,
): string | undefined {
  if (environment['TERM'] === 'dumb') return undefined;
  const chosen = setting !== '' ? setting : (environment['PAGER'] ?? '');
  if (chosen === 'cat' || chosen === 'no' || chosen === 'none') return undefined;
  if (chosen !== '') return chosen;
  return isOnPath('less', environment['PATH'] ?? '') ? 'less' : undefined;
}

function isOnPath(program: string, path: string): boolean {
  return path.split(delimiter).some((directory) => {
    try {
      accessSync(join(directory, program), constants.X_OK);
      return true;
    } catch {
      return false; // not in this directory
    }
  });
}

/**
 * Shows the text in a pager. @returns false if no pager is needed or it could not run; the caller then prints the text.
 */
export function page(terminal: Terminal, given: string, isStyled: boolean): boolean {
  if (!terminal.isInteractive || !terminal.isTerminal) return false;
  const text = forTerminal(given, isStyled);
  if (!isLong(text, process.stdout)) return false;
  const command = pagerCommand(readSettings().pager, process.env);
  if (command === undefined) return false;
  // Ctrl-C belongs to the pager. This process receives the signal too, and its handler runs only after the pager exits.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  // F: exit if the text fits after all. R: pass colours through. X: do not clear the screen.
  const env = { LESS: 'FRX', ...process.env };
  const { status, error } = terminal.suspend(() =>
    spawnSync(command, { shell: true, input: text, stdio: ['pipe', 'inherit', 'inherit'], env }),
  );
  setImmediate(() => process.off('SIGINT', ignore));
  // Quitting the pager early closes its input, which is not an error.
  if (error !== undefined && (error as NodeJS.ErrnoException).code !== 'EPIPE') return false;
  return status !== 127 && status !== 126;
}
