/** The policy engine's input on a node whose cluster was replaced by a restored one. The stored CIB does not change. */
import { type Cib, withClusterOptions } from '@systole/cib';

/** Fencing is disabled so that no local stop waits for a resource on another old machine, which stops it by itself. */
export const withEverythingStopped = (cib: Cib): Cib => ({
  ...cib,
  configuration: withClusterOptions(cib.configuration, {
    'no-quorum-policy': 'stop',
    'stop-all-resources': 'true',
    'fencing-enabled': 'false',
  }),
});
