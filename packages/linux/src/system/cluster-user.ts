/** The user that Pacemaker's packages create. It has full access to the cluster and few other privileges. */
import { readFileSync } from 'node:fs';

export const clusterUser = 'hacluster';

export interface UserIds {
  readonly uid: number;
  readonly gid: number;
}

/** Returns undefined if the user does not exist. `users` is the content of /etc/passwd. */
export const clusterUserIds = (users?: string): UserIds | undefined => userIds(clusterUser, users);

/** Looks up any user in /etc/passwd. */
export function userIds(user: string, users = readFileSync('/etc/passwd', 'utf8')): UserIds | undefined {
  const entry = users
    .split('\n')
    .map((line) => line.split(':'))
    .find(([name]) => name === user);
  return entry === undefined ? undefined : { uid: Number(entry[2]), gid: Number(entry[3]) };
}
