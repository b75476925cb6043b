/**
 * Drops root privileges for programs that do not need them. As in Pacemaker, they run as the cluster user, or as
 * `nobody` if that user does not exist. Neither launcher can change the user, so `setpriv` from util-linux does it.
 */
import type { StartProcess } from '@systole/kernel';
import { type Account, clusterUser, localUser } from '../system/accounts.ts';

/** The ids of `nobody` on all Linux distributions. */
const nobody = { id: 65_534, gid: 65_534 };
const setpriv = '/usr/bin/setpriv';
/** These programs run at a lower priority than the daemon and the services. */
const nice = ['/usr/bin/nice', '-n', '10'];

/** Wraps the command so that it runs unprivileged. Does nothing if the daemon is not root. */
export function unprivileged(
  effect: StartProcess,
  isRoot = process.getuid?.() === 0,
  known: () => Pick<Account, 'id' | 'gid'> | undefined = () => localUser(clusterUser),
): StartProcess {
  if (effect.isUnprivileged !== true || !isRoot) return effect;
  const user = known();
  const { id, gid } = user ?? nobody;
  const groups = user === undefined ? '--clear-groups' : '--init-groups';
  return { ...effect, argv: [...nice, setpriv, `--reuid=${id}`, `--regid=${gid}`, groups, '--', ...effect.argv] };
}
