/** Whether clients can reach the instances of hot standbys that a command has restarted. */
import { type Cib, failsClients, reachabilityIn } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { describeStall, isHotStandby, testReachability } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';

interface RestartTest {
  /** The client probes have yet to judge an instance. */
  readonly isPending: boolean;
  readonly problems: readonly string[];
}

/** Only a change for the worse is a problem. An instance that was not probed before, or was unreachable then, is left to the status. */
export function testRestarted(
  before: Cib,
  after: Cib,
  present: Present,
  isOwn: (service: string) => boolean,
): RestartTest {
  const [state, current] = [stateOf(after, present), reachabilityIn(after)];
  const results = reachabilityIn(before)
    .filter(({ service }) => isOwn(service))
    .flatMap((earlier) => {
      const { service, node } = earlier;
      const verdict = current.find((one) => one.service === service && one.node === node);
      const [clone, seat] = [state.instancesByConfigId.get(service)?.find(isHotStandby), state.nodeByName.get(node)];
      if (failsClients(earlier) || clone === undefined || seat === undefined || verdict?.callId === earlier.callId)
        return [];
      const result = testReachability(state, clone, seat);
      return result === undefined ? [] : { service, result };
    });
  return {
    isPending: results.some(({ result }) => 'awaits' in result),
    problems: results.flatMap(({ service, result }) => ('reason' in result ? describeStall(service, result) : [])),
  };
}
