/** Waits until the cluster is idle, shows progress meanwhile, and reports what a command wanted and did not get. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusReport } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { interruptible } from './interrupt.ts';
import type { Context } from './context.ts';
import type { WantedState } from './wanted-state.ts';

/** A change takes a moment to reach the DC and to be looked at; what is idle before that is not idle after. */
const SETTLE_MS = 200;

const INTERRUPTED =
  'interrupted: nobody waits any more, and the cluster goes on by itself; systole status shows how far it is';

/**
 * Waits as `--wait` says; without it the order is given, and what is known to stand in its way is told.
 *
 * @throws SystoleError `timedOut` if the cluster is not idle within that time, `failed` if it did not do what was wanted.
 */
export async function waitIfAsked(context: Context, wanted?: WantedState): Promise<void> {
  const { waitMs } = context.options;
  if (waitMs !== undefined) {
    await waitUntilIdle(context, waitMs, wanted);
    if (wanted === undefined) await tellErrors(context);
  } else if (wanted !== undefined) await tellObstacles(context, wanted);
}

/** The change is in force, but resources may fail with it; a user who waits wants to know. */
async function tellErrors(context: Context): Promise<void> {
  const report = await statusNow(context);
  if (report === undefined) return;
  const [{ troublesIn }, { troubleText }] = await Promise.all([
    import('@systole/diagnostics/troubles/troubles'),
    import('@systole/diagnostics/troubles/in-words'),
  ]);
  const errors = troublesIn(report).filter(({ level }) => level === 'error');
  for (const error of errors.slice(0, TROUBLES_TOLD))
    context.remark(`the cluster is idle, and not well: ${troubleText(error)}`);
}

/** Undefined where no daemon says it. */
export async function statusNow(context: Context): Promise<StatusReport | undefined> {
  try {
    return await context.client.status();
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}

/** @throws SystoleError `failed` where a resource is blocked: the order has no effect until that is repaired. */
async function tellObstacles(context: Context, wanted: WantedState): Promise<void> {
  const report = await statusNow(context);
  // The order is given, even if the daemon cannot be asked any more.
  if (report === undefined || wanted.unmet(report).length === 0) return;
  const rows = wanted.concerns(report).filter(({ nodes }) => nodes.length > 0);
  const held = rows.filter(({ flags }) => flags.some((flag) => obstacles.has(flag)));
  const reasons = held.map(
    ({ id, flags }) => `${id} is ${flags.flatMap((flag) => obstacles.get(flag) ?? []).join(', ')}`,
  );
  if (held.length === rows.length && held.some(({ flags }) => flags.includes('blocked')))
    throw await failure(report, 'failed', 'it is noted, but nothing can come of it now', reasons);
  if (held.length > 0)
    context.remark(`it is noted; the cluster leaves alone what it may not touch: ${reasons.join('; ')}`);
}

/** Flags of resources that the cluster does not touch, in words. */
const obstacles: ReadonlyMap<string, string> = new Map([
  ['blocked', 'blocked'],
  ['unmanaged', 'unmanaged'],
  ['maintenance', 'in maintenance'],
]);

/** @throws SystoleError `timedOut`, or `failed` if the cluster is idle and `wanted` is not so. */
export const waitUntilIdle = (context: Context, timeoutMs: number, wanted?: WantedState): Promise<void> =>
  checked(context, untilIdle(context, timeoutMs), wanted);

/** As `waitUntilIdle`, but also returns when `wanted` is so while the cluster is still busy with other work. */
export function waitUntilReached(context: Context, timeoutMs: number, wanted: WantedState): Promise<void> {
  const isReached = async (): Promise<boolean> => {
    const report = await statusNow(context);
    return report !== undefined && wanted.unmet(report).length === 0;
  };
  return checked(context, untilIdle(context, timeoutMs, isReached), wanted);
}

async function checked(context: Context, waiting: Promise<void>, wanted: WantedState | undefined): Promise<void> {
  try {
    await waiting;
  } catch (error) {
    if (wanted === undefined || !(error instanceof SystoleError) || error.code !== 'timedOut') throw error;
    const report = await statusNow(context);
    throw report === undefined ? error : await failure(report, 'timedOut', error.message, wanted.unmet(report));
  }
  if (wanted === undefined) return;
  const report = await context.client.status();
  const unmet = wanted.unmet(report);
  if (unmet.length > 0) throw await failure(report, 'failed', 'the cluster did not do what was asked', unmet);
}

/** With what is wrong in the cluster: the reason is there, mostly. */
async function failure(
  report: StatusReport,
  code: 'failed' | 'timedOut',
  text: string,
  unmet: readonly string[],
): Promise<SystoleError> {
  const { troublesIn } = await import('@systole/diagnostics/troubles/troubles');
  const message = unmet.length === 0 ? text : `${text}: ${unmet.slice(0, UNMET_TOLD).join('; ')}`;
  return new SystoleError(code, message, { details: { unmet, troubles: troublesIn(report).slice(0, TROUBLES_TOLD) } });
}

/** So much is told of what is not so, and of what is wrong. */
const UNMET_TOLD = 8;
const TROUBLES_TOLD = 5;

async function untilIdle(context: Context, timeoutMs: number, isReached?: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + timeoutMs;
  const progress = new Progress(context);
  try {
    await sleep(SETTLE_MS);
    for (let calm = 0; calm < 2;) {
      const left = end - performance.now();
      if (left <= 0) throw timedOut(timeoutMs);
      // In short turns, so that progress can be shown.
      const isIdle = await interruptible(
        turn(context, Math.min(left, isReached === undefined ? 2000 : 500)),
        INTERRUPTED,
      );
      if (!isIdle && (await isReached?.()) === true) return;
      calm = isIdle ? calm + 1 : 0;
      if (calm === 1) await sleep(SETTLE_MS / 2);
      if (!isIdle) await progress.show();
    }
  } finally {
    progress.end();
  }
}

/** A daemon that is too busy to answer is not idle. */
async function turn(context: Context, timeoutMs: number): Promise<boolean> {
  try {
    return await context.client.waitUntilIdle(timeoutMs);
  } catch (error) {
    if (error instanceof SystoleError && error.code === 'timedOut') return false;
    throw error;
  }
}

const timedOut = (timeoutMs: number): SystoleError =>
  new SystoleError(
    'timedOut',
    `the cluster is not idle after ${Math.round(timeoutMs / 1000)} s; systole status shows what it is doing`,
  );

/** One line on a terminal, rewritten; nothing elsewhere. */
class Progress {
  readonly #context: Context;
  #isShown = false;

  constructor(context: Context) {
    this.#context = context;
  }

  async show(): Promise<void> {
    if (!this.#context.terminal.isTerminal || this.#context.isJson) return;
    const { transition } = await this.#context.client.status();
    const steps = transition.pending === undefined ? '' : `: ${transition.done ?? 0} done, ${transition.pending} to do`;
    this.#context.terminal.progress(`waiting for the cluster${steps}`);
    this.#isShown = true;
  }

  end(): void {
    if (this.#isShown) this.#context.terminal.progress();
  }
}
