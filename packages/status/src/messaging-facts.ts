/** The parts of the status that come from messaging and the quorum settings. */
import type { NodeRow, QuorumReport } from '@systole/api';
import type { EngineStatus } from '@systole/messaging';
import { isTwoNodeMode, quorumWarnings } from '@systole/quorum';
import type { ClusterNode, NodeConfiguration } from '@systole/node';
import { readinessIn } from './resilience/readiness.ts';

type DeviceProblems = NonNullable<NonNullable<QuorumReport['device']>['problems']>;

/** How long an arbiter may take to vote for a new view. */
const arbiterVotesWithinMs = 5000;

const nameTakenReason = "another machine is in the cluster under this node's name: this machine stays idle";
const supersededReason = 'the cluster was restored from a backup without this machine, which stays idle';
const nameCheckReason =
  "this node's address has changed: it is checking for a few seconds whether another machine uses its name";

/**
 * Builds the quorum report from the controller's last known state. The controller is notified only when the state
 * changes, so a newer reason is taken from messaging.
 */
export function quorumReport(
  known: QuorumReport,
  status: EngineStatus,
  settings: NodeConfiguration['quorum'],
  now: number,
  problems: DeviceProblems = [],
): QuorumReport {
  const { quorum, memory, deviceLeaseMs, isNameTaken = false, isNameUntold = false, isSuperseded = false } = status;
  const { twoNode, device } = settings;
  const isNew = device?.kind === 'arbiter' && now - quorum.since < arbiterVotesWithinMs;
  const warnings = quorumWarnings(settings);
  const own = quorum.state === known.state ? quorum.reason : known.reason;
  return {
    state: known.state,
    reason: isSuperseded ? supersededReason : isNameUntold ? nameCheckReason : isNameTaken ? nameTakenReason : own,
    isTwoNode: twoNode !== undefined && isTwoNodeMode(memory.base, twoNode),
    ...(device === undefined
      ? {}
      : {
          device: {
            kind: device.kind,
            hasVoted: deviceLeaseMs > 0 || isNew,
            ...(status.hasOldLease === true ? { hasOldLease: true } : {}),
            ...(problems.length === 0 ? {} : { problems }),
          },
        }),
    ...(warnings.length === 0 ? {} : { warnings }),
  };
}

/** The members that cannot use the quorum device, with their reasons. */
export function deviceProblems(node: ClusterNode, { view }: EngineStatus, own: string | undefined): DeviceProblems {
  if (node.quorumSettings.device === undefined) return [];
  const published = readinessIn(node.cib);
  const members = view.members.flatMap((member) => node.nodeName(member.node) ?? []);
  return members.toSorted().flatMap((name) => {
    const problem = name === node.self ? own : published.get(name)?.deviceProblem;
    return problem === undefined ? [] : [{ node: name, problem }];
  });
}

/** Quarantine, release and name conflicts of each peer, by node name. */
export const peerFacts = (
  { peers }: EngineStatus,
  nameOf: (id: number) => string | undefined,
): ReadonlyMap<string, Pick<NodeRow, 'keptOutMs' | 'keepsOut' | 'claimedFrom' | 'release'>> =>
  new Map(
    peers.map(({ node, heard, dampedMs, keepsOut, claimedFrom, release }) => [
      nameOf(node) ?? '',
      {
        ...(heard && dampedMs !== undefined ? { keptOutMs: dampedMs } : {}),
        ...(keepsOut === undefined ? {} : { keepsOut }),
        ...(heard && release !== undefined ? { release } : {}),
        ...(claimedFrom === undefined ? {} : { claimedFrom }),
      },
    ]),
  );
