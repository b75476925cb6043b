/** Asks the `ocf:systole:ipvs` agent for the real servers of each load balancer that runs on this node. */
import process from 'node:process';
import type { DirectorReport } from '@systole/api';
import type { Configuration } from '@systole/cib';
import { runFile } from '@systole/machine/system/run-file';
import { type AgentPlaces, exitCode, exitReason } from '@systole/ra';
import { loadBalancersIn } from '@systole/status/load-balancers';

/** Shorter than the timeout of a cluster query, so that the caller learns the reason. */
const timeoutMs = 4000;

export async function directorReports(
  configuration: Configuration,
  places: AgentPlaces,
): Promise<readonly DirectorReport[]> {
  const reports = await Promise.all(loadBalancersIn(configuration).map(({ id }) => reportOf(id, places)));
  return reports.filter((report) => report !== undefined);
}

/** Undefined if the resource does not run here. */
async function reportOf(resource: string, places: AgentPlaces): Promise<DirectorReport | undefined> {
  const env = {
    ...process.env,
    PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`,
    OCF_RESOURCE_INSTANCE: resource,
    SYSTOLE_NODE: process.execPath,
  };
  try {
    const options = { env, timeout: timeoutMs };
    const { stdout } = await runFile(`${places.own}/ipvs/ipvs`, ['report'], options);
    return { resource, services: JSON.parse(stdout) as DirectorReport['services'] };
  } catch (error) {
    const { code, stderr = '', message } = error as Error & { readonly code?: unknown; readonly stderr?: string };
    return code === exitCode.notRunning
      ? undefined
      : { resource, services: [], problem: exitReason(stderr) ?? message };
  }
}
