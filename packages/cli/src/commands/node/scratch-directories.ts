/**
 * Lets an update write to the directories of replicated volumes. On a drained node they are empty and immutable, which makes
 * the scripts of packages such as mariadb-server fail.
 */
import { type Configuration, volumesOf } from '@systole/cib';
import { sh } from '@systole/kernel';

/** The directories of the volumes that have a copy on the node. */
export const replicatedDirectories = (configuration: Configuration, node: string): readonly string[] =>
  volumesOf(configuration).flatMap(({ copies, directories }) =>
    copies.some((copy) => copy.node === node) ? directories : [],
  );

/**
 * Runs the script in a mount namespace in which each unmounted directory is a writable temporary one. The rest of the machine does
 * not see those mounts, so systemd still refuses to start the service there.
 */
export function withScratchDirectories(script: string, directories: readonly string[]): string {
  if (directories.length === 0) return script;
  const inside = `scratch=$1 script=$2
shift 2
for directory; do
  if [ ! -d "$directory" ] || mountpoint -q "$directory"; then continue; fi
  empty=$(mktemp -d "$scratch/XXXXXX") && chmod 755 "$empty" && mount --bind "$empty" "$directory" || exit
done
exec /bin/sh -c "$script"`;
  const paths = directories.map((path) => sh`${path}`).join(' ');
  return `scratch=$(mktemp -d /var/tmp/systole-update.XXXXXX) || exit
trap 'rm -rf --one-file-system "$scratch"' EXIT
trap 'exit 1' HUP INT TERM
${sh`unshare --mount --propagation slave /bin/sh -c ${inside} sh`} "$scratch" ${sh`${script}`} ${paths}`;
}
