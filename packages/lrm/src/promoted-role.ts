/**
 * Some agents exit with 0 instead of 8 when they are promoted. They work as long as that role has no monitor, so the monitor
 * that the cluster adds must not treat this as a failure. Once it has seen the agent report the role, 0 means a demotion.
 */
import { impliedMonitorName } from '@systole/cib';
import type { AgentResult } from '@systole/kernel';
import { executionStatus, exitCode } from '@systole/ra';
import { metaOf } from './request.ts';
import type { Recurring } from './resource.ts';

const asPromoted = new Map<number, number>([
  [exitCode.ok, exitCode.promoted],
  [exitCode.degraded, exitCode.degradedPromoted],
]);

export const reportsPromoted = (result: AgentResult): boolean =>
  result.exitCode === exitCode.promoted || result.exitCode === exitCode.degradedPromoted;

export function withAssumedRole({ request, hasReportedRole }: Recurring, result: AgentResult): AgentResult {
  const code = asPromoted.get(result.exitCode);
  if (code === undefined || result.status !== executionStatus.done || hasReportedRole === true) return result;
  const isImplied = request.expectedExitCode === exitCode.promoted && metaOf(request, impliedMonitorName) === 'true';
  return isImplied ? { ...result, exitCode: code } : result;
}
