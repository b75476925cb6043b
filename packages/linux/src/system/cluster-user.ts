/** The cluster's own user, as Pacemaker's packages make it: it may do everything with the cluster, and little else. */
import { readFileSync } from 'node:fs';

export const clusterUser = 'hacluster';

export interface UserIds {
  readonly uid: number;
  readonly gid: number;
}

/** Undefined where this machine does not know the user. `users`: the text of /etc/passwd. */
export const clusterUserIds = (users?: string): UserIds | undefined => userIds(clusterUser, users);

/** The same for a user of any name. */
export function userIds(user: string, users = readFileSync('/etc/passwd', 'utf8')): UserIds | undefined {
  const entry = users
    .split('\n')
    .map((line) => line.split(':'))
    .find(([name]) => name === user);
  return entry === undefined ? undefined : { uid: Number(entry[2]), gid: Number(entry[3]) };
}
