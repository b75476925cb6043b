/**
 * Decides whether a database's standby could take over if the primary were lost now. The status, the resilience analysis and the
 * commands all read this verdict, and have no rule of their own.
 */
import {
  isPausedVerdict,
  isStale,
  parseScore,
  type ReachabilityVerdict,
  type Replication,
  unconditionalValues,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import { cloneOf, type ClusterState } from '../observe/cluster-state.ts';
import { verdictOn } from '../observe/verdicts.ts';
import { publishedScore } from '../placement/promotion-score.ts';

/** The default of the parameter `max_lag` of Redis and MariaDB, in seconds. */
const defaultMaxLagS = 10;

export interface StandbyFacts {
  readonly reported: Replication;
  /** The agent's promotion score, which is the result of its election. */
  readonly score: string | undefined;
  /** The configuration allows no promotion. */
  readonly isPassive: boolean;
  /** How far it is behind according to its primary, which notices that even if the standby is frozen. */
  readonly seenLagS: number | undefined;
  readonly maxLagS: number;
  readonly reachability: ReachabilityVerdict | undefined;
}

function clientProblem(verdict: ReachabilityVerdict | undefined): string | undefined {
  // The pause lasts over a minute, which is too long to promise a failover on the basis of an earlier success.
  if (isPausedVerdict(verdict)) return 'its latest client probe failed, and is repeated after a pause';
  if (verdict === undefined || verdict.state === 'reachable' || verdict.isAvoided !== true) return undefined;
  return `clients cannot connect: ${verdict.state === 'unreachable' ? verdict.cause : 'its port has never answered another node'}`;
}

export function judgeStandby(facts: StandbyFacts): Replication {
  const { score, isPassive, seenLagS, maxLagS, reachability } = facts;
  // The codes are messages between the agents.
  const { codes: _codes, ...reported } = facts.reported;
  if (reported.state === 'unknown' || reported.state === 'invalid') return reported;
  const isInSync = reported.state === 'in-sync';
  const isTooLate = seenLagS !== undefined && seenLagS >= maxLagS;
  const isElected = !isPassive && !isTooLate && score !== undefined && (parseScore(score) ?? 0) >= 0;
  const blocked = clientProblem(reachability);
  const isPromotable = isElected && isInSync && blocked === undefined;
  const ownCause = blocked ?? reported.cause ?? (isTooLate ? `its lag exceeds max_lag (${maxLagS} s)` : undefined);
  const hasLag = (reported.lagSeconds ?? reported.lagBytes) !== undefined;
  return {
    ...reported,
    ...defined({
      lagSeconds: hasLag ? undefined : (seenLagS ?? (isInSync ? 0 : undefined)),
      cause: isStale(reported) ? undefined : ownCause,
    }),
    isPromotable,
    ...(isElected && !isPromotable && { isLastResort: true }),
    ...(blocked !== undefined && { isUnreachable: true }),
  };
}

/** The primary of Redis or MariaDB lists the standbys that are behind, in its node attribute `NAME-lag`, as `NODE=SECONDS …`. */
function lagSeenByPrimary({ nodes }: ClusterState, primitive: string, standby: string): number | undefined {
  const entries = nodes.flatMap(
    ({ isOnline, attributes }) => (isOnline ? attributes.get(`${primitive}-lag`)?.split(' ') : undefined) ?? [],
  );
  const entry = entries.find((one) => one.startsWith(`${standby}=`));
  return Number(entry?.slice(standby.length + 1)) || undefined;
}

/** @param isPassive The configuration allows no promotion. */
export function standbyState(
  state: ClusterState,
  primitive: string,
  name: string,
  reported: Replication,
  isPassive: boolean,
): Replication {
  const node = state.nodeByName.get(name);
  const instance = node?.running.find(({ configId }) => configId === primitive);
  const clone = instance && cloneOf(instance);
  const [maxLag] =
    instance?.definition.parameterSets.flatMap((sets) => unconditionalValues(sets).get('max_lag') ?? []) ?? [];
  return judgeStandby({
    reported,
    score: node && instance && publishedScore(instance, node),
    isPassive,
    seenLagS: lagSeenByPrimary(state, primitive, name),
    maxLagS: Number(maxLag) || defaultMaxLagS,
    reachability: node && clone && verdictOn(clone, node),
  });
}
