/** The next step for two nodes that have no fence devices. Every command gives the same one. */
import { clusterOption, type Configuration } from '@systole/cib';

const thirdVote =
  'add a third vote: a third node (systole cluster invite), or an arbiter or a witness (systole quorum device add)';

/** What such a pair needs before a service that stores data can fail over. A watchdog alone cannot fence either node. */
export const pairFencingAdvice = (configuration: Configuration): string =>
  clusterOption(configuration, 'fencing-watchdog-timeout') === 0
    ? `${thirdVote}; then set up the watchdog (docs/how-to/fencing.md#watchdog). Without a third vote, each node needs a fence device, such as IPMI`
    : `${thirdVote}. That completes the watchdog fencing`;
