/** What a `service` command would interrupt, for its dry run and for the console's preview of it. */
import type { PlanStep, StatusReport } from '@systole/api';
import { allPrimitives, type Cib, jobsOf, type ServiceParts } from '@systole/cib';
import { stepsOf } from '@systole/diagnostics/decision/steps';
import { programOf } from '@systole/diagnostics/findings/programs';
import { formatSpan } from '@systole/diagnostics/text/time';
import { indented, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { factsOf } from '@systole/language/edits/operation';
import { restartResources } from '@systole/language/edits/restart';
import { present } from '../../host/time-zone.ts';
import type { Context } from '../../shell/context.ts';

/** Includes what depends on the service. One that cannot be restarted, because it is not running, has no steps. */
export function restartSteps(
  cib: Cib,
  status: StatusReport,
  { name, isCloned, servers }: ServiceParts,
): readonly PlanStep[] {
  const draft = new Draft(cib.configuration);
  try {
    restartResources(draft, isCloned ? [name] : servers, { ...factsOf(status, present().now), status: cib.status });
  } catch (error) {
    if (error instanceof SystoleError && error.code === 'refused') return [];
    throw error;
  }
  return stepsOf(cib, { ...cib, configuration: draft.finish() }, present(), { isRestart: true }).steps;
}

/** A paragraph to append to a summary. It is empty if no step interrupts anything. */
function paragraph(heading: string, steps: readonly PlanStep[]): string {
  const lines = steps
    .filter(({ disturbs, isAnyway }) => disturbs && !isAnyway)
    .map(({ text, outageMs }) =>
      outageMs === undefined ? text : `${text} (expected downtime: about ${formatSpan(outageMs)})`,
    );
  return lines.length === 0 ? '' : `\n${heading}:${indented(lines)}`;
}

function describeSteps(context: Context, steps: readonly PlanStep[]): string {
  context.steps.push(...steps);
  return paragraph('The cluster would', steps);
}

/** The effect of a new configuration. */
export const describeReconfiguration = (context: Context, before: Cib, after: Cib): string =>
  describeSteps(context, stepsOf(before, after, present()).steps);

/** The effect of new files. Only systemd units can reload, which each node decides, and a job reads its files at each run. */
export function describeLoading(context: Context, cib: Cib, status: StatusReport, service: ServiceParts): string {
  const { name, servers } = service;
  if (jobsOf(cib.configuration).some(({ resource, schedule }) => schedule !== undefined && servers.includes(resource)))
    return '';
  const steps = restartSteps(cib, status, service);
  const mayReload = allPrimitives(cib.configuration.resources).every(
    (one) => !servers.includes(one.id) || programOf(one)?.kind === 'unit',
  );
  return mayReload
    ? paragraph(
        `It reloads ${name}. If a reload would be unconfirmed or impossible, or a unit or environment file has changed, the cluster would`,
        steps,
      )
    : describeSteps(context, steps);
}
