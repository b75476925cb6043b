/** Guards every planned departure of a member, against the current votes and the current state of the services. */
import { type Cib, withQuorum } from '@systole/cib';
import { nodeState, runsWithoutQuorum, transientAttributes } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import { nodeIdOf } from '@systole/kernel';
import type { EngineStatus, View } from '@systole/messaging';
import { firstOf, obstaclesTo } from '@systole/procedures/obstacles';
import { leavingNode } from '@systole/procedures/record';
import { enoughVotes, quorumRules } from '@systole/quorum';
import type { FencingEvent } from '@systole/stonith';
import type { NodeQuorumSettings } from '../context/contract.ts';

/** The members that are not shutting down, being fenced, or being taken down by a procedure. */
export const stayingMembers = (
  cib: Cib,
  members: readonly string[],
  fencing: readonly FencingEvent[],
): readonly string[] =>
  members.filter(
    (name) =>
      name !== leavingNode(cib) &&
      !transientAttributes(nodeState(cib, name)).has('shutdown') &&
      !fencing.some(({ state, action, target }) => state === 'pending' && action !== 'on' && target === name),
  );

export interface Votes {
  readonly members: readonly string[];
  readonly cib: Cib;
  readonly fencing: readonly FencingEvent[];
  readonly settings: NodeQuorumSettings;
  readonly status: Pick<EngineStatus, 'memory' | 'deviceLeaseMs' | 'isGrantPending' | 'hasOldLease'>;
}

/** A witness is asked only once its vote is needed. */
const countsOnDevice = ({ settings, status }: Pick<Votes, 'settings' | 'status'>): boolean =>
  settings.device?.kind === 'arbiter' ? status.deviceLeaseMs > 0 : status.hasOldLease !== true;

const suffice = (
  members: readonly string[],
  { settings, status }: Pick<Votes, 'settings' | 'status'>,
  hasDeviceVote: boolean,
): boolean => enoughVotes(members.map(nodeIdOf), status.memory, [], hasDeviceVote, quorumRules(settings));

/**
 * Whether these members would have quorum by themselves. Every new view lacks the arbiter's vote for a moment, which is no
 * reason to stop services, so a pending vote counts.
 */
export function haveQuorum(members: readonly string[], votes: Pick<Votes, 'settings' | 'status'>): boolean {
  const { settings, status } = votes;
  const hasDeviceVote =
    countsOnDevice(votes) || (settings.device?.kind === 'arbiter' && status.isGrantPending === true);
  return suffice(members, votes, hasDeviceVote);
}

/** Whether these members have quorum only together with `node`. A witness may vote for the others, and so may an arbiter that is up. */
export function isLastVote(
  node: string,
  members: readonly string[],
  votes: Pick<Votes, 'settings' | 'status'>,
): boolean {
  const others = members.filter((name) => name !== node);
  const remain = votes.settings.device?.kind === 'arbiter' ? haveQuorum(others, votes) : suffice(others, votes, true);
  return suffice(members, votes, false) && !remain;
}

/** Whether the members that stay would have to give up their resources without this one. */
export function isNeededForQuorum(node: string, { members, cib, fencing, settings, status }: Votes): boolean {
  if (!members.includes(node) || runsWithoutQuorum(cib, members)) return false;
  const others = stayingMembers(cib, members, fencing)
    .filter((name) => name !== node)
    .map(nodeIdOf);
  const hasDeviceVote = countsOnDevice({ settings, status });
  // The votes follow a change of the settings only after a while, and the node may be gone by then.
  const { memory } = status;
  const configured = new Map(Object.entries(settings.votes ?? {}).map(([name, votes]) => [nodeIdOf(name), votes]));
  const voters = memory.base.voters.map((voter) => ({ ...voter, votes: configured.get(voter.node) ?? 1 }));
  return [memory.base, { ...memory.base, voters }].some(
    (voterSet) => !enoughVotes(others, { ...memory, base: voterSet }, [], hasDeviceVote, quorumRules(settings)),
  );
}

/** The member that holds a witness's lease that the others would need, or will hold it once the current departures are over. */
export function witnessHolder({ members, cib, fencing, settings, status }: Votes, view: View): string | undefined {
  if ((settings.device?.kind ?? 'arbiter') === 'arbiter' || runsWithoutQuorum(cib, members)) return undefined;
  const staying = stayingMembers(cib, members, fencing);
  const needsWitness = (names: readonly string[]): boolean => !suffice(names, { settings, status }, false);
  const [holder, ...others] = view.members.flatMap(({ node }) => staying.filter((name) => nodeIdOf(name) === node));
  return (status.deviceLeaseMs > 0 || needsWitness(staying)) && needsWitness(others) ? holder : undefined;
}

/** Why the node must not leave now, if it must not. */
export function departureProblem(node: string, votes: Votes, present: Present): string | undefined {
  const { procedure } = votes.cib.status;
  const isAccepted = procedure?.node === node && procedure.data?.['acceptsQuorumLoss'] !== undefined;
  const facts = { cib: withQuorum(votes.cib, true), present, isIdle: false };
  const obstacles = obstaclesTo(node, { ...facts, isNeededForQuorum: !isAccepted && isNeededForQuorum(node, votes) });
  return firstOf(obstacles, 'quorum', 'outage');
}
