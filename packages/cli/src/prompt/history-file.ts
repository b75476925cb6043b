/** Stores the interactive shell's command history in a per-user file. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isSecretName, maskCommandLine } from '@systole/cib';
import { ignoringCodes } from '@systole/kernel';
import { userDirectory } from '../shell/shadow-copies.ts';

/** Maximum number of history lines. */
export const HISTORY_LINES = 1000;

/** The shell works without a history, if the home directory is missing, full or not the user's own. */
const unusable = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'EROFS', 'ENOSPC', 'EDQUOT'];

const historyFile = (): string => join(userDirectory(), 'history');

/** Returns the history, newest first. */
export function readHistory(): string[] {
  const lines = (ignoringCodes(unusable, () => readFileSync(historyFile(), 'utf8')) ?? '')
    .split('\n')
    .filter((line) => line !== '');
  const kept = lines.slice(-HISTORY_LINES);
  if (lines.length > 2 * HISTORY_LINES)
    ignoringCodes(unusable, () => writeFileSync(historyFile(), `${kept.join('\n')}\n`, { mode: 0o600 }));
  return kept.toReversed();
}

/** Appends a line to the history, unless it may contain a secret or a URL (which can be one). */
export function remember(line: string): void {
  // The line may be mistyped, so its secrets are not always in their places.
  const isSuspect = /passw|secret|:\/\/|systole[\w-]*1\./i.test(line) || line.split(/[\s="']/).some(isSecretName);
  if (line.trim() === '' || isSuspect || maskCommandLine(line) !== line) return;
  ignoringCodes(unusable, () => {
    mkdirSync(userDirectory(), { recursive: true, mode: 0o700 });
    appendFileSync(historyFile(), `${line}\n`, { mode: 0o600 });
  });
}

/** Joins a multi-line statement into one line. */
export const onOneLine = (text: string): string => text.replace(/\s*\\?\r?\n\s*/g, ' ').trim();
