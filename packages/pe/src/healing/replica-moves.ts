/**
 * Moves a bundle's replica to another host if the service in it keeps failing.
 *
 * The service's failures belong to the replica's guest node, which is the same on every host, so they cannot exclude a
 * host. The move therefore leaves a note on the old host, like forgotten failures do. It keeps all replicas away from
 * there, and completes a move that was interrupted.
 */
import { isAddressAgent } from '@systole/cib';
import type { ClusterState, Node, PrimitiveInstance, Replica } from '../observe/cluster-state.ts';
import { passingSince } from '../observe/failure-backoff.ts';
import { endOf } from '../observe/records.ts';
import type { Conditions } from '../placement/place.ts';
import type { Decisions } from '../plan/decide/outcomes.ts';
import { disturbedBy } from '../repair/compare-plans.ts';
import { plannedNode } from '../repair/supply.ts';
import { postponementSeconds } from './deadlines.ts';
import { type Ledger, recoverySpreadSeconds } from './healer.ts';

/** Each trial places the whole cluster, so further replicas take turns in later runs. */
const trialsMax = 4;

interface Move {
  readonly replica: Replica;
  readonly isOnlyReplica: boolean;
  readonly host: Node;
  /** When the container was started there. */
  readonly startedAt: number;
  /** The host already has the note. */
  readonly hasBegun: boolean;
}

/** The decisions with one replica moved, or undefined if none should or can move. */
export function withMovedReplica(
  before: Decisions,
  ledger: Ledger,
  planWith: (conditions: Conditions) => Decisions,
): Decisions | undefined {
  const { state } = before;
  const { obeyed, deadlines } = ledger;
  const wanted = wantedMoves(state, ledger);
  if (wanted.length === 0) return undefined;
  const first = Math.floor(state.now / postponementSeconds) % wanted.length;
  const inTurn = [...wanted.slice(first), ...wanted.slice(0, first)];
  for (const move of inTurn.toSorted((a, b) => Number(b.hasBegun) - Number(a.hasBegun)).slice(0, trialsMax)) {
    const { container, child } = move.replica;
    const after = planWith({
      backoffs: obeyed.difference(new Set(child?.backoffs.values())),
      isHealing: true,
      assumedFailure: { configId: container.configId, node: move.host },
    });
    if (!isHarmless(move, before, after)) continue;
    if (wanted.length > 1) deadlines.recheckIn(postponementSeconds, 'another replica may be due for a move');
    const note = {
      task: 'clear_failcount',
      instance: container,
      node: move.host,
      reason: 'the service in it keeps failing there',
      movedAt: Math.max(state.now, move.startedAt),
    } as const;
    return { ...after, forgotten: move.hasBegun ? [] : [note] };
  }
  if (wanted.length > trialsMax) deadlines.recheckIn(postponementSeconds, 'another replica may be due for a move');
  return undefined;
}

function wantedMoves({ roots }: ClusterState, { obeyed, deadlines }: Ledger): readonly Move[] {
  // A replica in a crash loop also works for a moment.
  const isWorking = ({ child, container }: Replica): boolean =>
    deadlines.isDue(
      Math.min(...(child?.histories ?? []).map(passingSince)) + recoverySpreadSeconds,
      `${container.id} is a working replica`,
    );
  const movesOf = (replica: Replica, _: number, all: readonly Replica[]): readonly Move[] => {
    const { container, child, node: guest } = replica;
    const [host] = container.activeNodes;
    if (child === undefined || guest === undefined || host === undefined) return [];
    if (container.backoffs.size === 0 && child.backoffs.size === 0) return [];
    const observation = container.histories.find(({ node }) => node === host)?.observation;
    const note = container.backoffs.get(host);
    // The note would be ignored without self-healing, and beside a failure that self-healing does not handle.
    if (!container.definition.settings.isSelfHealing || container.isFailed || !child.isManaged) return [];
    if (observation === undefined || (note === undefined && observation.failures.length > 0)) return [];
    const startedAt = endOf(observation.current.findLast((one) => one.intervalMs === 0 && one.callId >= 0) ?? {});
    const move = { replica, isOnlyReplica: all.length === 1, host, startedAt };
    if (note?.isForgotten === true && note.failedAt >= startedAt) return [{ ...move, hasBegun: true }];

    const backoff = child.backoffs.get(guest);
    if (backoff?.excludesNode !== true || backoff.isForgotten || backoff.failedAt < startedAt) return [];
    // If all replicas fail, the host is not the cause. An unhealthy copy that self-healing keeps is still needed.
    const isKept = backoff.isUnhealthy && !obeyed.has(backoff);
    const mayHelp = move.isOnlyReplica || (!isKept && all.some(isWorking));
    return mayHelp ? [{ ...move, hasBegun: false }] : [];
  };
  return roots.flatMap((root) => (root.kind === 'bundle' ? root.replicas.flatMap(movesOf) : []));
}

/** Nothing is left without a node. While other replicas are serving, only addresses may follow the one that moves. */
function isHarmless({ replica, isOnlyReplica, host }: Move, before: Decisions, after: Decisions): boolean {
  const target = plannedNode(after, replica.container);
  const isLost = (one: PrimitiveInstance): boolean =>
    plannedNode(before, one) !== undefined && plannedNode(after, one) === undefined;
  const mayFollow = (one: PrimitiveInstance): boolean =>
    isOnlyReplica || one.replica === replica || (one.replica === undefined && isAddressAgent(one.agent));
  return (
    target !== undefined &&
    target !== host &&
    !before.state.primitives.some(isLost) &&
    disturbedBy(before, after).every(mayFollow)
  );
}
