/** Reads a secret from standard input, which keeps it out of the process table and the shell's history. */
import { spawnSync } from 'node:child_process';
import { SystoleError } from '@systole/kernel';
import type { Context } from './context.ts';

const readWithoutEcho = `trap 'stty echo; echo >&2' EXIT; trap exit INT TERM; stty -echo && printf '%s: ' "$0" >&2 && IFS= read -r line && printf %s "$line"`;

/** On a terminal, prompts for one line, and does not show it. */
export function readSecret({ terminal }: Pick<Context, 'terminal'>, label: string): string {
  if (!terminal.isInteractive) return terminal.readInput().replace(/\n$/, '');
  const { status, stdout } = terminal.suspend(() =>
    spawnSync('/bin/sh', ['-c', readWithoutEcho, label], { stdio: ['inherit', 'pipe', 'inherit'], encoding: 'utf8' }),
  );
  if (status !== 0 || stdout === '') throw new SystoleError('refused', 'cancelled');
  return stdout;
}
