/**
 * Who is at the other end of the Unix socket: the user id that the kernel tells (SO_PEERCRED), turned into names by the system's own
 * `id`, which knows every source of users that the machine has. Why so: `docs/design/decisions/0006-who-is-asking.md`.
 */
import { execFile } from 'node:child_process';
import type { Socket } from 'node:net';
import { promisify } from 'node:util';
import { clusterUser } from '@systole/linux/system/cluster-user';
import { peerUid, type ReadUid } from '@systole/linux/native/socket-peer';
import type { Caller } from './backend.ts';

/** Users and groups change seldom; a new member of a group waits no longer than this for it to count. */
const namesKeptMs = 30_000;
/** A console session outlives a change of groups, unlike a command in a shell. */
const groupsKeptMs = 1000;
const idTimeoutMs = 5000;

const run = promisify(execFile);

export interface IdentityOptions {
  /** Only root, the cluster's own user and that of the daemon can open the socket. */
  readonly isPrivate: boolean;
  readonly ownUid: number;
  /** Absent: the kernel is asked. */
  readonly readUid?: ReadUid | undefined;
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
  readonly #readUid: ReadUid | undefined;
  readonly #uids = new WeakMap<Socket, number>();
  readonly #names = new Map<number, { readonly names: Promise<Names>; readonly until: number }>();
  readonly #groups = new Map<string, { readonly groups: Groups; readonly until: number }>();

  private constructor(options: IdentityOptions, readUid: ReadUid | undefined) {
    this.#options = options;
    this.#readUid = readUid;
  }

  static async create(options: IdentityOptions): Promise<Identity> {
    return new Identity(options, 'readUid' in options ? options.readUid : (await peerUid()).calls);
  }

  /** False: callers cannot be told apart, so permissions cannot be enforced for a socket that several may open. */
  get isSure(): boolean {
    return this.#readUid !== undefined || this.#options.isPrivate;
  }

  /** `claimed` is what the caller says of himself; it counts only from those who may do everything anyway. */
  async callerOf(socket: Socket | undefined, given: string): Promise<Caller> {
    const uid = socket && this.#uidOf(socket);
    const claimed = given === '' ? await this.#ownName(uid) : given;
    if (uid === undefined) {
      if (this.#options.isPrivate) return { user: claimed, groups: [], isPrivileged: true };
      const problem =
        'who asks cannot be told, so permissions cannot be granted: the daemon needs the package koffi, or no api.group';
      return { user: `${claimed}?`, groups: [], isPrivileged: false, problem };
    }
    if (uid === 0 || uid === this.#options.ownUid) return { user: claimed, groups: [], isPrivileged: true };
    const { user, groups } = await this.#namesOf(uid);
    return { user, groups, isPrivileged: user === clusterUser };
  }

  /**
   * Of a user who is known by his name; undefined: this machine does not know him. A page asks with each change of the cluster,
   * and must not have a program started each time. `isFresh`: for a request that changes something.
   */
  async groupsOf(user: string, isFresh = false): Promise<Groups | undefined> {
    const now = this.#options.now();
    const known = this.#groups.get(user);
    if (known !== undefined && known.until > now && !isFresh) return known.groups;
    const groups = await (this.#options.groupsOf ?? askGroups)(user);
    // Who is not known is asked for again at once: he may be created any moment.
    if (groups === undefined) this.#groups.delete(user);
    else this.#groups.set(user, { groups, until: now + groupsKeptMs });
    return groups;
  }

  async #ownName(uid: number | undefined): Promise<string> {
    if (uid === undefined) return 'unknown';
    return uid === 0 ? 'root' : (await this.#namesOf(uid)).user;
  }

  #uidOf(socket: Socket): number | undefined {
    const known = this.#uids.get(socket);
    if (known !== undefined) return known;
    const uid = this.#readUid?.(socket);
    if (uid !== undefined) this.#uids.set(socket, uid);
    return uid;
  }

  #namesOf(uid: number): Promise<Names> {
    const now = this.#options.now();
    const known = this.#names.get(uid);
    if (known !== undefined && known.until > now) return known.names;
    const names = (this.#options.namesOf ?? askSystem)(uid);
    this.#names.set(uid, { names, until: now + namesKeptMs });
    return names;
  }
}

/** Undefined: this machine does not know him. */
async function askGroups(user: string): Promise<Groups | undefined> {
  try {
    const { stdout } = await run('id', ['-Gnz', '--', user], { timeout: idTimeoutMs });
    return stdout.split('\0').filter((name) => name !== '');
  } catch (error) {
    if (typeof (error as { readonly code?: unknown }).code === 'number') return undefined;
    throw error;
  }
}

/** A user without a name has none of any group either, and so no rights. */
async function askSystem(uid: number): Promise<Names> {
  try {
    const ask = async (...flags: readonly string[]): Promise<string> =>
      (await run('id', [...flags, `+${uid}`], { timeout: idTimeoutMs })).stdout;
    const [user, groups] = await Promise.all([ask('-un'), ask('-Gnz')]);
    return { user: user.trim(), groups: groups.split('\0').filter((name) => name !== '') };
  } catch {
    return { user: `#${uid}`, groups: [] };
  }
}
