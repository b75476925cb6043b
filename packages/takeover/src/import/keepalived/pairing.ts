/** Matches the instances of different nodes, and joins those that a sync group moves together. */
import type { Instance } from './instances.ts';

/** Instances that always fail over together, by node. Each list has at least one instance. */
export type FailoverUnit = ReadonlyMap<string, readonly Instance[]>;

const sharesAddress = (a: Instance, b: Instance): boolean =>
  a.addresses.some(({ ip }) => !ip.startsWith('fe80:') && b.addresses.some((other) => other.ip === ip));

/** Names may differ between nodes, and a router id may be reused on another interface, so addresses are compared first. */
function pair(instances: readonly Instance[]): readonly (readonly Instance[])[] {
  const routers: Instance[][] = [];
  for (const [node, own] of Map.groupBy(instances, (instance) => instance.node)) {
    const unmatched = new Set(own);
    const match = (isSame: (a: Instance, b: Instance) => boolean): void => {
      for (const instance of unmatched) {
        const router = routers.find(
          (peers) => peers.every((peer) => peer.node !== node) && peers.some((peer) => isSame(peer, instance)),
        );
        if (router === undefined) continue;
        router.push(instance);
        unmatched.delete(instance);
      }
    };
    match(sharesAddress);
    match((a, b) => a.router === b.router);
    routers.push(...[...unmatched].map((instance) => [instance]));
  }
  return routers;
}

function reportMismatches(router: readonly Instance[], nodes: readonly string[]): void {
  const [first, ...others] = router;
  if (first === undefined) return;
  const { report } = first.source;
  const absent = nodes.filter((node) => !router.some((instance) => instance.node === node));
  if (absent.length > 0) {
    report.add(
      'different',
      first.source,
      `${first.name} has no counterpart on ${absent.join(', ')}, so it cannot fail over there`,
    );
  }
  const addresses = (instance: Instance): string =>
    instance.addresses
      .map(({ ip }) => ip)
      .toSorted()
      .join(' ');
  for (const other of others) {
    if (other.router !== first.router) {
      report.add(
        'different',
        other.source,
        `${other.name} has virtual router id ${other.router}, but ${first.router} on ${first.node}; keepalived runs the address on both nodes, and the import on one`,
      );
    }
    if (addresses(other) !== addresses(first)) {
      report.add(
        'different',
        other.source,
        `${other.name} has other addresses than on ${first.node}; each node keeps its own list`,
      );
    }
    if ((other.group === undefined) !== (first.group === undefined)) {
      report.add(
        'different',
        other.source,
        `${other.name} is in a sync group on only some nodes; the import applies the group to all`,
      );
    }
  }
}

export function failoverUnits(instances: readonly Instance[], nodes: readonly string[]): readonly FailoverUnit[] {
  let units: (readonly Instance[])[] = [];
  for (const router of pair(instances)) {
    reportMismatches(router, nodes);
    const synced = units.filter((unit) =>
      unit.some(({ group }) => group !== undefined && router.some((one) => one.group === group)),
    );
    units = [...units.filter((unit) => !synced.includes(unit)), [...synced.flat(), ...router]];
  }
  return units.map((unit) => Map.groupBy(unit, ({ node }) => node));
}
