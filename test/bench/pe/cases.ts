/**
 * The benchmark's clusters, named `PROFILE:NODESxRESOURCES:STATE`.
 *
 * They come from ../shared/bench/pe/gen-cib.mjs, so that the results are comparable with known figures for Pacemaker.
 * If that is missing, `generate.ts` produces the simplest cases and the rest are skipped.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { shared } from '../../support/repository.ts';
import { canGenerate, generateCib } from './generate.ts';

export interface Case {
  /** The generator's profile name. `one-chain` is a `chain` that includes all resources. */
  readonly profile: string;
  readonly nodes: number;
  readonly resources: number;
  readonly state: string;
}

const generator = join(shared, 'bench/pe/gen-cib.mjs');

export const hasGenerator = existsSync(generator);

export const nameOf = ({ profile, nodes, resources, state }: Case): string =>
  `${profile}:${nodes}x${resources}:${state}`;

export function readCase(text: string): Case {
  const match = /^([a-z-]+):(\d+)x(\d+):([a-z-]+)$/.exec(text);
  if (match === null) throw new Error(`"${text}" is not a valid case; use PROFILE:NODESxRESOURCES:STATE`);
  const [, profile = '', nodes, resources, state = ''] = match;
  return { profile, nodes: Number(nodes), resources: Number(resources), state };
}

/** Writes the cluster's CIB into `folder` and returns its path, or undefined if no available generator supports it. */
export function fileFor(folder: string, wanted: Case): string | undefined {
  const file = join(folder, `${nameOf(wanted).replaceAll(':', '-')}.xml`);
  if (existsSync(file)) return file;
  const { profile, nodes, resources, state } = wanted;
  if (!hasGenerator) {
    if (!canGenerate(wanted)) return undefined;
    writeFileSync(file, generateCib(wanted));
    return file;
  }
  const kind = profile === 'one-chain' ? ['chain', '--chain', String(resources)] : [profile];
  const sizes = ['--nodes', String(nodes), '--resources', String(resources), '--state', state];
  execFileSync(process.execPath, [generator, '--profile', ...kind, ...sizes, '--out', file]);
  return file;
}
