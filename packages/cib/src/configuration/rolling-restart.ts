/** What the CIB records for the rolling restart of a hot standby. The policy engine derives everything else. */
import type { Configuration } from '../model/configuration.ts';
import { type OperationRecord, startCallsName } from '../model/status.ts';
import { metaAttribute } from '../options/read.ts';
import { constraintPurpose } from './constraint-purpose.ts';

/** The keys of a `StandbyRevision` in an action's meta attributes, and in the `other` attributes of its record. */
export const standbyRevisionMeta = 'standby_revision';
export const standbyRevisionName = 'standby-revision';

/** The definition of a hot standby clone when an instance was started or probed. */
export interface StandbyRevision {
  readonly clone: string;
  /** Covers the agents, parameters and health checks of all members. */
  readonly digest: string;
  readonly members: readonly string[];
}

export const formatStandbyRevision = ({ clone, digest, members }: StandbyRevision): string =>
  [clone, digest, ...members].join(' ');

export function standbyRevisionOf({ other }: OperationRecord): StandbyRevision | undefined {
  const [clone, digest, ...members] = other?.[standbyRevisionName]?.split(' ') ?? [];
  return clone === undefined || digest === undefined ? undefined : { clone, digest, members };
}

/**
 * The temporary meta attribute with which `resource restart` requests a rolling restart. It lists the starts and failures
 * that preceded the request, so it needs no clock, and no instance is restarted twice.
 */
export const restartRequestName = 'restart-calls';

/** Identifies a record in such a request. A probe stands for the start of the copy that it found. */
export const callOf = (node: string, { callId, exitCode, other }: OperationRecord): string =>
  `${node}:${(exitCode === 0 ? other?.[startCallsName] : undefined) ?? callId}`;

/** Identifies a start that was in flight at the request. It had no call id yet, but may have loaded the old files already. */
export const pendingCallOf = (node: string, { transitionKey = '' }: OperationRecord): string =>
  `${node}:${transitionKey}`;

export interface RestartRequest {
  readonly calls: readonly string[];
  /** How long each restarted instance must stay up, if not for the default time. */
  readonly uptimeSeconds?: number | undefined;
  /** Neither the standby check, nor an unreachable instance, nor the lack of another instance stops the restart. */
  readonly isForced?: boolean | undefined;
}

const uptimeWord = 'uptime=';
const forceWord = 'force';

/** The options are further words in the list. */
export const formatRestartRequest = ({ calls, uptimeSeconds, isForced }: RestartRequest): string =>
  [calls, uptimeSeconds === undefined ? [] : uptimeWord + uptimeSeconds, isForced === true ? forceWord : []]
    .flat()
    .join(' ');

export function parseRestartRequest(value: string): RestartRequest {
  const words = value.split(' ');
  const uptime = Number(words.find((word) => word.startsWith(uptimeWord))?.slice(uptimeWord.length));
  return {
    calls: words.filter((word) => word.includes(':')),
    uptimeSeconds: Number.isFinite(uptime) ? uptime : undefined,
    isForced: words.includes(forceWord),
  };
}

/** Whether a request with these calls was made after the start or failure had begun. */
export const isListedCall = (calls: readonly string[], node: string, record: OperationRecord): boolean =>
  calls.includes(callOf(node, record)) || calls.includes(pendingCallOf(node, record));

/** The ban with which a deploy stops an instance that other nodes cannot reach. */
export const isUnreachableBan = (constraint: Configuration['constraints'][number]): boolean =>
  constraintPurpose(constraint) === 'failed-deploy';

/** Such a ban describes the release that is installed now, so a return to an earlier configuration must not change it. */
export function withCurrentUnreachableBans(earlier: Configuration, live: Configuration): Configuration {
  const others = earlier.constraints.filter((one) => !isUnreachableBan(one));
  const bans = live.constraints.filter(
    (ban) =>
      ban.kind === 'location' &&
      isUnreachableBan(ban) &&
      earlier.resources.some(({ id }) => id === ban.resource) &&
      !others.some(({ id }) => id === ban.id),
  );
  return { ...earlier, constraints: [...others, ...bans] };
}

/** The nodes from which a failed deploy has banned the clone. */
export const unreachableNodes = ({ constraints }: Configuration, clone: string): readonly string[] =>
  constraints.flatMap((one) =>
    one.kind === 'location' && one.resource === clone && isUnreachableBan(one) ? (one.node ?? []) : [],
  );

/** Whether a clone with these meta attributes is a hot standby. The attribute has no effect on a promotable clone. */
export const declaresHotStandby = (meta: ReadonlyMap<string, string>): boolean =>
  metaAttribute(meta, 'hot-standby') && !metaAttribute(meta, 'promotable');
