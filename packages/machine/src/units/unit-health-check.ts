/** Runs a unit's health check outside the cluster's own operations. */
import type { UnitService } from '@systole/diagnostics/findings/service-units';
import type { ProcessEnded } from '@systole/kernel';
import { type AgentCommand, type AgentPlaces, describeProcessEnd, exitReason, healthCheckCommand } from '@systole/ra';

/** Time to find the cause of a failure, in addition to the timeout of the check. */
const diagnosisMs = 5000;

export type RunCommand = (command: AgentCommand, timeoutMs: number) => Promise<ProcessEnded>;

interface CheckSite {
  readonly run: RunCommand;
  readonly node: string;
  readonly places: AgentPlaces;
  /** Repeats the check for this long, until it passes. */
  readonly waitMs?: number;
}

/** Why the check fails or cannot run. Undefined if it passes, or if the service has none. */
export async function healthCheckProblem(
  { id, agent, healthCheck }: UnitService,
  { node, places, run, waitMs = 0 }: CheckSite,
): Promise<{ readonly reason: string; readonly code: number | undefined } | undefined> {
  if (healthCheck === undefined) return undefined;
  const timeoutMs = Math.max(healthCheck.timeoutMs, waitMs) + diagnosisMs;
  const command = healthCheckCommand(
    { ...healthCheck, waits: waitMs > 0, isPromoted: false },
    {
      agent,
      resource: id,
      operation: 'monitor',
      intervalMs: 0,
      timeoutMs,
      parameters: {},
      meta: {},
      node,
      nodeId: node,
    },
    { kind: 'systemd', path: places.systemdDriver },
    places,
  );
  const { outcome, stderr } = await run(command, timeoutMs);
  const code = outcome.type === 'exited' ? outcome.code : undefined;
  return code === 0 ? undefined : { reason: exitReason(stderr) ?? describeProcessEnd(outcome), code };
}
