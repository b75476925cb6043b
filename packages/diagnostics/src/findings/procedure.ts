/** Reports the procedures that are in progress, and how to resume or cancel them. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { describeProcedure, hasEnded, isServiceProcedure, type Procedure, proceduresIn, serviceOf } from '@systole/cib';

/** `now` is Unix time in milliseconds. */
export function procedureFindings(
  report: Pick<StatusReport, 'procedure' | 'concurrent'> & Partial<Pick<StatusReport, 'nodes'>>,
  now: number,
): readonly StatusFinding[] {
  const running = proceduresIn(report).filter((one) => !hasEnded(one));
  return running.flatMap((one) =>
    findingsOf(one, running.length > 1 ? cancelCommandOf(one) : 'cluster cancel', report.nodes ?? [], now),
  );
}

/** Selects one of several procedures. */
export const cancelCommandOf = (procedure: Procedure): string => `cluster cancel ${serviceOf(procedure) ?? ''}`.trim();

function findingsOf(
  procedure: Procedure,
  cancel: string,
  nodes: StatusReport['nodes'],
  now: number,
): readonly StatusFinding[] {
  const { node, holder, command, step, startedAt, deadline = Infinity, failure } = procedure;
  const name = describeProcedure(procedure);
  // The daemons drive the procedures of services, so there is no command to resume.
  const isSelfDriven = isServiceProcedure(procedure) && procedure.data?.['progress'] !== undefined;
  const advice = isSelfDriven
    ? `to cancel it, or to retry its rollback: systole ${cancel}`
    : `resume it on ${holder}: systole ${command}; or cancel it: systole cluster cancel`;
  const common = { since: startedAt * 1000, about: { node }, cures: [] };
  if (failure !== undefined) {
    const text = `${name} failed while ${step}`;
    return [{ ...common, code: 'procedure.failed', level: 'error', text, cause: failure, advice }];
  }
  if (procedure.data?.['progress'] !== undefined && nodes.some((one) => one.name === node && one.state === 'offline')) {
    const text = `${name} stalled while ${step}`;
    const remedy = `bring ${node} back; if it is lost permanently, run: systole --force ${cancel}`;
    return [
      { ...common, code: 'procedure.stalled', level: 'warning', text, cause: `${node} is offline`, advice: remedy },
    ];
  }
  if (now > deadline * 1000)
    return [{ ...common, code: 'procedure.stalled', level: 'warning', text: `${name} stalled while ${step}`, advice }];
  const needing = procedure.data?.['postponedFor']?.replaceAll(' ', ', ');
  const postponed = needing === undefined ? '' : `; the reboot is postponed, because ${node} is needed for ${needing}`;
  const text = `${name} is in progress: ${step}${postponed}`;
  return [
    {
      ...common,
      code: 'procedure.running',
      level: 'note',
      text,
      advice: isSelfDriven ? `to cancel it: systole ${cancel}` : `if it was interrupted, ${advice}`,
    },
  ];
}
