/** Waits until the cluster has carried out a command or is idle, shows progress, and reports any requested state that was not reached. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RequestOutcome, StatusReport, WaitingAction } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import type { ServiceOrigin } from '@systole/cib';
import type { ClusterPort } from '@systole/diagnostics/outcome/follow';
import type { PlannedChange } from '@systole/diagnostics/outcome/verdict';
import { describeAction } from '@systole/diagnostics/text/actions';
import { diagnosticText, ignoreCodes, printable, SystoleError } from '@systole/kernel';
import type { Context } from './context.ts';
import { ignoreRequestError } from './failure.ts';
import { interruptible } from './interrupt.ts';
import type { WantedState } from '@systole/diagnostics/outcome/wanted-state';

/** Time for a change to reach the DC. An idle state seen before then may predate the change. */
const SETTLE_MS = 200;

const INTERRUPTED = 'interrupted; the cluster continues in the background. Check its progress with systole status';

/** A change that a command has submitted. */
export interface Submitted extends PlannedChange {
  /** As it is recorded in the history. */
  readonly command: string;
  readonly origin?: ServiceOrigin | undefined;
  readonly isForced: boolean;
}

/**
 * With `--wait`, waits for the cluster. Otherwise reports any known obstacles to the request and returns.
 *
 * @throws SystoleError `timedOut` if the cluster does not finish in time, `failed` if the request was not fulfilled.
 */
export async function waitIfAsked(context: Context, wanted?: WantedState, change?: Submitted): Promise<void> {
  const { waitMs } = context.options;
  if (waitMs !== undefined) {
    await waitForResult(context, waitMs, { wanted, change });
    const report = wanted?.resources === undefined ? await statusNow(context) : undefined;
    if (report !== undefined) await printErrors(context, report);
  } else if (wanted !== undefined) await printObstacles(context, wanted);
}

/** Prints the cluster's errors after a wait. The change was applied, but it may have caused resources to fail. */
async function printErrors(context: Context, report: StatusReport): Promise<void> {
  const { statusFindings } = await import('@systole/diagnostics/findings/findings');
  const errors = statusFindings(report, Date.now()).filter(({ level }) => level === 'error');
  for (const error of errors.slice(0, MAX_FINDINGS_SHOWN))
    context.remark(
      `the cluster ${report.transition.state === 'idle' ? 'is idle but ' : ''}has an error: ${diagnosticText(error)}`,
    );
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
    ({ id, flags }) => `${namesIn(report).of(id)} is ${flags.flatMap((flag) => obstacles.get(flag) ?? []).join(', ')}`,
  );
  if (held.length === rows.length && held.some(({ flags }) => flags.includes('blocked')))
    throw await failure(report, 'failed', `the change was saved but cannot take effect yet: ${reasons.join('; ')}`, {
      unmet: reasons,
    });
  if (held.length > 0)
    context.remark(`the change was saved but does not affect these resources yet: ${reasons.join('; ')}`);
}

/** Descriptions of the flags that keep the cluster from acting on a resource. */
const obstacles: ReadonlyMap<string, string> = new Map([
  ['blocked', 'blocked'],
  ['unmanaged', 'unmanaged'],
  ['maintenance', 'in maintenance'],
]);

interface Expectation {
  readonly wanted?: WantedState | undefined;
  readonly change?: Submitted | undefined;
  /** Called when the cluster is idle. If it returns false, the wait starts again. */
  readonly isDone?: () => Promise<boolean>;
}

/** The actions to wait for; undefined if it is not known what the cluster has left to do. */
type Awaited = (report: StatusReport) => readonly WaitingAction[] | undefined;

/** Waits for everything, including retries. @throws SystoleError `timedOut` */
export async function waitUntilIdle(context: Context, timeoutMs: number): Promise<void> {
  await untilNothingAwaited(context, timeoutMs, ({ transition }) => transition.remaining);
}

/**
 * Waits for the actions that the command may have caused, and rolls the change back if it has stopped a service.
 *
 * @throws SystoleError `timedOut`, or `failed` if the request was not fulfilled.
 */
export async function waitForResult(
  context: Context,
  timeoutMs: number,
  { wanted, change, isDone }: Expectation,
): Promise<void> {
  const { client } = context;
  const since = Date.now();
  const [{ awaitedActions }, { follow }, { withUnmet }] = await Promise.all([
    import('@systole/diagnostics/outcome/awaited-actions'),
    import('@systole/diagnostics/outcome/follow'),
    import('@systole/diagnostics/outcome/verdict'),
  ]);
  const cluster: ClusterPort = {
    untilDone: async (before, resources) => {
      const after = await client.cib();
      const awaited = awaitedActions({ before: before ?? after, after, resources, since });
      while ((await untilNothingAwaited(context, timeoutMs, awaited)) === 'idle' && (await isDone?.()) === false);
    },
    observe: async () => ({ status: await client.status(), cib: await client.cib() }),
    pause: (ms) => interruptible(sleep(ms), INTERRUPTED),
    rollBack: (inverse) =>
      client.change(inverse, {
        command: `roll back: ${change?.command ?? ''}`,
        override: 'import',
        origin: change?.origin,
      }),
    setAttributes: (update) => client.setAttributes(update),
    cleanUp: (resource) => client.cleanUp({ resource }),
  };
  const request = { wanted, change, isForced: change?.isForced ?? context.options.isForced };
  const outcome = await follow(cluster, request).catch(async (error: unknown) => {
    if (wanted === undefined || !(error instanceof SystoleError) || error.code !== 'timedOut') throw error;
    const report = await statusNow(context);
    if (report === undefined) throw error;
    const unmet = wanted.unmet(report);
    throw await failure(report, 'timedOut', withUnmet(error.message, unmet), { unmet });
  });
  const { isFulfilled, text = '', warnings, ...details } = outcome;
  for (const warning of warnings) context.remark(`warning: ${warning}`);
  if (!isFulfilled) throw await failure(await client.status(), 'failed', text, details);
}

/** Builds an error that includes the cluster's current findings, which usually contain the cause. */
async function failure(
  report: StatusReport,
  code: 'failed' | 'timedOut',
  message: string,
  details: Pick<RequestOutcome, 'unmet' | 'isRolledBack'>,
): Promise<SystoleError> {
  const { statusFindings } = await import('@systole/diagnostics/findings/findings');
  const { incidentHeadline } = await import('@systole/diagnostics/incidents/format');
  const outages = (report.incidents ?? [])
    .filter(({ level }) => level === 'down')
    .slice(0, MAX_FINDINGS_SHOWN)
    .map((one) => [incidentHeadline(one, Date.now()), ...one.details, ...(one.next === undefined ? [] : [one.next])]);
  return new SystoleError(code, message, {
    details: {
      ...details,
      ...(outages.length > 0 && { outages }),
      troubles: statusFindings(report, Date.now()).slice(0, MAX_FINDINGS_SHOWN),
    },
  });
}

/** Maximum number of findings listed in an error. */
const MAX_FINDINGS_SHOWN = 5;

/** The wait is divided into slices, so that the remaining actions can be checked and shown. */
const SLICE_MS = 1000;
/** Without a terminal, a wait is explained only once it has lasted this long. */
const QUIET_MS = 15_000;

async function untilNothingAwaited(context: Context, timeoutMs: number, awaited: Awaited): Promise<'idle' | 'busy'> {
  const { terminal, isJson } = context;
  const begin = performance.now();
  let shown: string | undefined;
  let subject: string | undefined;
  try {
    await sleep(SETTLE_MS);
    for (let calm = 0; calm < 2;) {
      const left = begin + timeoutMs - performance.now();
      if (left <= 0) throw timedOut(timeoutMs, subject);
      const isIdle = await interruptible(turn(context, Math.min(left, SLICE_MS)), INTERRUPTED);
      calm = isIdle ? calm + 1 : 0;
      if (calm === 1) await sleep(SETTLE_MS / 2);
      const report = isIdle ? undefined : await statusNow(context);
      if (report === undefined) continue;
      const actions = awaited(report);
      if (actions?.length === 0) return 'busy';
      subject =
        describeActions(actions ?? report.transition.running ?? report.transition.waiting ?? [], report) ?? subject;
      const text = `waiting for ${subject ?? 'the cluster'}`;
      if (isJson || text === shown || (!terminal.isTerminal && performance.now() - begin < QUIET_MS)) continue;
      if (terminal.isTerminal) terminal.progress(text);
      else terminal.error(`${text}\n`);
      shown = text;
    }
    return 'idle';
  } finally {
    if (shown !== undefined && terminal.isTerminal) terminal.progress();
  }
}

function describeActions([first, ...others]: readonly WaitingAction[], report: StatusReport): string | undefined {
  if (first === undefined) return undefined;
  const name = (action: WaitingAction): string => `the ${describeAction(action, namesIn(report))}`;
  const cause = first.waitsFor === undefined ? '' : `, which follows ${name(first.waitsFor)}`;
  return printable(`${name(first)}${cause}${others.length === 0 ? '' : ` (and ${others.length} more)`}`);
}

/** Waits for one slice. A daemon that is too busy to respond counts as not idle. */
async function turn(context: Context, timeoutMs: number): Promise<boolean> {
  return (await context.client.waitUntilIdle({ timeout: timeoutMs }).catch(ignoreCodes('timedOut')))?.isIdle ?? false;
}

const timedOut = (timeoutMs: number, subject = 'the cluster to become idle'): SystoleError =>
  new SystoleError(
    'timedOut',
    `timed out after ${Math.round(timeoutMs / 1000)} s waiting for ${subject}; see systole status`,
  );
