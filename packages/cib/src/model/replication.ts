/** The node attribute `replication-PRIMITIVE`, in which a promotable agent reports a replica: `STATE[ lag=NUMBER(s|B)][: CAUSE]`. */
import { printable } from '@systole/kernel';
import type { Status } from './status.ts';
import type { Verification } from './volume-verification.ts';

export const replicationStates = ['in-sync', 'catching-up', 'broken', 'invalid'] as const;

export interface Replication {
  /** Only an `in-sync` replica may be promoted. `invalid`: the agent's report is malformed, and `cause` quotes it. */
  readonly state: (typeof replicationStates)[number];
  readonly lagSeconds?: number;
  readonly lagBytes?: number;
  readonly cause?: string;
  /** For a copy of a replicated volume: its service, the node that has the other copy, and which is current if only one is. */
  readonly volume?: {
    readonly service: string;
    readonly peer: string;
    readonly soleCopy?: 'self' | 'peer';
    /** The last complete comparison of the two copies. */
    readonly verified?: Verification;
  };
}

export const replicationAttribute = (primitive: string): string => `replication-${primitive}`;

/** A cause appears in single lines of the status and of alerts. */
const causeLengthMax = 300;

const syntax = /^(in-sync|catching-up|broken)(?: lag=(\d{1,20}(?:\.\d+)?)([sB]))?(?::(.*))?$/su;

/** Undefined if the agent reports nothing. */
export function parseReplication(value: string | undefined): Replication | undefined {
  const text = value?.trim() ?? '';
  if (text === '') return undefined;
  const [, state, lag, unit, rest = ''] = syntax.exec(text) ?? [];
  if (state === undefined) return { state: 'invalid', cause: excerpt(text) };
  const cause = excerpt(rest.trim());
  return {
    state: state as Replication['state'],
    ...(lag !== undefined && { [unit === 's' ? 'lagSeconds' : 'lagBytes']: Number(lag) }),
    ...(cause !== '' && { cause }),
  };
}

/** What the disk of a replicated volume's copy holds, according to the cause that `ocf:systole:volume` reports. */
export function copyContents({ cause = '', lagBytes }: Partial<Replication> = {}):
  | 'nothing'
  | 'part'
  | 'all'
  | 'unknown' {
  if (cause.startsWith('cannot attach')) return 'unknown';
  if (/^(?:the disk|no disk)/u.test(cause)) return 'nothing';
  return /^(?:incomplete|resynchronizing)/u.test(cause) || lagBytes !== undefined ? 'part' : 'all';
}

/** What keeps a volume's copy from being mounted although its data is current, with the remedy. */
export const promotionObstacleOf = ({ cause = '' }: Replication): string | undefined =>
  /^cannot be promoted: (.+)/u.exec(cause)?.[1];

/** Whether any node reports a replica that is not in sync. The report may be left over from an instance that no longer runs. */
export const hasStaleReplica = ({ nodes }: Status): boolean =>
  nodes.some(({ transientAttributes }) =>
    transientAttributes.some(({ pairs }) =>
      pairs.some(
        ({ name = '', value }) =>
          name.startsWith(replicationAttribute('')) && (parseReplication(value)?.state ?? 'in-sync') !== 'in-sync',
      ),
    ),
  );

function excerpt(raw: string): string {
  const text = printable(raw.replaceAll(/\s+/gu, ' '));
  return text.length <= causeLengthMax ? text : `${text.slice(0, causeLengthMax).toWellFormed()}…`;
}
