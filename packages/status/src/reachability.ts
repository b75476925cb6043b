/** The verdicts of the client probes, with the place of each floating address. */
import type { ReachabilityRow, StatusReport } from '@systole/api';
import { type Cib, describeUnreachable, nodeFacts, reachabilityIn, readFacts, transientAttributes } from '@systole/cib';
import type { Service } from '@systole/pe/services';
import { serviceDefinitions } from '@systole/services/state/service-rows';

/** A node withdraws an outage only a moment after the address has left it. */
export function reachabilityRows(cib: Cib, resources: StatusReport['resources']): readonly ReachabilityRow[] {
  const verdicts = Map.groupBy(reachabilityIn(cib), ({ service }) => service);
  if (verdicts.size === 0) return [];
  const holders = new Map(resources.map(({ id, nodes }) => [id, nodes]));
  return serviceDefinitions(cib.configuration).flatMap(({ name, addresses }) =>
    (verdicts.get(name) ?? []).map((verdict): ReachabilityRow => {
      if (addresses.some(({ id }) => holders.get(id)?.includes(verdict.node))) return { ...verdict, hasAddress: true };
      if (verdict.state !== 'unreachable') return verdict;
      const { isOutage: _isOutage, ...standby } = verdict;
      return standby;
    }),
  );
}

/** The only member leaves a floating address to another host, so it cannot tell whether clients are served. */
export function isCutOffFromServer({ status: { nodes } }: Cib): boolean {
  const members = nodes.filter(({ inCluster }) => inCluster === 'true');
  if (members.length !== 1) return false;
  return readFacts(transientAttributes(members[0]), nodeFacts.addressHold).some(([, { kind }]) => kind === 'served');
}

const outagesByCib = new WeakMap<Cib, ReadonlyMap<string, string>>();

/** The services to which clients cannot connect, each with a description. */
export function clientOutages(cib: Cib): ReadonlyMap<string, string> {
  const outages =
    outagesByCib.get(cib) ??
    new Map(
      reachabilityIn(cib).flatMap((one) =>
        one.state === 'unreachable' && one.isOutage === true
          ? [[one.service, `${describeUnreachable(one.service, one.node, one)}: ${one.cause}`] as const]
          : [],
      ),
    );
  outagesByCib.set(cib, outages);
  return outages;
}

/** For the availability record, the servers and addresses of such a service are down, although they are running. */
export function withClientOutages(
  cib: Cib,
  primitives: ReadonlyMap<string, Service>,
): ReadonlyMap<string, Service & { readonly cause?: string }> {
  const outages = clientOutages(cib);
  if (outages.size === 0) return primitives;
  const result = new Map<string, Service & { readonly cause?: string }>(primitives);
  for (const { name, servers, addresses } of serviceDefinitions(cib.configuration)) {
    const cause = outages.get(name);
    if (cause === undefined) continue;
    for (const id of [...servers, ...addresses.map((one) => one.id)]) {
      const primitive = primitives.get(id);
      if (primitive?.state === 'up') result.set(id, { ...primitive, state: 'down', cause });
    }
  }
  return result;
}
