/** The command-line options that all packaging scripts share. */
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Architecture, architectureNamed } from './runtime.ts';

export interface Options {
  /** `--out DIRECTORY`; the default is dist/. */
  readonly out: string;
  /** `--arch amd64|arm64`; the default is this machine's. */
  readonly architecture: Architecture;
  /** `--quick` skips compression, for tests. */
  readonly isQuick: boolean;
  readonly operands: readonly string[];
}

export function readOptions(): Options {
  const { values, positionals } = parseArgs({
    options: { out: { type: 'string' }, arch: { type: 'string' }, quick: { type: 'boolean', default: false } },
    allowPositionals: true,
  });
  const out = resolve(values.out ?? join(import.meta.dirname, '..', 'dist'));
  mkdirSync(out, { recursive: true });
  return { out, architecture: architectureNamed(values.arch), isQuick: values.quick, operands: positionals };
}
