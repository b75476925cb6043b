/**
 * Runs messaging in the node's own thread, for the simulator and tests. The daemon uses a separate thread
 * (`daemon/src/host/messaging`).
 */
import { type Instant, invariant, type QuorumPolicy } from '@systole/kernel';
import { createEngine, type SavedRecord } from '@systole/messaging';
import { quorumOptions, quorumPolicy } from '@systole/quorum';
import type { MessagingPort, MessagingSetup, NodePorts } from '../context/node-start.ts';
import { withDelayedSubmissions } from './delayed-submissions.ts';

export function localMessaging(
  setup: MessagingSetup,
  ports: Pick<NodePorts, 'random' | 'seal' | 'wallClock' | 'quorumPolicy' | 'submitDelayMs'>,
  saved: SavedRecord | undefined,
  now: Instant,
): MessagingPort {
  let policy = ports.quorumPolicy ?? policyOf(setup);
  const engine = createEngine({
    configuration: setup.configuration,
    seal: ports.seal,
    random: ports.random,
    quorum: delegate(() => policy),
    ...(saved === undefined ? {} : { saved }),
    wall: ports.wallClock(),
    now,
  });
  const port: MessagingPort = {
    step: (input, at) => engine.step(input, at),
    wakeAt: () => engine.wakeAt(),
    isHeartbeatPrepared: (at) => engine.isHeartbeatPrepared(at),
    status: (at) => engine.status(at),
    reconfigure: (changed, at) => {
      if (ports.quorumPolicy === undefined) policy = policyOf(changed);
      return engine.step({ type: 'reconfigure', configuration: changed.configuration }, at);
    },
    isQuorumHeldNow: () => true, // in a single thread, the last reported state is always current
  };
  return ports.submitDelayMs === undefined ? port : withDelayedSubmissions(port, ports.submitDelayMs);
}

function policyOf({ quorum, names }: MessagingSetup): QuorumPolicy {
  const byId = new Map(names);
  const checked = quorumOptions({ ...quorum, nameOf: (node) => byId.get(node) ?? `a removed node (id ${node})` });
  invariant(checked.ok, 'the quorum options were validated when the setup was created');
  return quorumPolicy(checked.value);
}

/**
 * Forwards to the current policy. The engine holds one reference, but the policy is replaced when the set of nodes
 * changes.
 */
const delegate = (policy: () => QuorumPolicy): QuorumPolicy => ({
  start: (saved) => policy().start(saved),
  decide: (input) => policy().decide(input),
  enough: (nodes, memory, deviceGranted, decision) => policy().enough(nodes, memory, deviceGranted, decision),
  votes: (node, memory) => policy().votes(node, memory),
  proposeChange: (context, now) => policy().proposeChange(context, now),
  changeReceived: (body, memory, view) => policy().changeReceived(body, memory, view),
  changeDelivered: (body, memory, view) => policy().changeDelivered(body, memory, view),
});
