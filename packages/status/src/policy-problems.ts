/** The DC reports a failing or overloaded policy engine in node attributes, so that `status` shows it on every node. */
import type { StatusReport } from '@systole/api';
import { attributesOn, type Cib, nodeFacts, readFact } from '@systole/cib';
import { elapsed, type Instant } from '@systole/kernel';
import { listed } from './resilience/loss-facts.ts';

/** A search that ends within this time is not worth reporting. It is also the least time between two updates. */
const persistenceMs = 30_000;

/** Follows the decisions of one policy engine, and reports a recovery search that remains unfinished. */
export class UnfinishedSearch {
  #since: Instant | undefined;
  #value: string | undefined;

  /** Returns the value for the fact `unfinishedSearch`. */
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

export function policyMessages(cib: Cib, dc: string | undefined): StatusReport['messages'] {
  if (dc === undefined) return [];
  const problem = readFact(attributesOn(cib, dc), nodeFacts.policyProblem);
  if (problem === undefined) return searchMessages(cib, dc);
  const text = `no resource is started, stopped or recovered: the policy engine on ${dc} failed: ${problem}. It keeps retrying; check the latest changes with systole history changes`;
  return [{ level: 'error', text }];
}

function searchMessages(cib: Cib, dc: string): StatusReport['messages'] {
  const resources = readFact(attributesOn(cib, dc), nodeFacts.unfinishedSearch);
  if (resources === undefined) return [];
  const text = `recovery of ${resources} is delayed: too many connected resources have failed for the policy engine to try every placement in one run. It continues every few seconds; to speed it up, fix or stop the failed resources`;
  return [{ level: 'warning', text }];
}
