/**
 * A pass says who somebody is who asks over the network. The daemon makes it, the browser keeps it, any member can check it, and
 * nobody stores it: `p1.KEY.PAYLOAD.MAC`, with a key that all nodes derive from the cluster key of that id. So it holds at every
 * node, without quorum, and ends when the cluster key is changed. Why no certificates of clients: `docs/design/decisions/0018-passes.md`.
 */
import { createHmac, hkdfSync, timingSafeEqual } from 'node:crypto';
import { fail, ok, type Result } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';

/** Times are milliseconds since 1970. */
export interface Pass {
  readonly id: string;
  readonly user: string;
  /** No permission of the configuration binds him. */
  readonly isPrivileged: boolean;
  /** It may do more than look, while its proof is new enough. */
  readonly mayDo: boolean;
  /** When the user proved who he is, and when he did something last. */
  readonly provedAt: number;
  readonly doneAt: number;
  readonly until: number;
  /** The id of the pass that signing in gave, where this one was made from it. */
  readonly session?: string;
  /** The last revocation of all the user's passes before this one (`revocations.ts`). */
  readonly after?: number;
  /** Only good for being exchanged at another node, for a pass that looks until then. */
  readonly lookUntil?: number;
}

const format = 'p1';

/** Doing lasts so long after the last time, and after the proof. */
const doneMs = 3_600_000;
const provedMs = 8 * 3_600_000;

const keyFor = (key: ClusterKey, purpose: string): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', key.key, '', `systole/1/console ${purpose}`, 32));

const macOf = (key: ClusterKey, text: string): Buffer =>
  createHmac('sha256', keyFor(key, 'pass')).update(text).digest();

export function sealPass(pass: Pass, keys: readonly ClusterKey[]): string {
  const key = keys.find(({ primary }) => primary) ?? keys[0];
  if (key === undefined) throw new Error('there is no cluster key');
  const text = `${format}.${key.id}.${Buffer.from(JSON.stringify(pass)).toString('base64url')}`;
  return `${text}.${macOf(key, text).toString('base64url')}`;
}

/** Fails with what the user is told. */
export function openPass(sealed: string, keys: readonly ClusterKey[], now: number): Result<Pass, string> {
  const [, text = '', id = '', payload = '', mac = ''] = /^(p1\.(\d{1,5})\.([\w-]+))\.([\w-]+)$/.exec(sealed) ?? [];
  if (text === '') return fail('this is no pass of this cluster');
  const key = keys.find((one) => one.id === Number(id));
  if (key === undefined) return fail('the cluster key was changed since you signed in');
  const [given, right] = [Buffer.from(mac, 'base64url'), macOf(key, text)];
  if (given.length !== right.length || !timingSafeEqual(given, right)) return fail('this is no pass of this cluster');
  const pass = JSON.parse(Buffer.from(payload, 'base64url').toString('utf8')) as Pass;
  return pass.until > now ? ok(pass) : fail('you signed in too long ago');
}

/**
 * Goes with each request, in a header that only our page can set. Web servers that the cluster runs share its names, and so get
 * its cookies: they must not be able to use them.
 */
export const pageMark = ({ id }: Pass, keys: readonly ClusterKey[]): string => {
  const key = keys.find(({ primary }) => primary) ?? keys[0];
  return key === undefined ? '' : createHmac('sha256', keyFor(key, 'page')).update(id).digest('base64url');
};

/** Until when more than looking is allowed; undefined: not any more, or never. */
export function doUntil({ mayDo, provedAt, doneAt }: Pass, now: number): number | undefined {
  const end = Math.min(provedAt + provedMs, doneAt + doneMs);
  return mayDo && end > now ? end : undefined;
}
