/** The console's forms in Chromium against real daemons: through a failing network, and for databases, backups, Compose and volumes. */
import type { ConsoleLink, StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { openPage } from '../../packages/console/test/chromium.ts';
import { consoleLink, startBrowser, startConsole } from '../lab/console-lab.ts';
import { withConsoleUser } from '../lab/console-user.ts';
import { devices, Visitor } from '../lab/console-visitor.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { compose } from '../service-faults/setups/compose.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

const waitMs = 150_000;
const poll = { timeout: waitMs, interval: 2000 };

async function apply(user: Visitor, button: string): Promise<void> {
  await user.preview(button);
  await user.apply();
  await user.close();
}

async function fill(user: Visitor, fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [label, text] of Object.entries(fields)) await user.type(label, text);
}

/** A browser on a phone, which is signed in to the first of two machines with systemd. */
async function openSite(prepare: (cluster: SystemdCluster, cleanUp: AsyncDisposableStack) => Promise<unknown>) {
  await using stack = new AsyncDisposableStack();
  // The console's unprivileged, sandboxed unit cannot follow the link to an unpacked package.
  const cluster = stack.use(await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2'], { usesApt: true }));
  await prepare(cluster, stack);
  await cluster.form();
  await cluster.enableFencing();
  await cluster.sh('n1', 'systole console enable --may configure');
  const browser = stack.use(await startBrowser(cluster.lab));
  const page = await openPage(browser, { waitMs, browserLog: [] }, { ...devices.touch, timezoneId: 'Asia/Kolkata' });
  const { url } = JSON.parse(await cluster.sh('n1', 'systole console link --json')) as ConsoleLink;
  await page.goto(`https://${cluster.lab.address('n1')}:5417/${new URL(url).hash}`);
  return Object.assign(stack.move(), { cluster, page, user: new Visitor(page, 'touch') });
}

describe('the console', { ...skipIf(notHere, needs('chromium', 'openssl').unmet), timeout: 900_000 }, () => {
  test('saves a change once although the network fails meanwhile, and puts a node in maintenance', async () => {
    await using cluster = await openCluster('property fencing-enabled=false', {
      nodes: ['n1'],
      prepare: withConsoleUser,
    });
    const { lab } = cluster;
    const program = 'echo $$ >>/run/starts; exec sleep infinity';
    await lab.systole('n1', 'service', 'add', 'shop', '--command', program, '--no-data');
    await startConsole(lab, 'n1', 'configure');
    await using browser = await startBrowser(lab);
    const page = await openPage(browser, { waitMs, browserLog: [] }, devices.keyboard);
    await page.goto(await consoleLink(lab, 'n1'));
    const user = new Visitor(page, 'keyboard');
    const starts = async (): Promise<readonly string[]> =>
      (await lab.machine('n1').run('cat', '/run/starts')).trim().split('\n');

    // First the response is lost, and then the request.
    for (const [index, [from, to]] of (
      [
        ['n1', 'client'],
        ['client', 'n1'],
      ] as const
    ).entries()) {
      await user.goTo('shop');
      await user.follow('Change options');
      await user.type('Environment variables', `ROUND=${index}`);
      await user.preview('Preview changes');
      await page.route('**/v1/console/do', (route) => lab.network.block(from, to).then(() => route.continue()), {
        times: 1,
      });
      await user.press('Apply');
      await user.sees('The outcome is unknown');
      await lab.network.unblock();
      await user.dialog.getByText(/^Done/u).waitFor();
      await user.close();
      expect(await starts()).toHaveLength(index + 2);
    }

    await user.goTo('n1');
    await apply(user, 'Put n1 in maintenance');
    const before = await starts();
    await lab.machine('n1').run('kill', before.at(-1) ?? '');
    await user.navigate('Services');
    await user.sees(/n1 is in maintenance/u);
    expect(await user.barriers('maintenance')).toEqual([]);
    expect(await starts()).toEqual(before);
    await user.goTo('n1');
    await apply(user, 'End maintenance of n1');
    await expect.poll(starts, poll).toHaveLength(before.length + 1);
  });

  test(
    'adds a database with backups, takes one, and restores it to a chosen time',
    skipIf(needs('ipmi_sim', 'fence_ipmilan', 'redis-server', 'restic').unmet),
    async () => {
      await using site = await openSite((cluster) =>
        cluster.onAll('rm -f /etc/init.d/redis-server; systemctl enable --now redis-server'),
      );
      const { cluster, page, user } = site;
      const { shared } = cluster.machines;
      const redis = (command: string): Promise<string> =>
        cluster.sh(
          'n1',
          `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /etc/redis/redis.conf) redis-cli -e -h ${address} ${command}`,
        );
      const restorableUntil = async (): Promise<number> => {
        const { backups } = JSON.parse((await cluster.trySh('n1', 'systole --json status')).stdout) as StatusReport;
        return (backups?.[0]?.periods.at(-1)?.to ?? 0) * 1000;
      };
      await user.follow('Add a service');
      await user.type('Name', 'cache');
      await page.getByLabel('Kind of service').selectOption('database');
      await page.getByLabel('Database server').selectOption('redis');
      await fill(user, {
        'Standby nodes': 'n2',
        'Floating IP addresses': address,
        'Backup location': `${shared}/backups`,
      });
      expect.soft(await user.barriers('database-form')).toEqual([]);
      await user.press('Preview changes');
      await user.sees('the cluster has no backup key yet');
      await user.close();
      await cluster.sh('n2', `systole backup-key ${shared}/backup.key`);
      await apply(user, 'Preview changes');
      await user.sees(/^Restorable from/u);

      await redis('SET order paid');
      const writtenAt = Date.now();
      await apply(user, 'Back up now: cache');
      // Redis has no log, so the data must be in an upload of its own.
      await expect.poll(restorableUntil, poll).toBeGreaterThan(writtenAt + 1000);
      const at = await restorableUntil();
      await redis('FLUSHALL');
      await apply(user, 'Test restore of cache');
      await expect.poll(restorableUntil, poll).toBeGreaterThan(at + 1000);
      await user.follow('Restore');
      const local = Temporal.Instant.fromEpochMilliseconds(at + 1000).toZonedDateTimeISO('Asia/Kolkata');
      await page.getByLabel('Time', { exact: true }).fill(local.toPlainDateTime().toString().replace(/:00$/u, ''));
      await user.preview('Preview restore');
      await user.sees('replace the data of cache');
      expect.soft(await user.barriers('restore-preview')).toEqual([]);
      await user.type(/To confirm, type/u, 'cache');
      await user.apply();
      await user.close();
      expect(await redis('GET order')).toBe('paid');
      await user.sees(/service restore cache --at .* --replace/u);
    },
  );

  test(
    'adds a Compose project, and refuses a volume that its machines cannot have',
    skipIf(needs('ipmi_sim', 'fence_ipmilan', ...compose.needs).unmet),
    async () => {
      await using site = await openSite(compose.install);
      const { cluster, page, user } = site;
      await user.follow('Add a service');
      await user.type('Name', 'stack');
      await page.getByLabel('Kind of service').selectOption('compose');
      await page.getByLabel('Where its data is').selectOption('data');
      await fill(user, {
        'Project directory': '/srv/shop',
        'Floating IP addresses': address,
        'Health check': 'http://localhost:8080/',
        'Directories to replicate': '/srv/shop/www',
        'Disks for the replicated data': '/dev/missing',
        'Node that has the data': 'n1',
      });
      await user.press('Preview changes');
      expect.soft(await user.dialog.getByRole('alert').innerText()).toMatch(/\/dev\/missing|kernel module drbd/u);
      expect.soft(await user.barriers('volume-refusal')).toEqual([]);
      await user.close();
      await page.getByLabel('Where its data is').selectOption('no-data');
      await apply(user, 'Preview changes');
      await user.sees('Healthy');
      expect(await cluster.sh('client', compose.request)).toBe('shop');
    },
  );
});
