/**
 * Identifies the peer of a Unix socket. The kernel provides the user id (SO_PEERCRED), and the `id` command resolves it
 * to names, which covers every user database configured on the machine. See
 * `docs/design/decisions/0006-caller-identity.md`.
 */
import type { Socket } from 'node:net';
import { peerUid, type ReadUid } from '@systole/linux/native/socket-peer';
import { clusterUser } from '@systole/linux/system/accounts';
import { runFile } from '@systole/machine/system/run-file';
import type { Caller } from './backend.ts';

/** How long names and groups are cached, and so the longest delay before a new group membership takes effect. */
const namesCacheMs = 30_000;
/** A much shorter cache for console sessions, which unlike shell commands can outlive a change of groups. */
const groupsCacheMs = 1000;
const idTimeoutMs = 5000;

export interface IdentityOptions {
  readonly ownUid: number;
  /** Default: ask the kernel. */
  readonly readUid?: ReadUid;
  readonly namesOf?: (uid: number) => Promise<Names>;
  readonly groupsOf?: (user: string) => Promise<Groups | undefined>;
  readonly now: () => number;
}

type Groups = readonly string[];

interface Names {
  readonly user: string;
  readonly groups: Groups;
}

export class Identity {
  readonly #options: IdentityOptions;
  readonly #readUid: ReadUid;
  readonly #uids = new WeakMap<Socket, number>();
  readonly #names = new Map<number, { readonly names: Promise<Names>; readonly until: number }>();
  readonly #groups = new Map<string, { readonly groups: Groups; readonly until: number }>();

  private constructor(options: IdentityOptions, readUid: ReadUid) {
    this.#options = options;
    this.#readUid = readUid;
  }

  static async create(options: IdentityOptions): Promise<Identity> {
    return new Identity(options, options.readUid ?? (await peerUid()));
  }

  /** Identifies a caller. The name that the client supplies is trusted only if the caller has full access anyway. */
  async callerOf(socket: Socket | undefined, given: string): Promise<Caller> {
    const uid = socket && this.#uidOf(socket);
    const claimed = given === '' ? await this.#ownName(uid) : given;
    // The connection has been closed.
    if (uid === undefined) return { user: `${claimed}?`, groups: [], isPrivileged: false };
    if (uid === 0 || uid === this.#options.ownUid) return { user: claimed, groups: [], isPrivileged: true };
    const { user, groups } = await this.#namesOf(uid);
    return { user, groups, isPrivileged: user === clusterUser };
  }

  /**
   * Looks up a user's groups. Returns undefined if the user does not exist. Results are cached, because an open page
   * triggers a lookup on every cluster change. `isFresh` bypasses the cache for requests that change something.
   */
  async groupsOf(user: string, isFresh = false): Promise<Groups | undefined> {
    const now = this.#options.now();
    const known = this.#groups.get(user);
    if (known !== undefined && known.until > now && !isFresh) return known.groups;
    const groups = await (this.#options.groupsOf ?? lookUpGroups)(user);
    // Do not cache an unknown user, who may be created at any moment.
    if (groups === undefined) this.#groups.delete(user);
    else this.#groups.set(user, { groups, until: now + groupsCacheMs });
    return groups;
  }

  async #ownName(uid: number | undefined): Promise<string> {
    if (uid === undefined) return 'unknown';
    return uid === 0 ? 'root' : (await this.#namesOf(uid)).user;
  }

  #uidOf(socket: Socket): number | undefined {
    const known = this.#uids.get(socket);
    if (known !== undefined) return known;
    const uid = this.#readUid(socket);
    if (uid !== undefined) this.#uids.set(socket, uid);
    return uid;
  }

  #namesOf(uid: number): Promise<Names> {
    const now = this.#options.now();
    const known = this.#names.get(uid);
    if (known !== undefined && known.until > now) return known.names;
    const names = (this.#options.namesOf ?? lookUpNames)(uid);
    this.#names.set(uid, { names, until: now + namesCacheMs });
    return names;
  }
}

/** Returns undefined if the user does not exist. */
async function lookUpGroups(user: string): Promise<Groups | undefined> {
  try {
    const { stdout } = await runFile('id', ['-Gnz', '--', user], { timeout: idTimeoutMs });
    return stdout.split('\0').filter((name) => name !== '');
  } catch (error) {
    if (typeof (error as { readonly code?: unknown }).code === 'number') return undefined;
    throw error;
  }
}

/** Resolves a user id. An id without a name has no groups, and so no permissions. */
async function lookUpNames(uid: number): Promise<Names> {
  try {
    const ask = async (...flags: readonly string[]): Promise<string> =>
      (await runFile('id', [...flags, `+${uid}`], { timeout: idTimeoutMs })).stdout;
    const [user, groups] = await Promise.all([ask('-un'), ask('-Gnz')]);
    return { user: user.trim(), groups: groups.split('\0').filter((name) => name !== '') };
  } catch {
    return { user: `#${uid}`, groups: [] };
  }
}
