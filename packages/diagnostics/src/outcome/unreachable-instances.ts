/** Finds the instances that a restart has made unreachable. The policy engine waits for their verdicts before the cluster becomes idle. */
import type { StatusReport } from '@systole/api';
import { type Cib, describeUnreachable, failsClients, isPendingVerdict, reachabilityIn } from '@systole/cib';

/** Only a regression counts. Without an earlier verdict, that requires an outage of an address that used to work. */
export function unreachableSince(
  before: Cib,
  { reachability = [], hotStandbys = [], isPartial }: Pick<StatusReport, 'reachability' | 'hotStandbys' | 'isPartial'>,
): readonly { readonly resource: string; readonly text: string }[] {
  // ACLs may hide the earlier verdicts.
  if (isPartial === true) return [];
  return reachability.flatMap((verdict) => {
    const { service, node, callId } = verdict;
    if (!failsClients(verdict) || !hotStandbys.includes(service)) return [];
    const earlier = reachabilityIn(before).find((one) => one.service === service && one.node === node);
    const isRegression =
      earlier === undefined
        ? verdict.isOutage === true
        : (earlier.callId !== callId || isPendingVerdict(earlier)) && !failsClients(earlier);
    const text = `${describeUnreachable(service, node, verdict)}: ${verdict.cause}`;
    return isRegression ? { resource: service, text } : [];
  });
}
