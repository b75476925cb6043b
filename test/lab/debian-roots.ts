/** Root file systems with a minimal Debian and only the packages that a test names. They are downloaded once, and cached. */
import { createHash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { labCache } from '../support/build.ts';
import { run } from './command.ts';
import { platform } from './platform.ts';

const { suite, locale, usesUutils } = platform;

/** What Debian's installer puts on every server, as far as it matters to services. */
const standard = ['systemd', 'systemd-sysv', 'libpam-systemd', 'dbus', 'udev', 'kmod', 'iproute2', 'procps', 'netbase'];

/** `dpkg --install` does not fetch the package's dependencies, and the machines cannot reach a repository. */
const dependencies = ['libatomic1'];

const isTranslated = locale !== 'C.UTF-8';
const ofPlatform = [...(usesUutils ? ['rust-coreutils'] : []), ...(isTranslated ? ['locales-all'] : [])];

const selectLocale = `mkdir -p "$1/etc"; echo LANG=${locale} >"$1/etc/locale.conf"`;

/** Like Ubuntu, this keeps GNU's cp, mv and rm, and the programs that are not GNU's. */
const selectUutils = `
mkdir -p "$1/usr/bin"
for name in $(ls "$2/usr/lib/cargo/bin/coreutils" | grep -vxE 'cp|mv|rm|hostname|kill|more|uptime'); do
  ln -sfn "/usr/lib/cargo/bin/coreutils/$name" "$1/usr/bin/$name"
done
`;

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
  const basic = [...standard, ...dependencies, ...ofPlatform, ...first];
  const base = directoryFor(...basic);
  await locked(base, script, suite, base, ...basic);
  let lower = base;
  const addLayer = async (fill: string): Promise<void> => {
    const layer = directoryFor(base, fill);
    await locked(layer, 'sh', '-ec', fill, 'sh', layer, base);
    lower = `${layer}:${lower}`;
  };
  if (isTranslated) await addLayer(selectLocale);
  for (const packages of more) {
    const layer = directoryFor(lower, ...packages);
    await locked(layer, 'unshare', '--mount', 'sh', '-ec', installInLayer, script, lower, layer, ...packages);
    lower = `${layer}:${lower}`;
  }
  // Debian's installation scripts need GNU's programs, so this layer is the last.
  if (usesUutils) await addLayer(selectUutils);
  return lower;
}
