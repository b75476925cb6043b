/** What a `service` command would interrupt, for its dry run and for the console's preview of it. */
import type { PlanStep } from '@systole/api';
import { allPrimitives, type Cib, jobsOf, type ServiceParts } from '@systole/cib';
import { stepsOf } from '@systole/diagnostics/decision/steps';
import { programOf } from '@systole/diagnostics/findings/programs';
import { formatSpan } from '@systole/diagnostics/text/time';
import { indented, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { factsOf } from '@systole/language/edits/operation';
import { restartResources } from '@systole/language/edits/restart';
import type { ClusterView } from './planner.ts';

type View = Pick<ClusterView, 'cib' | 'status' | 'present'>;

export interface Effect {
  /** A paragraph to append to a summary. It is empty if no step interrupts anything. */
  readonly text: string;
  readonly steps: readonly PlanStep[];
}

/** Includes what depends on the service. One that cannot be restarted, because it is not running, has no steps. */
export function restartSteps(
  { cib, status, present }: View,
  { name, isCloned, servers }: ServiceParts,
): readonly PlanStep[] {
  const draft = new Draft(cib.configuration);
  try {
    restartResources(draft, isCloned ? [name] : servers, { ...factsOf(status, present.now), status: cib.status });
  } catch (error) {
    if (error instanceof SystoleError && error.code === 'refused') return [];
    throw error;
  }
  return stepsOf(cib, { ...cib, configuration: draft.finish() }, present, { isRestart: true }).steps;
}

function paragraph(heading: string, steps: readonly PlanStep[]): string {
  const lines = steps
    .filter(({ disturbs, isAnyway }) => disturbs && !isAnyway)
    .map(({ text, outageMs }) =>
      outageMs === undefined ? text : `${text} (expected downtime: about ${formatSpan(outageMs)})`,
    );
  return lines.length === 0 ? '' : `\n${heading}:${indented(lines)}`;
}

const certain = (steps: readonly PlanStep[]): Effect => ({ text: paragraph('The cluster would', steps), steps });

export const effectOfReconfiguration = ({ cib, present }: View, after: Cib): Effect =>
  certain(stepsOf(cib, after, present).steps);

/** The effect of new files. Only systemd units can reload, which each node decides, and a job reads its files at each run. */
export function effectOfLoading(view: View, service: ServiceParts): Effect {
  const [{ cib }, { name, servers }] = [view, service];
  if (jobsOf(cib.configuration).some(({ resource, schedule }) => schedule !== undefined && servers.includes(resource)))
    return { text: '', steps: [] };
  const steps = restartSteps(view, service);
  const mayReload = allPrimitives(cib.configuration.resources).every(
    (one) => !servers.includes(one.id) || programOf(one)?.kind === 'unit',
  );
  const heading = `It reloads ${name}. If a reload would be unconfirmed or impossible, or a unit or environment file has changed, the cluster would`;
  return mayReload ? { text: paragraph(heading, steps), steps: [] } : certain(steps);
}
