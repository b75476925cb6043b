/** Has the driver install the drop-ins of managed units when the configuration changes, so that a failover needs no daemon-reload. */
import process from 'node:process';
import { type AgentPlaces, exitReason } from '@systole/ra';
import type { PreparedUnit } from '@systole/ra/unit-files';
import { preparedUnits } from '@systole/ra/unit-markers';
import { type RunFailure, runFile } from '../system/run-file.ts';

/** Prepares exactly these units. Any other gets its own settings back, now or when the cluster stops it. */
export async function prepareUnits(
  { systemdDriver }: AgentPlaces,
  units: readonly PreparedUnit[],
  timeoutMs: number,
): Promise<void> {
  if (units.length === 0 && preparedUnits().length === 0) return;
  const env = { PATH: process.env['PATH'], SYSTOLE_NODE: process.execPath, SYSTOLE_TIMEOUT_MS: String(timeoutMs) };
  const run = runFile(systemdDriver, ['prepare'], { env, timeout: timeoutMs });
  run.child.stdin?.on('error', () => run.child.kill()).end(JSON.stringify(units));
  await run.catch((error: unknown) => {
    const { stderr = '', message } = error as RunFailure;
    throw new Error(`cannot update the drop-ins of the managed units: ${exitReason(stderr) ?? message}`, {
      cause: error,
    });
  });
}
