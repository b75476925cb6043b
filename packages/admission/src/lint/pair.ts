/** The next step for two nodes that have neither fence devices nor a third vote. Every command gives the same one. */
import { clusterOption, clusterRecoveryClass, type Configuration, fenceDevicesIn } from '@systole/cib';
import type { Finding } from './finding.ts';

const thirdVote =
  'add a third vote: a third node (systole cluster invite), or an arbiter or a witness (systole quorum device add)';

const needsFencing = (configuration: Configuration): boolean =>
  configuration.resources.length > 0 && clusterRecoveryClass(configuration) !== 'stateless';

/** What such a pair needs before a service that stores data can fail over. A watchdog alone cannot fence either node. */
export function pairFencingAdvice(configuration: Configuration): string {
  const advice =
    clusterOption(configuration, 'fencing-watchdog-timeout') === 0
      ? `${thirdVote}; then set up the watchdog (docs/how-to/fencing.md#watchdog). Without a third vote, each node needs a fence device, such as IPMI`
      : `${thirdVote}. That completes the watchdog fencing`;
  return needsFencing(configuration)
    ? advice
    : `stateless services need nothing more. For a service that stores data, ${advice}`;
}

/** @param hasDevice Whether an arbiter or a witness votes. Undefined if that is unknown, as for a file. */
export const isPlainPair = ({ nodes, resources }: Configuration, hasDevice: boolean | undefined): boolean =>
  hasDevice === false &&
  nodes.filter(({ type = 'member' }) => type === 'member').length === 2 &&
  fenceDevicesIn(resources).length === 0;

export function watchdogInPair(configuration: Configuration, hasDevice: boolean | undefined): readonly Finding[] {
  const isReliedOn =
    clusterOption(configuration, 'fencing-enabled') && clusterOption(configuration, 'fencing-watchdog-timeout') !== 0;
  if (!isReliedOn || !isPlainPair(configuration, hasDevice)) return [];
  if (!needsFencing(configuration)) return [];
  const text = 'with two votes, a watchdog cannot fence a node, so only stateless services fail over';
  return [{ code: 'fencing.watchdogInPair', level: 'warning', text, advice: pairFencingAdvice(configuration) }];
}
