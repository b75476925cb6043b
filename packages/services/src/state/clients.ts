/** Applies the verdicts of the client probes to a service's row. */
import type { ReachabilityRow, ServiceClients, ServiceInstance } from '@systole/api';
import { unverifiedTexts } from '@systole/diagnostics/findings/unreachable-services';

/** A verdict is withdrawn a moment after its instance has stopped or failed, so those states take precedence. */
export function withReachability(instance: ServiceInstance, rows: readonly ReachabilityRow[]): ServiceInstance {
  const row = rows.find(({ node }) => node === instance.node);
  const isUnreachable = row?.state === 'unreachable' && ['healthy', 'degraded'].includes(instance.state);
  return isUnreachable ? { ...instance, state: 'unreachable', detail: row.cause } : instance;
}

/** What is known about the floating addresses. The worst verdict counts if they are on several nodes. */
export function clientsOf(rows: readonly ReachabilityRow[]): ServiceClients | undefined {
  const holders = rows.filter(({ hasAddress }) => hasAddress === true);
  const [row] = ['unreachable', 'unverified', 'reachable'].flatMap((state) =>
    holders.filter((one) => one.state === state),
  );
  if (row === undefined || row.state === 'reachable') return row && { state: row.state };
  return { state: row.state, detail: row.state === 'unreachable' ? row.cause : unverifiedTexts[row.reason] };
}
