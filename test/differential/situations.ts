/** The situations on which two engines are compared. They are generated once and then read from a cache. */
import { connectionsFact, importCib } from '@systole/cib';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { gunzipSync, gzipSync } from 'node:zlib';
import { randomCib } from '../../packages/pe/test/support/random-cib.ts';
import type { Engine } from '../support/released-engine.ts';
import type { Situation } from './compare.ts';

type Generate = (seed: number, engine: Engine) => readonly Situation[];

function randomSituations(seed: number): readonly Situation[] {
  const imported = importCib(randomCib(seed, { isRich: seed % 2 === 0 }));
  if (!imported.ok) throw new Error(imported.error.message);
  // A running cluster records which kinds of connections it supports.
  const { cib } = imported.value;
  const facts = { id: 'systole-facts', pairs: [{ name: connectionsFact, value: 'remote guest bundle' }] };
  const configuration = { ...cib.configuration, options: [...cib.configuration.options, facts] };
  return [{ cib: { ...cib, configuration }, now: Date.UTC(2026, 6, 1, 12) }];
}

export interface Source {
  readonly name: string;
  /** Its fraction of all situations. */
  readonly share: number;
  /** Loading a generator is slow, and unnecessary once the cache is filled. */
  readonly load: () => Promise<Generate>;
}

export const sources: readonly Source[] = [
  { name: 'incident', share: 0.4, load: async () => (await import('./incidents.ts')).incidentSituations },
  { name: 'experiment', share: 0.2, load: async () => (await import('./experiments.ts')).experimentSituations },
  { name: 'simulator', share: 0.2, load: async () => (await import('./simulated.ts')).simulatedSituations },
  { name: 'random', share: 0.2, load: () => Promise.resolve(randomSituations) },
];

export async function situationsOf(
  source: Source,
  seed: number,
  engine: Engine,
  cache: string,
): Promise<readonly Situation[]> {
  const file = join(cache, `${source.name}-${seed}.json.gz`);
  if (!existsSync(file)) {
    const generate = await source.load();
    mkdirSync(cache, { recursive: true });
    writeFileSync(`${file}.${process.pid}`, gzipSync(JSON.stringify(generate(seed, engine))));
    renameSync(`${file}.${process.pid}`, file);
  }
  return JSON.parse(gunzipSync(readFileSync(file)).toString()) as readonly Situation[];
}
