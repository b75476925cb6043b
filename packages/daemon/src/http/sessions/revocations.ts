/**
 * The list of revoked sessions. Lists of different nodes can be merged in any order, and a revoked session stays
 * revoked.
 *
 * Clocks need not agree: a token records the last revocation of its user that was known when it was issued, and any
 * later one revokes it.
 */
import { type Revocation, revocationsMax } from '@systole/api';
import type { SessionToken } from './session-token.ts';

/**
 * A user who exceeds this many unexpired revocations is signed out everywhere, so that one user cannot fill the list.
 */
const sessionsOfUserMax = revocationsMax / 4;

const revocationKey = ({ user, session }: Revocation): string => JSON.stringify([user, session?.id]);

const latest = (list: readonly Revocation[]): number => Math.max(0, ...list.map(({ at }) => at));

/** When all sessions of a user were last revoked; 0 if never. */
export const lastEnd = (list: readonly Revocation[], name: string): number =>
  latest(list.filter(({ user = name, session }) => user === name && session === undefined));

export const isRevoked = (list: readonly Revocation[], token: SessionToken): boolean =>
  lastEnd(list, token.user) > (token.after ?? 0) ||
  list.some(({ session }) => session?.id === (token.session ?? token.id));

/** A new revocation, with a time later than all known ones. */
export function revocationOf(list: readonly Revocation[], what: Omit<Revocation, 'at'>, now: number): Revocation {
  const at = Math.max(now, latest(list) + 1);
  const { user } = what;
  const isTooMany = user !== undefined && list.filter((one) => one.user === user).length >= sessionsOfUserMax;
  return isTooMany ? { at, user } : { at, ...what };
}

/** Drops revocations that a broader one covers, and those of sessions that have expired anyway. */
export function compacted(all: readonly Revocation[], now: number): readonly Revocation[] {
  const newest = new Map(all.toSorted((a, b) => a.at - b.at).map((one) => [revocationKey(one), one]));
  const isCovered = ({ at, user }: Revocation): boolean =>
    [{ at }, ...(user === undefined ? [] : [{ at, user }])].some(
      (wider) => (newest.get(revocationKey(wider))?.at ?? 0) > at,
    );
  const kept = [...newest.values()].filter((one) => !isCovered(one) && (one.session?.until ?? Infinity) > now);
  return kept.length > revocationsMax ? [{ at: latest(kept) + 1 }] : kept;
}

/** The revocations in `list` that are missing from `known`. */
export function newTo(known: readonly Revocation[], list: readonly Revocation[]): readonly Revocation[] {
  const times = new Map(known.map((one) => [revocationKey(one), one.at]));
  return list.filter((one) => one.at > (times.get(revocationKey(one)) ?? 0));
}
