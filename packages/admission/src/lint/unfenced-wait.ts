/** Announces how long a failover waits while fencing is disabled, for `verify`, `resilience` and `takeover check`. */
import { clusterOption, type Configuration, unfencedWaitMs } from '@systole/cib';
import type { Finding } from './finding.ts';
import type { QuorumFacts } from './split.ts';

/** A wait up to this long is no surprise: Pacemaker's whole failover takes about as long. */
const unremarkableMs = 10_000;

export function unfencedWait(
  configuration: Configuration,
  { isTwoNode, hasDevice }: QuorumFacts = {},
): readonly (Finding & { readonly id: string })[] {
  // In two-node mode both sides keep quorum, so there is no stop to wait for. A pair is assumed to use it.
  const members = configuration.nodes.filter(({ type = 'member' }) => type === 'member').length;
  const hasMajority = members > 2 || (members === 2 && (hasDevice === true || isTwoNode === false));
  if (clusterOption(configuration, 'fencing-enabled') || !hasMajority) return [];
  const [longest] = configuration.resources
    .map((resource) => ({ id: resource.id, ms: unfencedWaitMs(configuration, resource) }))
    .toSorted((a, b) => b.ms - a.ms);
  if (longest === undefined || longest.ms <= unremarkableMs) return [];
  return [
    {
      code: 'failover.unfencedWait',
      fields: [longest.ms],
      level: 'warning',
      id: longest.id,
      text: `without fencing, a failover waits up to ${Math.ceil(longest.ms / 1000)} s, because a lost node may still be stopping ${longest.id}`,
      advice:
        'enable fencing, lower the stop timeouts, or limit the wait at the risk of a second copy: systole configure property unfenced-wait-max=10s',
    },
  ];
}
