/** The packaged arbiter starts with any paths that it could use as root, in releases up to 0.3.0. */
import { expect, test } from 'vitest';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const cases = [
  ['/srv/private/arbiter', '/etc/systole/web.key', 'systole-arbiter'],
  ['/var/lib/systole/arbiter', '/root/web.key', 'systole-arbiter'],
  ['/home/votes of web', '/etc/ssl/private/web.key', 'systole-arbiter'],
  ['/etc/systole', '/etc/systole/web.key', 'root'],
  ['/var/lib/systole-arbiter', '/etc/systole/web.key', 'systole-arbiter'],
] as const;

test(
  'the sandbox follows the paths in arbiter.yaml',
  { ...skipIf(notHere, needs('/lib/systemd/systemd').unmet), timeout: 300_000 },
  async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), ['n1'], { usesApt: true });
    await machines.sh('n1', `systole cluster init --name web --address ${machines.lab.address('n1')}`);
    for (const [state, key, user] of cases) {
      const { stdout } = await machines.sh(
        'n1',
        `umask 077
        mkdir -p '${state}' "$(dirname ${key})"
        echo systole-state/1 >'${state}/format'
        systole-arbiter derive --cluster web --key /etc/systole/key >${key}
        echo '{ state: ${state}, clusters: [{ name: web, key: ${key} }] }' >/etc/systole/arbiter.yaml
        systemctl restart systole-arbiter || journalctl -n 15 -u systole-arbiter
        ps -o user:20= -p "$(systemctl show --value -p MainPID systole-arbiter)"`,
      );
      expect.soft(stdout, `with ${state} and ${key}`).toBe(`${user}\n`);
    }
  },
);
