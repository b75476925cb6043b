/**
 * Graceful shutdowns that will cost the remaining members their quorum. A member that is reset for running resources
 * without quorum has only seconds to stop them afterwards, so it stops them while the others are still there.
 */
import { type Cib, clusterOption, type NodeState, recoveryClass, statelessOnlyAttribute } from '@systole/cib';
import { mayRun } from './may-run.ts';
import { nodeState, withAttributes } from './node-state.ts';
import { hasWatchdog } from './watchdogs.ts';

export interface QuorumEnding {
  /** The members that are shutting down. */
  readonly leaving: readonly string[];
  /** The resources on the other members that they wait for. */
  readonly stops: readonly { readonly resource: string; readonly node: string }[];
}

export interface Voting {
  readonly members: readonly string[];
  /** Whether these members would have quorum by themselves. */
  readonly haveQuorum: (members: readonly string[]) => boolean;
}

const isShuttingDown = (state: NodeState | undefined): boolean =>
  state?.transientAttributes.some(({ pairs }) => pairs.some(({ name }) => name === 'shutdown')) === true;

function isResetWithoutQuorum(cib: Cib, node: string): boolean {
  const { configuration } = cib;
  const resetsItself =
    clusterOption(configuration, 'no-quorum-policy') === 'fence' && clusterOption(configuration, 'fencing-enabled');
  return resetsItself || hasWatchdog(cib, node, 1);
}

/** All members that are shutting down count as gone, so that two of them cannot each rely on the other's vote. */
export function quorumEnding(cib: Cib, { members, haveQuorum }: Voting): QuorumEnding | undefined {
  const leaving = members.filter((name) => isShuttingDown(nodeState(cib, name)));
  if (leaving.length === 0) return undefined;
  const staying = members.filter((name) => !leaving.includes(name));
  if (!staying.some((name) => isResetWithoutQuorum(cib, name)) || haveQuorum(staying)) return undefined;
  const stops = staying.flatMap((node) =>
    (nodeState(cib, node)?.history ?? [])
      .filter((history) => mayRun(history) && recoveryClass(cib.configuration, history.id) !== 'stateless')
      .map(({ id }) => ({ resource: id, node })),
  );
  return { leaving, stops };
}

/** The input for a plan that stops everything but stateless resources, and only then lets members leave. */
export const withQuorumEnding = (cib: Cib): Cib =>
  cib.status.nodes
    .filter(({ inCluster, isRemote }) => inCluster === 'true' && isRemote !== true)
    .reduce(
      (after, { id, name = id }) => withAttributes(after, name, { [statelessOnlyAttribute]: 'quorum-ending' }),
      cib,
    );

const listedMax = 3;

export function describeQuorumEnding({ leaving, stops }: QuorumEnding): string {
  const listed = stops.slice(0, listedMax).map(({ resource, node }) => `${resource} on ${node}`);
  const more = stops.length > listedMax ? ` and ${stops.length - listedMax} more` : '';
  return (
    `the shutdown of ${leaving.toSorted().join(' and ')} is waiting for ${listed.join(', ')}${more} to stop: ` +
    'the cluster will lose quorum, and a node that still runs services then is reset'
  );
}
