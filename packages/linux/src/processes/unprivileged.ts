/**
 * Programs that need none of the daemon's rights run as the cluster's own user, as Pacemaker has it, or as `nobody` where the
 * machine does not know that one. util-linux's `setpriv` changes the user: neither of the ways to start a program can.
 */
import type { StartProcess } from '@systole/kernel';
import { clusterUserIds, type UserIds } from '../system/cluster-user.ts';

/** Of `nobody` on every Linux. */
const nobody: UserIds = { uid: 65_534, gid: 65_534 };
const setpriv = '/usr/bin/setpriv';
/** The daemon has priority over what else runs on the machine, and these have none. */
const nice = ['/usr/bin/nice', '-n', '10'];

/** A daemon that is not root starts its programs as itself. */
export function unprivileged(
  effect: StartProcess,
  isRoot = process.getuid?.() === 0,
  known: () => UserIds | undefined = clusterUserIds,
): StartProcess {
  if (effect.isUnprivileged !== true || !isRoot) return effect;
  const user = known();
  const { uid, gid } = user ?? nobody;
  const groups = user === undefined ? '--clear-groups' : '--init-groups';
  return { ...effect, argv: [...nice, setpriv, `--reuid=${uid}`, `--regid=${gid}`, groups, '--', ...effect.argv] };
}
