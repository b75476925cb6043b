/** The command-line options that all packaging scripts share. */
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';

export interface Options {
  /** `--out DIRECTORY`; the default is dist/. */
  readonly out: string;
  /** `--node PATH`: the Node.js executable to include, which also decides the architecture. The default is the running one. */
  readonly node: string;
  /** `--quick` skips compression, for tests. */
  readonly isQuick: boolean;
  readonly operands: readonly string[];
}

export function readOptions(): Options {
  const { values, positionals } = parseArgs({
    options: {
      out: { type: 'string' },
      node: { type: 'string', default: process.execPath },
      quick: { type: 'boolean', default: false },
    },
    allowPositionals: true,
  });
  const out = resolve(values.out ?? join(import.meta.dirname, '..', 'dist'));
  mkdirSync(out, { recursive: true });
  return { out, node: resolve(values.node), isQuick: values.quick, operands: positionals };
}
