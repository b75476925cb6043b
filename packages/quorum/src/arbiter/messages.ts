/**
 * Messages between members and the arbiter: JSON inside encrypted datagrams. `decodeVerdict` and
 * `decode-report.ts` handle arbitrary input safely.
 *
 * A report carries everything that the arbiter needs to know about the cluster, including the algorithm. The arbiter
 * therefore holds one derived key per cluster and no cluster configuration.
 */
import type { VoterSet, NodeId } from '@systole/kernel';
import { fieldsIn, isCount, parseFields } from '../voters/json-fields.ts';
import type { TieBreaker } from '../voters/options.ts';
import type { ViewName } from '../voters/view-name.ts';

/** The result of the node's heuristics; `none` if none are configured. */
export type Heuristics = 'pass' | 'fail' | 'none';

export interface ArbiterReport {
  readonly node: NodeId;
  /**
   * The client's report counter. The verdict echoes it, so that the lease can be measured from when the report was
   * sent.
   */
  readonly number: number;
  readonly view: ViewName;
  /** The view's members in ascending order. */
  readonly members: readonly NodeId[];
  readonly active: boolean;
  readonly base: VoterSet;
  /** The highest quorate view that any member of this view has been in. */
  readonly lineage: number;
  readonly heuristics: Heuristics;
  readonly algorithm: 'ffsplit' | 'lastManStanding';
  readonly tieBreaker: TieBreaker;
  /** Whether to prefer a view that descends from the one last granted. */
  readonly keepsLineage: boolean;
  /** The members that have stored this view's CIB. */
  readonly storedOn?: readonly NodeId[];
  /** The view is about to acknowledge a change that only its members will have. */
  readonly acknowledgesAlone?: true;
  /** The operator has chosen to proceed without state that only absent nodes have. */
  readonly goesOnWithout?: true;
}

export interface ArbiterVerdict {
  /** The number of the report that this verdict answers. */
  readonly number: number;
  readonly view: ViewName;
  readonly vote: 'grant' | 'deny' | 'wait';
  /** For `grant`: the lease duration, measured from when the report was sent. */
  readonly leaseMs: number;
  /** For `grant`: how long an earlier grant to another view may still be valid. */
  readonly exclusiveAfterMs: number;
  readonly grantNumber: number;
  /** A human-readable explanation for `systole quorum status`. */
  readonly reason: string;
  /** For `grant`: the arbiter has durably recorded that only this view's members have the newest state. */
  readonly isNoted?: boolean;
  /** For `deny`: the only nodes that have the newest state. None of them is in this view. */
  readonly newestOn?: readonly NodeId[];
  /** For `wait`: the same members will get the vote once they form a view with a number above this. */
  readonly mustExceed?: number;
  /** Why the arbiter could not give its vote to another view, although it still renews the current grant. */
  readonly problem?: string;
}

export const BYTES_MAX = 4096; // a report with 32 voters and members takes under 2000 bytes
export const NODES_MAX = 64;
export const NODE_ID_MAX = 65535;

export const encodeReport = (report: ArbiterReport): Uint8Array => new TextEncoder().encode(JSON.stringify(report));
export const encodeVerdict = (verdict: ArbiterVerdict): Uint8Array => new TextEncoder().encode(JSON.stringify(verdict));

/** Validates without a schema, because the schema libraries would add megabytes to the messaging thread of every member. */
export function decodeVerdict(bytes: Uint8Array): ArbiterVerdict | undefined {
  const given = parseFields(bytes, BYTES_MAX);
  if (given === undefined) return undefined;
  const { number, vote, leaseMs, exclusiveAfterMs, grantNumber, reason, isNoted, mustExceed, problem } = given;
  const newestOn = given['newestOn'] === undefined ? undefined : nodesIn(given['newestOn']);
  const view = viewIn(given['view']);
  if (view === undefined || !isCount(number) || !isCount(leaseMs) || !isCount(exclusiveAfterMs)) return undefined;
  if (!isCount(grantNumber) || typeof reason !== 'string') return undefined;
  if (vote !== 'grant' && vote !== 'deny' && vote !== 'wait') return undefined;
  return {
    number,
    view,
    vote,
    leaseMs,
    exclusiveAfterMs,
    grantNumber,
    reason,
    ...(typeof isNoted === 'boolean' ? { isNoted } : {}),
    ...(newestOn === undefined ? {} : { newestOn }),
    ...(isCount(mustExceed) ? { mustExceed } : {}),
    ...(typeof problem === 'string' ? { problem } : {}),
  };
}

const isNode = (value: unknown): value is NodeId => isCount(value) && value >= 1 && value <= NODE_ID_MAX;

function viewIn(value: unknown): ViewName | undefined {
  const { number, hash } = fieldsIn(value) ?? {};
  return isCount(number) && isCount(hash) ? { number, hash } : undefined;
}

function nodesIn(value: unknown): readonly NodeId[] | undefined {
  if (!Array.isArray(value) || value.length > NODES_MAX || !value.every(isNode)) return undefined;
  return new Set(value).size === value.length ? value : undefined;
}
