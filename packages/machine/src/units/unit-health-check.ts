/** Runs a unit's health check outside the cluster's own operations. */
import type { UnitService } from '@systole/diagnostics/findings/service-units';
import { type AgentPlaces, exitReason, healthCheckCommand } from '@systole/ra';
import { runFile } from '../system/run-file.ts';

/** Time for the checker to start, in addition to the timeout of its check. */
const checkerStartMs = 5000;

interface CheckSite {
  readonly node: string;
  readonly places: AgentPlaces;
  /** Repeats the check for this long, until it passes. */
  readonly waitMs?: number;
}

/** Why the check fails or cannot run. Undefined if it passes, or if the service has none. */
export async function healthCheckProblem(
  { id, agent, healthCheck }: UnitService,
  { node, places, waitMs = 0 }: CheckSite,
): Promise<{ readonly reason: string; readonly code: unknown } | undefined> {
  if (healthCheck === undefined) return undefined;
  const timeoutMs = Math.max(healthCheck.timeoutMs, waitMs) + checkerStartMs;
  const { argv, environment, stdin } = healthCheckCommand(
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
  try {
    const run = runFile(argv[0] ?? '', argv.slice(1), { env: environment, timeout: timeoutMs });
    run.child.stdin?.on('error', () => run.child.kill()).end(stdin);
    await run;
    return undefined;
  } catch (error) {
    const { stderr = '', message, code } = error as Error & { readonly stderr?: string; readonly code?: unknown };
    return { reason: exitReason(stderr) ?? message, code };
  }
}
