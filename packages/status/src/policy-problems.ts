/** The DC reports a failing policy engine in a node attribute, so that `status` shows it on every node. */
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';

export const policyProblemAttribute = '#policy-problem';

/** Why the last decision of this node's policy engine failed; undefined if it succeeded. */
export const policyProblemOf = (cib: Cib, node: string): string | undefined =>
  transientAttributes(nodeState(cib, node)).get(policyProblemAttribute);

export function policyMessages(cib: Cib, dc: string | undefined): StatusReport['messages'] {
  const problem = dc === undefined ? undefined : policyProblemOf(cib, dc);
  if (problem === undefined) return [];
  const text = `no resource is started, stopped or recovered: the policy engine on ${dc} failed: ${problem}. It keeps retrying; check the latest changes with systole history changes`;
  return [{ level: 'error', text }];
}
