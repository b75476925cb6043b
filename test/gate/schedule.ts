/** Runs parts side by side, as far as their kinds and the machine's load allow. */
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Kind, Part } from './parts.ts';

const sampleMs = 10_000;
const lightWeight = 2;

/** Time at a low priority counts as spare, because the `busy` parts yield it. */
async function hasSpareCpu(): Promise<boolean> {
  const read = (): readonly [spare: number, used: number] =>
    cpus().reduce(
      ([spare, used], { times }) => [spare + times.idle + times.nice, used + times.user + times.sys + times.irq],
      [0, 0],
    );
  const [spareBefore, usedBefore] = read();
  await sleep(sampleMs);
  const [spare, used] = read();
  return 7 * (spare - spareBefore) >= used - usedBefore;
}

/** `jobs` is the maximum number of concurrent light parts. No further part starts after `signal` has aborted. */
export async function runAll(
  parts: readonly Part[],
  jobs: number,
  run: (part: Part) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const capacity = lightWeight * jobs;
  const weights: Record<Kind, number> = { alone: capacity, heavy: 3, light: lightWeight, busy: 0 };
  const computing = (async () => {
    for (const part of parts) if (part.kind === 'busy' && !signal.aborted) await run(part);
  })();
  // The long ones come first, and the light ones fill the gaps.
  const waiting = new Set(
    parts.filter(({ kind }) => kind !== 'busy').toSorted((a, b) => weights[b.kind] - weights[a.kind]),
  );
  const running = new Map<Part, Promise<unknown>>();
  while (waiting.size > 0 && !signal.aborted) {
    const load = running.keys().reduce((sum, { kind }) => sum + weights[kind], 0);
    const next = waiting.values().find(({ kind }) => load === 0 || load + weights[kind] <= capacity);
    if (next === undefined) await Promise.race(running.values());
    // Clients and monitors run at fixed rates, so an overloaded machine does more work in total, and tests time out.
    else if (load <= lightWeight || ((await hasSpareCpu()) && !signal.aborted)) {
      waiting.delete(next);
      running.set(
        next,
        run(next).then(() => running.delete(next)),
      );
    }
  }
  await Promise.all([computing, ...running.values()]);
}
