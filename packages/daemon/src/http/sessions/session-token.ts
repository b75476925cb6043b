/**
 * Session tokens identify users of the console. The daemon issues one, the browser keeps it, any member can verify it,
 * and no node stores it. The format is `p1.KEY.PAYLOAD.MAC`, signed with a key that all nodes derive from the cluster
 * key with that id. A token is therefore valid on every node, even without quorum, until the cluster key is rotated.
 * For the alternatives, see `docs/design/decisions/0018-session-tokens.md`.
 */
import { createHmac, hkdfSync, timingSafeEqual } from 'node:crypto';
import { fail, ok, type Result } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';

/** Times are milliseconds since 1970. */
export interface SessionToken {
  readonly id: string;
  readonly user: string;
  /** Whether the user is exempt from access control lists. */
  readonly isPrivileged: boolean;
  /** Whether the session may make changes, as long as the sign-in is recent enough. */
  readonly mayDo: boolean;
  /** When the user signed in, and when they last made a change. */
  readonly provedAt: number;
  readonly doneAt: number;
  readonly until: number;
  /** If this token was derived from another by a handover, the id of the token that the sign-in issued. */
  readonly session?: string;
  /** The time of the last revocation of all the user's sessions before this token was issued (`revocations.ts`). */
  readonly after?: number;
  /** Marks a handover token, which can only be exchanged on another node for a session that expires at this time. */
  readonly lookUntil?: number;
  /**
   * In a handover token, equal to `id`: its first use yields a session that may make changes. It is not a plain flag, because older
   * releases copy unknown fields into the tokens that they issue.
   */
  readonly transfer?: string;
}

const format = 'p1';

/** Changes are allowed for one hour after the last change, and for at most eight hours after the sign-in. */
const doneMs = 3_600_000;
const provedMs = 8 * 3_600_000;

const keyFor = (key: ClusterKey, purpose: string): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', key.key, '', `systole/1/console ${purpose}`, 32));

const macOf = (key: ClusterKey, text: string): Buffer =>
  createHmac('sha256', keyFor(key, 'pass')).update(text).digest();

export function sealToken(token: SessionToken, keys: readonly ClusterKey[]): string {
  const key = keys.find(({ primary }) => primary) ?? keys[0];
  if (key === undefined) throw new Error('there is no cluster key');
  const text = `${format}.${key.id}.${Buffer.from(JSON.stringify(token)).toString('base64url')}`;
  return `${text}.${macOf(key, text).toString('base64url')}`;
}

/** Verifies a token. Fails with a message for the user. */
export function openToken(sealed: string, keys: readonly ClusterKey[], now: number): Result<SessionToken, string> {
  const [, text = '', id = '', payload = '', mac = ''] = /^(p1\.(\d{1,5})\.([\w-]+))\.([\w-]+)$/.exec(sealed) ?? [];
  if (text === '') return fail('the session token is not valid for this cluster');
  const key = keys.find((one) => one.id === Number(id));
  if (key === undefined) return fail('the cluster key has been rotated since you signed in');
  const [given, right] = [Buffer.from(mac, 'base64url'), macOf(key, text)];
  if (given.length !== right.length || !timingSafeEqual(given, right))
    return fail('the session token is not valid for this cluster');
  const token = JSON.parse(Buffer.from(payload, 'base64url').toString('utf8')) as SessionToken;
  return token.until > now ? ok(token) : fail('the session has expired; sign in again');
}

/**
 * The page token, which accompanies each request in a header that only the console page can set. Web servers that the
 * cluster runs share its host names and therefore receive its cookies; without the page token they cannot use them.
 */
export const pageToken = ({ id }: SessionToken, keys: readonly ClusterKey[]): string => {
  const key = keys.find(({ primary }) => primary) ?? keys[0];
  return key === undefined ? '' : createHmac('sha256', keyFor(key, 'page')).update(id).digest('base64url');
};

/** Until when the session may make changes; undefined if it may not. */
export function doUntil({ mayDo, provedAt, doneAt }: SessionToken, now: number): number | undefined {
  const end = Math.min(provedAt + provedMs, doneAt + doneMs);
  return mayDo && end > now ? end : undefined;
}
