/** `systole apply` and `diff` for a stack file: checks every service, and then changes them in the order of their dependencies. */
import { indented, sh, SystoleError } from '@systole/kernel';
import { needPrune } from '@systole/language/draft/prune';
import { sharedPaths } from '@systole/services/versions/file-tree';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, expectedFailure } from '../../shell/failure.ts';
import { onInterrupt } from '../../shell/interrupt.ts';
import { refusal } from '../../shell/working-copy.ts';
import { applyAlerts, previewAlerts } from './alerts.ts';
import { readStack } from './file.ts';
import { type Plan, planStack, type Step } from './plan.ts';
import { type PreviewedStep, previewSteps } from './preview.ts';
import { runningServices } from './running.ts';
import { runJobs } from './schedule.ts';
import { applyStep, isExclusive, type Outcome, prefixed } from './steps.ts';

interface StackFile {
  readonly file: string;
  readonly text: string;
}

interface Row extends Outcome {
  readonly name: string;
  readonly isAlert?: true;
  /** Absent in a preview. */
  readonly result?: 'applied' | 'failed' | 'skipped';
  readonly error?: string;
}

interface Preview extends Plan {
  readonly rows: readonly Row[];
  readonly commitAlerts: () => Promise<void>;
}

const commandOf = ({ file }: StackFile): string => sh`apply ${file}`;

/** The rollback of one service would remove the files that another one is installing. */
const sharesFiles = ({ name, entry }: Step, steps: readonly Step[]): boolean =>
  steps.some(
    (other) =>
      other.name !== name && sharedPaths(entry?.definition.files ?? [], other.entry?.definition.files ?? []).length > 0,
  );

const isChange = ({ action }: Row): boolean => action !== 'unchanged';

const byKind = (rows: readonly Row[]) => ({
  services: rows.filter(({ isAlert }) => !isAlert),
  alerts: rows.flatMap(({ isAlert, ...row }) => (isAlert ? row : [])),
});

const describeErrors = (rows: readonly Row[]): readonly string[] =>
  rows.flatMap(({ name, error }) =>
    error === undefined ? [] : `${name}: ${error}`.replaceAll('\n', '\n  ').split('\n'),
  );

type FailedRow = Row & { readonly cause?: unknown };

/** A failure is part of the row, so that the other services can finish. */
const failed = (row: Row, cause: unknown): FailedRow => ({
  ...row,
  result: 'failed',
  error: expectedFailure(cause).explanation,
  cause,
});

const rowOf = ({ refusal: cause, remarks: _remarks, ...row }: PreviewedStep): FailedRow =>
  cause === undefined ? row : failed(row, cause);

function failure(message: string, rows: readonly FailedRow[]): SystoleError {
  const cause = rows.find((row) => row.cause !== undefined)?.cause;
  return new SystoleError(cause instanceof SystoleError && cause.code !== 'conflict' ? cause.code : 'failed', message, {
    details: byKind(rows.map(({ cause: _cause, ...row }) => row)),
  });
}

/** @throws with every problem of the file, or else with every problem on the nodes. */
async function preview(context: Context, stack: StackFile, willApply: boolean): Promise<Preview> {
  const read = readStack(stack.text, stack.file);
  if (context.copy !== undefined) throw refusal(context.copy);
  const cib = await liveCib(context);
  const plan = planStack(read, runningServices(cib.configuration));
  const alerts = await previewAlerts(context, cib, read);
  const previews = await previewSteps(context, plan.steps, { commandLine: commandOf(stack), willApply });
  // A step repeats its warnings when it is applied.
  for (const { name, remarks } of willApply ? [] : previews)
    for (const text of remarks) context.remark(prefixed(name, text));
  const rows = [...previews.map(rowOf), ...alerts.map((change): Row => ({ ...change, isAlert: true }))];
  const errors = describeErrors(rows);
  if (errors.length > 0) throw failure(`the file cannot be applied; nothing was changed:${indented(errors)}`, rows);
  return { ...plan, rows, commitAlerts: () => applyAlerts(context, cib, read, commandOf(stack)) };
}

function describeRow({ name, isAlert, action, differences }: Row): string {
  const label = isAlert ? `alert ${name}` : name;
  if (action === 'removed') return `- ${label}${isAlert ? '' : ' (stop and remove it; its data is kept)'}`;
  const lines = differences.map(({ option, before, after }) => {
    const values = action === 'added' ? [after] : [before, after];
    return `\n    ${option}: ${values.map((words) => words.join(', ') || '(none)').join(' → ')}`;
  });
  return `${action === 'added' ? '+' : '~'} ${label}${lines.join('')}`;
}

const describeChanges = (rows: readonly Row[]): string =>
  rows.filter(isChange).map(describeRow).join('\n') || 'the cluster matches the file';

const describePreview = ({ rows, preserved }: Preview): string =>
  `${describeChanges(rows)}${preserved.length === 0 ? '' : `\nnot in the file, and left unchanged: ${preserved.join(', ')}`}`;

const factsOf = ({ rows, preserved }: Preview) => ({
  changed: rows.some(isChange),
  ...byKind(rows),
  diff: rows.some(isChange) ? describeChanges(rows) : '',
  preserved,
});

export async function diffStack(context: Context, stack: StackFile): Promise<number> {
  const found = await preview(context, stack, false);
  context.answer(factsOf(found), describePreview(found));
  return found.rows.some(isChange) ? exitStatus.differs : exitStatus.done;
}

async function isConfirmed(context: Context, found: Preview, mayRemove: boolean): Promise<boolean> {
  if (context.terminal.isInteractive && !context.options.isForced) {
    context.terminal.error(`${describePreview(found)}\n`);
    return await context.confirm('Apply these changes?');
  }
  const removed = found.rows.filter(({ action }) => action === 'removed').map(({ name }) => name);
  needPrune(removed, mayRemove, 'To keep a service or an alert, copy its entry from "systole export"');
  return true;
}

async function applyRows(
  context: Context,
  stack: StackFile,
  { steps, rows: planned, commitAlerts }: Preview,
): Promise<readonly Row[]> {
  const rows = new Map<string, Row>(
    planned.map((row) => [row.name, isChange(row) ? { ...row, result: 'skipped' } : row]),
  );
  const run = async (step: Step): Promise<boolean> => {
    const row = rows.get(step.name);
    if (row === undefined || !isChange(row)) return true;
    const done = await applyStep(context, step, commandOf(stack)).then(
      ({ action, differences }): Row => ({ ...row, result: 'applied', action, differences }),
      (error: unknown) => failed(row, error),
    );
    rows.set(step.name, done);
    return done.result === 'applied';
  };
  const jobs = steps.map((step) => ({
    ...step,
    isExclusive: isExclusive(step) || sharesFiles(step, steps),
    run: () => run(step),
  }));
  let isInterrupted = false;
  const stopListening = onInterrupt(() => (isInterrupted = true));
  await runJobs(jobs, () => isInterrupted).finally(stopListening);
  const alerts = planned.filter(({ isAlert }) => isAlert);
  if (alerts.length > 0 && !isInterrupted && !rows.values().some(({ result }) => result === 'failed')) {
    try {
      await commitAlerts();
      for (const row of alerts) rows.set(row.name, { ...row, result: 'applied' });
    } catch (error) {
      for (const row of alerts) rows.set(row.name, failed(row, error));
    }
  }
  return [...rows.values()];
}

/** Plans the file again, which inspects no node for a service that matches. @throws SystoleError `failed` if a difference remains. */
async function needNoDifference(
  context: Context,
  stack: StackFile,
  { steps, rows }: Preview,
  outcome: string,
): Promise<void> {
  const running = runningServices((await context.client.cib()).configuration);
  const again = steps
    .map((step) => ({ ...step, running: running.find(({ name }) => name === step.name) }))
    .filter((step) => (step.entry ?? step.running) !== undefined);
  const previews = await previewSteps(context, again, { commandLine: commandOf(stack), willApply: false });
  const left = previews.map(rowOf).filter(isChange);
  if (left.length === 0) return;
  const lines = left.flatMap((row) => (row.error === undefined ? describeRow(row).split('\n') : describeErrors([row])));
  throw failure(
    `the file was applied, but the cluster still differs from it, probably because of another command:${indented(lines)}\nApplied: ${outcome}`,
    rows,
  );
}

/** A service that was stopped on request is not down. @throws SystoleError `failed` */
async function needNoOutage(context: Context, rows: readonly Row[], outcome: string): Promise<void> {
  const { services = [], quorate } = await context.client.status();
  const outages = services
    .filter(({ name }) => rows.some((row) => row.name === name && !isChange(row)))
    .filter(({ state }) => state === 'down' || (state === 'unknown' && !quorate))
    .map(
      ({ name, state, reason = state }) => `${name}: ${reason}; for details: ${sh`systole service explain ${name}`}`,
    );
  if (outages.length > 0)
    throw failure(
      `the cluster matches the file, but ${outages.length === 1 ? 'a service is' : 'some services are'} down:${indented(outages)}\nApplied: ${outcome}`,
      rows,
    );
}

export async function applyStack(context: Context, stack: StackFile, mayRemove: boolean): Promise<void> {
  const { isDryRun } = context.options;
  const found = await preview(context, stack, !isDryRun);
  if (isDryRun || !found.rows.some(isChange)) {
    if (!isDryRun) await needNoOutage(context, found.rows, 'nothing');
    return context.answer(factsOf(found), describePreview(found));
  }
  if (!(await isConfirmed(context, found, mayRemove))) return;
  const rows = await applyRows(context, stack, found);
  const named = (result: Row['result']): string =>
    rows.flatMap((row) => (row.result === result ? `${row.name} (${row.action})` : [])).join(', ');
  const unfinished = rows.filter(({ result }) => result !== undefined && result !== 'applied');
  if (unfinished.length === 0) {
    await needNoDifference(context, stack, { ...found, rows }, named('applied'));
    await needNoOutage(context, rows, named('applied'));
    return context.answer(factsOf({ ...found, rows }), `Applied: ${named('applied')}`);
  }
  const left = unfinished.map(({ name, result }) => `${name} (${result})`).join(', ');
  throw failure(
    `the file was not applied completely:${indented(describeErrors(rows))}\nApplied: ${named('applied') || 'nothing'}\nNot applied: ${left}`,
    rows,
  );
}
