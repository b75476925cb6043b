/** Applies the verdicts of the client probes to a service's row. */
import type { ReachabilityRow, ResourceRow, ServiceClients, ServiceInstance } from '@systole/api';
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
  if (row === undefined) return undefined;
  if (row.state === 'unreachable') return { state: row.state, detail: row.cause };
  if (row.state === 'unverified') return { state: row.state, detail: unverifiedTexts[row.reason], reason: row.reason };
  const { state, verifiedPorts, unverifiedPorts } = row;
  if (verifiedPorts === undefined) return { state };
  const udp = unverifiedPorts?.some((one) => one.endsWith('/udp')) === true ? ' (UDP is not tested)' : '';
  const rest = unverifiedPorts === undefined ? '' : `, but not on ${unverifiedPorts.join(', ')}${udp}`;
  const detail = `verified on ${verifiedPorts.join(', ')}${rest}`;
  return { state, detail, verifiedPorts, ...(unverifiedPorts !== undefined && { unverifiedPorts }) };
}

export const unprobedClients: ServiceClients = {
  state: 'unverified',
  reason: 'probes-off',
  detail: 'client-probes is set to false',
};

/** The probes stop during maintenance, which must not look as if an outage had ended. */
export function clientsInMaintenance(
  rows: readonly ResourceRow[],
  holders: readonly string[],
): ServiceClients | undefined {
  const isSuspended = rows.some(
    ({ nodes, flags }) =>
      nodes.some((node) => holders.includes(node)) && (flags.includes('maintenance') || flags.includes('unmanaged')),
  );
  if (!isSuspended) return undefined;
  return {
    state: 'unverified',
    reason: 'maintenance',
    detail: 'it is not probed while it is in maintenance or unmanaged',
  };
}
