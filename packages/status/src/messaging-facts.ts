/** What messaging and the settings of quorum know that belongs into the cluster's status. */
import type { NodeRow, QuorumReport } from '@systole/api';
import type { EngineStatus } from '@systole/messaging';
import { quorumWarnings } from '@systole/quorum';
import type { NodeConfiguration } from '@systole/node';

/** An arbiter votes for a new view within so long. */
const arbiterVotesWithinMs = 5000;

const taken = 'another machine is this node in the cluster: this one waits, and does nothing';
const untold = 'this node was at another address before: for some seconds it asks whether another machine has its name';

/** `told`: what the controller has heard last. It hears only of another state, not of another reason for the same. */
export function quorumReport(
  told: QuorumReport,
  { quorum, deviceLeaseMs, isNameTaken = false, isNameUntold = false }: EngineStatus,
  settings: NodeConfiguration['quorum'],
  now: number,
): QuorumReport {
  const { twoNode = false, device } = settings;
  const isNew = device?.kind === 'arbiter' && now - quorum.since < arbiterVotesWithinMs;
  const warnings = quorumWarnings(settings);
  const own = quorum.state === told.state ? quorum.reason : told.reason;
  return {
    state: told.state,
    reason: isNameUntold ? untold : isNameTaken ? taken : own,
    isTwoNode: twoNode,
    ...(device === undefined ? {} : { device: { kind: device.kind, hasVoted: deviceLeaseMs > 0 || isNew } }),
    ...(warnings.length === 0 ? {} : { warnings }),
  };
}

/** By the node's name. */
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
