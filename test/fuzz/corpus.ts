/** The saved fuzz inputs for each target, in `corpus.json`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { memberTargets } from './members.ts';
import { messagingTargets } from './messaging.ts';
import type { Target } from './script.ts';

export const targets: Readonly<Record<string, Target>> = { ...messagingTargets, ...memberTargets };

interface Kept {
  /** Inputs that once violated an invariant. They are never removed. */
  broke: string[];
  /** Inputs that each reached code which the earlier ones did not. */
  reach: string[];
}

const file = join(import.meta.dirname, 'corpus.json');
const corpus = JSON.parse(readFileSync(file, 'utf8')) as Record<string, Kept>;

export const keptFor = (target: string): Kept => (corpus[target] ??= { broke: [], reach: [] });
export const saveCorpus = (): void => writeFileSync(file, `${JSON.stringify(corpus, undefined, 2)}\n`);

export const toHex = (program: Uint8Array): string => Buffer.from(program).toString('hex');
export const fromHex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));
