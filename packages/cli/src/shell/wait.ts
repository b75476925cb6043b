/** Waits until the cluster is idle, shows progress, and reports any requested state that was not reached. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusReport } from '@systole/api';
import { ignoreCodes, SystoleError } from '@systole/kernel';
import { ignoreRequestError } from './failure.ts';
import { interruptible } from './interrupt.ts';
import type { Context } from './context.ts';
import type { WantedState } from './wanted-state.ts';

/** Time for a change to reach the DC. An idle state seen before then may predate the change. */
const SETTLE_MS = 200;

const INTERRUPTED = 'interrupted; the cluster continues in the background. Check its progress with systole status';

/**
 * With `--wait`, waits for the cluster. Otherwise reports any known obstacles to the request and returns.
 *
 * @throws SystoleError `timedOut` if the cluster is not idle in time, `failed` if it did not reach the wanted state.
 */
export async function waitIfAsked(context: Context, wanted?: WantedState): Promise<void> {
  const { waitMs } = context.options;
  if (waitMs !== undefined) {
    await waitUntilIdle(context, waitMs, wanted);
    await printErrors(context, wanted);
  } else if (wanted !== undefined) await printObstacles(context, wanted);
}

/** Prints the cluster's errors after a wait. The change was applied, but it may have caused resources to fail. */
async function printErrors(context: Context, wanted: WantedState | undefined): Promise<void> {
  const report = await statusNow(context);
  if (report === undefined) return;
  const [{ statusFindings }, { findingText }] = await Promise.all([
    import('@systole/diagnostics/findings/findings'),
    import('@systole/diagnostics/findings/format'),
  ]);
  // A start succeeds without a primary, because many agents set their promotion score only in a later monitor.
  const clones = wanted?.concerns(report).map(({ within }) => within);
  const errors = statusFindings(report, Date.now()).filter(({ level, code, about }) =>
    clones === undefined ? level === 'error' : code === 'resource.unpromoted' && clones.includes(about.resource),
  );
  for (const error of errors.slice(0, MAX_FINDINGS_SHOWN))
    context.remark(`the cluster is idle but has an error: ${findingText(error)}`);
}

/** Returns the status, or undefined if the daemon cannot provide it. */
export const statusNow = (context: Context): Promise<StatusReport | undefined> =>
  context.client.status().catch(ignoreRequestError);

/** @throws SystoleError `failed` if a resource is blocked, because the request has no effect until that is fixed. */
async function printObstacles(context: Context, wanted: WantedState): Promise<void> {
  const report = await statusNow(context);
  // The request has been accepted even if the daemon is no longer reachable.
  if (report === undefined || wanted.unmet(report).length === 0) return;
  const rows = wanted.concerns(report).filter(({ nodes }) => nodes.length > 0);
  const held = rows.filter(({ flags }) => flags.some((flag) => obstacles.has(flag)));
  const reasons = held.map(
    ({ id, flags }) => `${id} is ${flags.flatMap((flag) => obstacles.get(flag) ?? []).join(', ')}`,
  );
  if (held.length === rows.length && held.some(({ flags }) => flags.includes('blocked')))
    throw await failure(report, 'failed', 'the change was saved but cannot take effect yet', reasons);
  if (held.length > 0)
    context.remark(`the change was saved but does not affect these resources yet: ${reasons.join('; ')}`);
}

/** Descriptions of the flags that keep the cluster from acting on a resource. */
const obstacles: ReadonlyMap<string, string> = new Map([
  ['blocked', 'blocked'],
  ['unmanaged', 'unmanaged'],
  ['maintenance', 'in maintenance'],
]);

/**
 * @param isDone Called when the cluster is idle. If it returns false, the wait starts again.
 * @throws SystoleError `timedOut`, or `failed` if the cluster becomes idle without reaching `wanted`.
 */
export async function waitUntilIdle(
  context: Context,
  timeoutMs: number,
  wanted?: WantedState,
  isDone?: () => Promise<boolean>,
): Promise<void> {
  try {
    do await untilIdle(context, timeoutMs);
    while ((await isDone?.()) === false);
  } catch (error) {
    if (wanted === undefined || !(error instanceof SystoleError) || error.code !== 'timedOut') throw error;
    const report = await statusNow(context);
    throw report === undefined ? error : await failure(report, 'timedOut', error.message, wanted.unmet(report));
  }
  if (wanted === undefined) return;
  const unmet = wanted.unmet(await context.client.status());
  if (unmet.length > 0) throw await unreached(context, unmet);
}

/** The error for an idle cluster that has not done what it was asked to do. */
export const unreached = async (context: Context, unmet: readonly string[]): Promise<SystoleError> =>
  await failure(await context.client.status(), 'failed', 'the cluster did not reach the requested state', unmet);

/** Builds an error that includes the cluster's current findings, which usually contain the cause. */
async function failure(
  report: StatusReport,
  code: 'failed' | 'timedOut',
  text: string,
  unmet: readonly string[],
): Promise<SystoleError> {
  const { statusFindings } = await import('@systole/diagnostics/findings/findings');
  const { incidentHeadline } = await import('@systole/diagnostics/incidents/format');
  const outages = (report.incidents ?? [])
    .filter(({ level }) => level === 'down')
    .slice(0, MAX_FINDINGS_SHOWN)
    .map((one) => [incidentHeadline(one, Date.now()), ...one.details, ...(one.next === undefined ? [] : [one.next])]);
  const message = unmet.length === 0 ? text : `${text}: ${unmet.slice(0, MAX_UNMET_SHOWN).join('; ')}`;
  return new SystoleError(code, message, {
    details: {
      unmet,
      ...(outages.length > 0 && { outages }),
      troubles: statusFindings(report, Date.now()).slice(0, MAX_FINDINGS_SHOWN),
    },
  });
}

/** Maximum numbers of unmet conditions and findings listed in an error. */
const MAX_UNMET_SHOWN = 8;
const MAX_FINDINGS_SHOWN = 5;

async function untilIdle(context: Context, timeoutMs: number): Promise<void> {
  const end = performance.now() + timeoutMs;
  const showsProgress = context.terminal.isTerminal && !context.isJson;
  let isProgressShown = false;
  try {
    await sleep(SETTLE_MS);
    for (let calm = 0; calm < 2;) {
      const left = end - performance.now();
      if (left <= 0) throw timedOut(timeoutMs);
      // Wait in short slices, so that progress can be shown.
      const isIdle = await interruptible(turn(context, Math.min(left, 2000)), INTERRUPTED);
      calm = isIdle ? calm + 1 : 0;
      if (calm === 1) await sleep(SETTLE_MS / 2);
      if (isIdle || !showsProgress) continue;
      const { done = 0, pending } = (await context.client.status()).transition;
      const steps = pending === undefined ? '' : `: ${done} done, ${pending} pending`;
      context.terminal.progress(`waiting for the cluster${steps}`);
      isProgressShown = true;
    }
  } finally {
    if (isProgressShown) context.terminal.progress();
  }
}

/** Waits for one slice. A daemon that is too busy to respond counts as not idle. */
async function turn(context: Context, timeoutMs: number): Promise<boolean> {
  return (await context.client.waitUntilIdle(timeoutMs).catch(ignoreCodes('timedOut'))) ?? false;
}

const timedOut = (timeoutMs: number): SystoleError =>
  new SystoleError(
    'timedOut',
    `timed out after ${Math.round(timeoutMs / 1000)} s waiting for the cluster to become idle; see systole status`,
  );
