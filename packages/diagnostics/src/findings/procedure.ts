/** Reports the procedure that has the cluster-wide turn, and how to resume or cancel it. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { describeProcedure, hasEnded, isServiceProcedure } from '@systole/cib';

/** `now` is Unix time in milliseconds. */
export function procedureFindings(
  { procedure, nodes = [] }: Pick<StatusReport, 'procedure'> & Partial<Pick<StatusReport, 'nodes'>>,
  now: number,
): readonly StatusFinding[] {
  if (procedure === undefined || hasEnded(procedure)) return [];
  const { node, holder, command, step, startedAt, deadline = Infinity, failure } = procedure;
  const name = describeProcedure(procedure);
  // The daemons drive the procedures of services, so there is no command to resume.
  const isSelfDriven = isServiceProcedure(procedure) && procedure.data?.['progress'] !== undefined;
  const advice = isSelfDriven
    ? 'to cancel it, or to retry its rollback: systole cluster cancel'
    : `resume it on ${holder}: systole ${command}; or cancel it: systole cluster cancel`;
  const common = { since: startedAt * 1000, about: { node }, cures: [] };
  if (failure !== undefined) {
    const text = `${name} failed while ${step}`;
    return [{ ...common, code: 'procedure.failed', level: 'error', text, cause: failure, advice }];
  }
  if (procedure.data?.['progress'] !== undefined && nodes.some((one) => one.name === node && one.state === 'offline')) {
    const text = `${name} stalled while ${step}`;
    const remedy = `bring ${node} back; if it is lost permanently, run: systole --force cluster cancel`;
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
      advice: isSelfDriven ? 'to cancel it: systole cluster cancel' : `if it was interrupted, ${advice}`,
    },
  ];
}
