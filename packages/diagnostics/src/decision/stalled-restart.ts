/** Explains a rolling restart that has ended early. The cluster drops the request when it stalls, so the status no longer shows it. */
import { type Cib, type Configuration, policyInput } from '@systole/cib';
import { readClusterState, reportRolls } from '@systole/pe';
import type { Present } from './plan.ts';

/** `requested` is the configuration that had the request. */
export function stallsOfRestart(requested: Configuration, live: Cib, present: Present): readonly string[] {
  const state = readClusterState(policyInput({ ...live, configuration: requested }, true), present);
  return reportRolls(state).flatMap(({ isRequested, stall }) => (isRequested && stall !== undefined ? stall.text : []));
}
