/** What a member waits for before it shuts down. */
import { presumedOnline } from '@systole/cib';
import type { Node } from '../../observe/cluster-state.ts';
import { isSet } from '../../observe/node-conditions.ts';
import type { Steps } from '../steps/list-steps.ts';
import { isReal, type NodeStep } from '../steps/step.ts';
import type { Rule } from './sequencer.ts';

const shutdownsOf = ({ ofNodes }: Steps): readonly NodeStep[] => ofNodes.filter(({ task }) => task === 'shutdown');

/** A node leaves when it runs nothing. After a cleanup or a live migration, only its probes can show that. */
export const stopBeforeShutdown: Rule = (sequencer, steps) => {
  for (const shutdown of shutdownsOf(steps)) sequencer.order(steps.on(shutdown.node, 'stop', 'probe'), [shutdown]);
};

/**
 * Members that take quorum with them stay until the resources on remote and guest nodes have stopped, because no member
 * could stop those afterwards. If all members leave, they stay for every stop: a watchdog resets a node that is still
 * stopping resources without quorum. They do not in a plan with fencing, which may fail.
 */
export const stopBeforeQuorumLoss: Rule = (sequencer, steps, { state }) => {
  const shutdowns = shutdownsOf(steps);
  if (shutdowns.length === 0) return;
  const members = state.nodes.filter(({ kind }) => kind === 'member');
  const staying = members.filter((node) => hasVote(node) && !node.isShutdown);
  if (2 * staying.length > members.length) return;
  const leaveTogether = staying.length === 0 && shutdowns.length === steps.ofNodes.length;
  const stops = steps.ofResources.filter(
    (step) => step.task === 'stop' && isReal(step) && (leaveTogether || step.node.kind !== 'member'),
  );
  // A stop that cannot be executed does not keep the other members from leaving.
  sequencer.order(stops, shutdowns, 'advisory');
};

const hasVote = ({ status }: Node): boolean =>
  isSet(status?.inCluster) && status?.other?.[presumedOnline] === undefined;

/** Members that take quorum with them stay until the others have stopped the resources for which they would be reset. */
export const stopBeforeReset: Rule = (sequencer, steps) => {
  const shutdowns = shutdownsOf(steps);
  if (shutdowns.length === 0) return;
  const stops = steps.ofResources.filter(
    (step) => step.task === 'stop' && isReal(step) && step.node.statelessOnly === 'quorum-ending',
  );
  sequencer.order(stops, shutdowns, 'advisory');
};
