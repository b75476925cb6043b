/** The package must declare everything that its programs need. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../lab/command.ts';
import { buildDebianPackage, labCache } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const timeoutMs = 900_000;

const installAndRun = `
base=$1 package=$2
mount -t tmpfs tmpfs /mnt
mkdir /mnt/upper /mnt/work /mnt/root
mount -t overlay -o "lowerdir=$base,upperdir=/mnt/upper,workdir=/mnt/work" overlay /mnt/root
mount -t proc proc /mnt/root/proc
mount --rbind /dev /mnt/root/dev
cp "$package" /mnt/root/systole.deb
exec env DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot /mnt/root sh -ec '
  { apt-get update && apt-get install -y --no-install-recommends /systole.deb; } >&2
  ldd /usr/lib/systole/bin/node /usr/lib/systole/node_modules/@koromix/*/*/koffi.node
  systole --version
  systoled --version'
`;

test.for(['bookworm', 'trixie'])(
  'the package runs on a minimal Debian %s, without its recommendations',
  { ...skipIf(notHere, needs('debootstrap').unmet), timeout: 2 * timeoutMs },
  async (suite) => {
    const base = join(labCache, `${suite}-minimal`);
    await mkdir(labCache, { recursive: true });
    await run([join(import.meta.dirname, '../lab/debian-root'), suite, base, 'apt'], { timeoutMs });
    const isolated = ['unshare', '--mount', '--pid', '--fork', '--kill-child'];
    const output = await run([...isolated, 'sh', '-ec', installAndRun, 'sh', base, await buildDebianPackage()], {
      timeoutMs,
    });
    expect(output).toContain('libatomic.so.1 => /');
    expect(output).not.toContain('not found');
    expect(output.match(/\d+\.\d+\.\d+\+\d+/gu)).toHaveLength(2);
  },
);
