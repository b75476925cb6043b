/** Measures one engine on one CIB, in a process of its own: `node --expose-gc engine-process.ts MODULE JSON_FILE RUNS`. */
import type { Cib } from '@systole/cib';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { loadEngine } from '../../support/released-engine.ts';

export interface EngineCost {
  readonly firstMs: number;
  readonly warmMs: number;
  /** The memory that one decision holds, and the peak resident size of the process. */
  readonly retainedMb: number;
  readonly peakMb: number;
}

const [path = '', file = '', runs] = process.argv.slice(2);
const { schedule } = await loadEngine(path);
const { cib, now } = JSON.parse(readFileSync(file, 'utf8')) as { readonly cib: Cib; readonly now: number };

function meanMs(count: number): number {
  const before = process.cpuUsage();
  for (let run = 0; run < count; run += 1) schedule(cib, { now });
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000 / count;
}

function usedMb(): number {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
}

globalThis.gc?.();
const firstMs = meanMs(1);
meanMs(2);
const warmMs = meanMs(Number(runs));
const peakMb = process.resourceUsage().maxRSS / 1024;
// The second decision is measured, so that anything cached from the latest one does not distort the result.
const held = [schedule(cib, { now })];
const beforeMb = usedMb();
held.push(schedule(cib, { now }));
console.log(
  JSON.stringify({
    firstMs,
    warmMs,
    retainedMb: (usedMb() - beforeMb) / (held.length - 1),
    peakMb,
  } satisfies EngineCost),
);
