/** Refuses a change that would stop a service that it does not ask to stop, or interrupt the run of a job. */
import { type Cib, type CurrentRun, currentRuns, withQuorum } from '@systole/cib';
import { disturbances } from '@systole/diagnostics/decision/plan';
import { forecastOf } from '@systole/diagnostics/outcome/forecast';
import { type Forecast, type PlannedChange, servicesNamed } from '@systole/diagnostics/outcome/verdict';
import { indented, SystoleError } from '@systole/kernel';
import { present, setTimeZone } from '../host/time-zone.ts';
import { admitLocally } from './admission.ts';
import type { Context } from './context.ts';

/**
 * @param isAccepted The command is forced, or the operator has seen the plan and confirmed it.
 * @throws SystoleError `refused`, except in a dry run, which warns.
 */
export async function planChange(
  context: Context,
  before: Cib,
  after: Cib,
  isAccepted: boolean,
): Promise<PlannedChange> {
  const status = await context.client.status();
  setTimeZone(status.timeZone);
  // Nothing can be predicted from the part of a CIB that ACLs let the user read.
  const forecast: Forecast =
    status.isPartial === true
      ? { touched: status.resources.map(({ id }) => id), stops: [] }
      : forecastOf(before, after, present());
  for (const obstacle of forecast.obstacles ?? []) context.remark(`warning: ${obstacle}`);
  const planned = { before: { cib: before, status }, after, forecast };
  if (forecast.stops.length === 0 || isAccepted) {
    await letRunsEnd(context, forecast);
    return planned;
  }
  const text = `this would stop ${servicesNamed(status, forecast.stops)}`;
  if (context.options.isDryRun) {
    context.remark(`warning: ${text}, so it requires --force`);
    return planned;
  }
  // An invalid change has a more useful error.
  await admitLocally(before, after, undefined);
  const steps = disturbances(withQuorum(before, true), withQuorum(after, true), present())
    .filter(({ resource = '' }) => forecast.stops.includes(resource))
    .map((step) => step.text);
  throw new SystoleError(
    'refused',
    `${text}; nothing was changed:${indented([...(forecast.reasons ?? []), ...steps])}\nTo stop it anyway, use --force.`,
    {
      details: { stops: forecast.stops },
    },
  );
}

/** The plan that an operator confirms does not show the runs, so only `--force` interrupts one. */
async function letRunsEnd(context: Context, { runs = [] }: Forecast): Promise<void> {
  const { isDryRun, isForced } = context.options;
  if (isDryRun || isForced) {
    for (const { text } of runs) context.remark(`warning: this ${isForced ? 'interrupts' : 'would wait for'} ${text}`);
  } else if (runs.length > 0) {
    const [{ execute, startRun }, { awaitRuns }] = await Promise.all([
      import('./procedure.ts'),
      import('@systole/procedures/job-runs'),
    ]);
    const isAwaited = (run: CurrentRun): boolean => runs.some(({ id }) => id === run.id);
    await execute(
      context,
      awaitRuns(startRun(context), (cib) => currentRuns(cib).filter(isAwaited)),
    );
  }
}
