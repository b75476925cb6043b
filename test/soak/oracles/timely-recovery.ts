/** A failed service that depends on nothing is recovered while unrelated parts of the cluster are still slow or stuck. */
import type { Soak } from '../soak.ts';
import { holdsWithin } from '../timeout.ts';
import { homeServiceOf } from '../workload.ts';

/**
 * Covers a monitor timeout, a stop timeout and fencing on a busy machine. The exact value matters little: the degradations
 * last until the recovery, so a cluster that waits for them misses any deadline.
 */
const RECOVERY_TIMEOUT_MS = 30_000;

/** Call before the failure. Resolves once a new process provides the node's home service, or with a violation. */
export async function expectRecovery({ cluster, allow, report }: Soak, node: string): Promise<void> {
  const resource = homeServiceOf(node);
  // A process id can recur after a reboot.
  const instances = (): readonly string[] =>
    cluster
      .running()
      .filter(({ name }) => name === resource)
      .map((service) => `${cluster.node(service.node).machine.pid}/${service.pid}`);
  const [before, begin] = [instances(), performance.now()];
  const timeoutMs = RECOVERY_TIMEOUT_MS + allow.extraRecoveryMs;
  const hasRecovered = (): boolean => instances().some((instance) => !before.includes(instance));
  if (!(await holdsWithin(timeoutMs, hasRecovered))) {
    report.violation('timely-recovery', `${resource} was not recovered within ${Math.round(timeoutMs / 1000)} s`);
    return;
  }
  report.log(`RECOVERED ${resource} after ${Math.round(performance.now() - begin)} ms`);
  report.count('recoveries');
}
