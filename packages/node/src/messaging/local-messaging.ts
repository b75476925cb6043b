/** Messaging in the node's own thread, for the simulator and tests. The daemon gives it a thread (`host/messaging`). */
import { type Instant, invariant } from '@systole/kernel';
import { createEngine, type QuorumPolicy, type SavedRecord } from '@systole/messaging';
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
    isQuorumHeldNow: () => true, // what it said last was said in this very step
  };
  return ports.submitDelayMs === undefined ? port : withDelayedSubmissions(port, ports.submitDelayMs);
}

function policyOf({ quorum, names }: MessagingSetup): QuorumPolicy {
  const byId = new Map(names);
  const checked = quorumOptions({ ...quorum, nameOf: (node) => byId.get(node) ?? String(node) });
  invariant(checked.ok, 'options of quorum were checked when the setup was made');
  return quorumPolicy(checked.value.options);
}

/** A policy that is replaced when the set of nodes changes; the engine keeps one reference. */
const delegate = (policy: () => QuorumPolicy): QuorumPolicy => ({
  start: (saved) => policy().start(saved),
  decide: (input) => policy().decide(input),
  enough: (nodes, memory, deviceGranted, decision) => policy().enough(nodes, memory, deviceGranted, decision),
  votes: (node, memory) => policy().votes(node, memory),
  proposeChange: (context, now) => policy().proposeChange(context, now),
  changeReceived: (body, memory, view) => policy().changeReceived(body, memory, view),
  changeDelivered: (body, memory, view) => policy().changeDelivered(body, memory, view),
});
