/** Host names that a node cannot resolve, as it publishes them in a private attribute. */
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';

export const nameProblemAttribute = '#dns-problem';

export const nameProblemOf = (cib: Cib, node: string): string | undefined =>
  transientAttributes(nodeState(cib, node)).get(nameProblemAttribute);
