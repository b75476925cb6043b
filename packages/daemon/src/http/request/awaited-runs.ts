/** Makes planned work through Pacemaker's tools wait for the runs of jobs, as the shell's commands do. */
import { applyChange, currentRuns, describeCurrentRun, parseBoolean } from '@systole/cib';
import type { Answer } from '@systole/crm';
import { listed } from '@systole/kernel';
import type { NodeRequest } from '@systole/node';
import { commandWaitMs, runsOn } from '@systole/procedures/job-runs';
import { outdatedCopies } from '@systole/status/outdated-copies';
import type { Backend } from './backend.ts';
import { askNow } from './present.ts';
import { untilTrue } from './until-idle.ts';

export interface ToolCall {
  readonly program: string;
  /** Whether the caller may know the names of the jobs. */
  readonly readsAll: boolean;
  readonly signal: AbortSignal;
}

/** The other tools are also what hooks and health monitors use to react to a failure, so only their standby is planned work. */
const plannedPrograms: ReadonlySet<string> = new Set(['crm_resource', 'cibadmin']);

/** The IDs of the runs that the request would interrupt, if it is planned work. */
async function interruptedBy(backend: Backend, request: NodeRequest, program: string): Promise<readonly string[]> {
  const { cib } = backend.node;
  if (request.type === 'setAttributes')
    return parseBoolean(request.values['standby'] ?? '') ? runsOn(cib, request.node).map(({ id }) => id) : [];
  if (request.type !== 'change' || request.override !== undefined || currentRuns(cib).length === 0) return [];
  const { change, origin } = request;
  if (!plannedPrograms.has(program) && !(origin?.type === 'attribute' && origin.name === 'standby')) return [];
  const after = applyChange(cib, change);
  // DRBD suspends its writes until its handler has added this constraint.
  if (!after.ok || outdatedCopies(after.value.configuration).length > outdatedCopies(cib.configuration).length)
    return [];
  const forecast = await askNow(backend, { type: 'forecast', change }, 'systole --dry-run …');
  // Without a prediction, any run may be affected.
  return (forecast.ok ? (forecast.value.runs ?? []) : currentRuns(cib)).map(({ id }) => id);
}

/** Resolves to a refusal if the runs have not ended in time. A call by an agent is a recovery, and must not come here. */
export async function awaitRunsBefore(
  backend: Backend,
  request: NodeRequest,
  { program, readsAll, signal }: ToolCall,
  timeoutMs = commandWaitMs,
): Promise<Answer | undefined> {
  const ids = await interruptedBy(backend, request, program);
  if (ids.length === 0) return undefined;
  const left = () => currentRuns(backend.node.cib).filter(({ id }) => ids.includes(id));
  if (await untilTrue(backend, () => left().length === 0, timeoutMs, signal)) return undefined;
  const runs = readsAll ? listed(left().map(describeCurrentRun)) : 'the run of a job';
  const force = plannedPrograms.has(program) ? '--force' : 'systole --force node standby';
  return {
    ok: false,
    code: 'refused',
    message: `this would interrupt ${runs}. Try again when it has ended, or use ${force}`,
  };
}
