/** Users and groups. */
import { readFileSync } from 'node:fs';

export type AccountDatabase = 'passwd' | 'group';

export interface Account {
  readonly name: string;
  /** The user ID or the group ID. */
  readonly id: number;
  /** A user's primary group. */
  readonly gid: number;
  /** A user's home directory. */
  readonly home: string;
}

/** The user that Pacemaker's packages create. It has full access to the cluster and few other privileges. */
export const clusterUser = 'hacluster';

/** Reads the format of /etc/passwd and /etc/group, which `getent` prints too. */
export const parseAccounts = (text: string): readonly Account[] =>
  text
    .split('\n')
    .map((line) => line.split(':'))
    .filter(([, , id = '']) => /^\d+$/u.test(id))
    .map(([name = '', , id, gid, , home = '']) => ({ name, id: Number(id), gid: Number(gid), home }));

/**
 * The accounts that exist only on this machine, such as system users. Unlike `getent`, this starts no process, and never
 * waits for a directory server.
 */
export const localAccounts = (database: AccountDatabase): readonly Account[] =>
  parseAccounts(readFileSync(`/etc/${database}`, 'utf8'));

export const localUser = (user: string): Account | undefined =>
  localAccounts('passwd').find(({ name }) => name === user);
