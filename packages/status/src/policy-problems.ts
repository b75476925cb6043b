/** The DC reports a failing or overloaded policy engine in node attributes, so that `status` shows it on every node. */
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { elapsed, type Instant } from '@systole/kernel';
import { listed } from './resilience/loss-facts.ts';

export const policyProblemAttribute = '#policy-problem';

export const unfinishedSearchAttribute = '#policy-unfinished';

/** A search that ends within this time is not worth reporting. It is also the least time between two updates. */
const persistenceMs = 30_000;

/** Follows the decisions of one policy engine, and reports a recovery search that remains unfinished. */
export class UnfinishedSearch {
  #since: Instant | undefined;
  #value: string | undefined;

  /** Returns the value for `unfinishedSearchAttribute`. */
  note(unfinished: readonly string[], now: Instant): string | undefined {
    if (unfinished.length === 0) return (this.#since = this.#value = undefined);
    this.#since ??= now;
    if (elapsed(this.#since, now) >= persistenceMs) {
      this.#since = now;
      this.#value = listed(unfinished);
    }
    return this.#value;
  }
}

export const policyAttributeOf = (cib: Cib, node: string, name: string): string | undefined =>
  transientAttributes(nodeState(cib, node)).get(name);

/** Why the last decision of this node's policy engine failed; undefined if it succeeded. */
const policyProblemOf = (cib: Cib, node: string): string | undefined =>
  policyAttributeOf(cib, node, policyProblemAttribute);

export function policyMessages(cib: Cib, dc: string | undefined): StatusReport['messages'] {
  if (dc === undefined) return [];
  const problem = policyProblemOf(cib, dc);
  if (problem === undefined) return searchMessages(cib, dc);
  const text = `no resource is started, stopped or recovered: the policy engine on ${dc} failed: ${problem}. It keeps retrying; check the latest changes with systole history changes`;
  return [{ level: 'error', text }];
}

function searchMessages(cib: Cib, dc: string): StatusReport['messages'] {
  const resources = policyAttributeOf(cib, dc, unfinishedSearchAttribute);
  if (resources === undefined) return [];
  const text = `recovery of ${resources} is delayed: too many connected resources have failed for the policy engine to try every placement in one run. It continues every few seconds; to speed it up, fix or stop the failed resources`;
  return [{ level: 'warning', text }];
}
