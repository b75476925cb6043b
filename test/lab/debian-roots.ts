/** Root file systems with a minimal Debian 12 and only the packages that a test names. They are downloaded once, and cached. */
import { createHash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { labCache } from '../support/build.ts';
import { run } from './command.ts';

const suite = 'bookworm';

/** What Debian's installer puts on every server, as far as it matters to services. */
const standard = ['systemd', 'systemd-sysv', 'libpam-systemd', 'dbus', 'udev', 'kmod', 'iproute2', 'procps', 'netbase'];

/** `dpkg --install` does not fetch the package's dependencies, and the machines cannot reach a repository. */
const dependencies = ['libatomic1'];

const timeoutMs = 1_500_000;

const installInLayer = `
lower=$1 layer=$2
shift 2
mkdir -p "$layer" "$layer.work" "$layer.root"
mount -t overlay -o "lowerdir=$lower,upperdir=$layer,workdir=$layer.work" overlay "$layer.root"
"$0" ${suite} "$layer.root" "$@"
`;

/**
 * Each list of packages is installed in a layer on top of the previous ones, so that roots share what they have in common.
 *
 * @returns the directories in the format of an overlay's `lowerdir`.
 */
export async function debianRoot(first: readonly string[], ...more: readonly (readonly string[])[]): Promise<string> {
  const script = join(import.meta.dirname, 'debian-root');
  const directoryFor = (...contents: readonly string[]): string =>
    join(labCache, `${suite}-${createHash('sha256').update(contents.join(' ')).digest('hex').slice(0, 12)}`);
  // Test files run concurrently.
  const locked = (directory: string, ...command: readonly string[]): Promise<string> =>
    run(['flock', `${directory}.lock`, ...command], { timeoutMs });

  await mkdir(labCache, { recursive: true });
  let lower = directoryFor(...standard, ...dependencies, ...first);
  await locked(lower, script, suite, lower, ...standard, ...dependencies, ...first);
  for (const packages of more) {
    const layer = directoryFor(lower, ...packages);
    await locked(layer, 'unshare', '--mount', 'sh', '-ec', installInLayer, script, lower, layer, ...packages);
    lower = `${layer}:${lower}`;
  }
  return lower;
}
