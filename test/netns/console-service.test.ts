/** The pages of services in Chromium on a phone, against real daemons. */
import { readFile } from 'node:fs/promises';
import process from 'node:process';
import type { Availability, ConsoleLink } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { openPage } from '../../packages/console/test/chromium.ts';
import { consoleLink, startBrowser, startConsole } from '../lab/console-lab.ts';
import { withConsoleUser } from '../lab/console-user.ts';
import { devices, Visitor } from '../lab/console-visitor.ts';
import { longestOutage } from '../lab/outage.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster, startProbe } from './cluster.ts';
import { noPair, PostgresqlPair } from './postgresql-pair.ts';

const server = `const release = require('fs').readFileSync('/run/release', 'utf8').trim();
if (release === 'bad') throw new Error('cannot load the release');
console.log('serving release', release);
require('http').createServer((request, response) => response.end(release)).listen(8080, release === 'local' ? '127.0.0.1' : '0.0.0.0');`;

const unit = `[Service]
ExecStart=/usr/bin/python3 -um http.server 8080 --directory /srv`;

/** How far the records of the cluster and of a client may differ. */
const toleranceMs = 5000;
/** How much too early an estimated outage may begin. */
const estimateMs = 30_000;

const nodes = ['n1', 'n2', 'n3'];

describe('the page of a service', skipIf(notHere, needs('chromium', 'openssl').unmet), () => {
  test('moves, restarts and deploys it, and agrees with the shell about its state', async () => {
    await using cluster = await openCluster('property fencing-enabled=false', {
      prepare: withConsoleUser,
      settings: { initial_self_healing: true, timing: { profile: 'wan' } },
    });
    const { lab } = cluster;
    const install = (release: string) =>
      Promise.all(
        nodes.map((node) =>
          lab.machine(node).run('sh', '-c', 'echo "$0" >/run/release; echo "$1" >/run/shop.cjs', release, server),
        ),
      );
    const served = async (host = address): Promise<string> =>
      await lab.client.run('curl', '-sS', `http://${host}:8080/`);
    const releases = (): Promise<readonly string[]> => Promise.all([1, 2, 3].map((one) => served(`10.77.0.${one}`)));

    const options = ['--ip', address, '--check', 'http://127.0.0.1:8080/', '--stateless'];
    const add = () =>
      lab.trySystole('n1', ['service', 'add', 'shop', '--command', `${process.execPath} /run/shop.cjs`, ...options]);
    await install('local');
    expect(await add()).toMatchObject({ code: 1, stderr: expect.stringContaining('shop was not added') });
    await install('one');
    expect(await add()).toMatchObject({ code: 0 });
    const holder = await cluster.runsOn('shop-ip');
    const target = holder === 'n2' ? 'n3' : 'n2';

    await startConsole(lab, 'n1');
    await using browser = await startBrowser(lab);
    const page = await openPage(browser, { waitMs: 120_000, browserLog: [] }, devices.touch);
    await page.goto(await consoleLink(lab, 'n1'));
    const user = new Visitor(page, 'touch');
    await user.sees('1 of 1 healthy');
    await user.follow('shop');
    await user.sees(`${address} on ${holder}`);

    await user.use(page.getByText('Move address'));
    await user.preview(`Move the address of shop to ${target}`);
    await user.apply();
    await user.close();
    await user.sees(`${address} on ${target}`);

    await install('two');
    await user.preview('Restart shop');
    await user.apply();
    expect(await releases()).toEqual(['two', 'two', 'two']);
    await user.close();

    await install('bad');
    await user.preview('Deploy shop');
    await user.press('Apply');
    await user.sees('Not successful');
    expect(await user.dialog.innerText()).toContain('cannot load the release');
    expect(await user.barriers('failed-deploy')).toEqual([]);
    await user.close();
    expect(await served()).toBe('two');
    await user.sees('Degraded');
    expect(await lab.systole('n2', 'status')).toContain('Services: 0 of 1 healthy, 1 degraded');
    expect(await lab.systole('n3', 'service', 'list')).toMatch(/^shop +degraded .*n\d \(failed\)/m);

    await install('three');
    await page.reload();
    await user.preview('Redeploy shop');
    await user.apply();
    expect(await releases()).toEqual(['three', 'three', 'three']);
    await user.close();
    await user.press('Show logs');
    await user.sees('serving release three');
    // Neither the rollback, nor the restart, nor a deploy was an outage.
    // The first row is the whole service, which includes the moves of its address.
    const [, uptime] = JSON.parse(await lab.systole('n1', 'availability', 'shop', '--json')) as Availability[];
    expect(uptime?.outages).toEqual([]);
  }, 600_000);

  test(
    'switches the primary of PostgreSQL, and shows both roles',
    { ...skipIf(noPair), timeout: 600_000 },
    async () => {
      await using pair = await PostgresqlPair.open();
      const { lab } = pair;
      const { standby } = await pair.expectRedundancy();
      await startConsole(lab, 'n1');
      await using browser = await startBrowser(lab);
      const page = await openPage(browser, { waitMs: 120_000, browserLog: [] }, devices.touch);
      await page.goto(await consoleLink(lab, 'n1'));
      const user = new Visitor(page, 'touch');
      await user.follow('database');
      await user.use(page.getByText('Move primary'));
      await user.preview(`Move the primary of database to ${standby}`);
      await user.sees(new RegExp(`promote pgsql.* ${standby}`, 'iu'));
      await user.apply();
      expect(await pair.sql(standby, 'SELECT pg_is_in_recovery()')).toBe('f');
      await user.close();
      await pair.expectRedundancy(standby);
      const instances = page.getByRole('region', { name: 'Instances' }).getByRole('listitem');
      expect(await instances.filter({ hasText: standby }).locator('.tag').innerText()).toBe('primary');
    },
  );

  test(
    "adds a systemd unit, fences its node with IPMI, and records the outages that the service's client has seen",
    { ...skipIf(needs('ipmi_sim', 'fence_ipmilan', 'python3').unmet), timeout: 900_000 },
    async () => {
      // The console's unprivileged, sandboxed unit cannot follow the link to an unpacked package.
      await using cluster = await SystemdCluster.open(await buildDebianPackage(), nodes, { usesApt: true });
      const { lab } = cluster;
      await cluster.onAll(`echo '${unit}' >/etc/systemd/system/shop.service; systemctl daemon-reload`);
      await cluster.form();
      await cluster.enableFencing();
      await cluster.onAll('systole console enable --may configure');
      await using browser = await startBrowser(lab);
      const page = await openPage(browser, { waitMs: 150_000, browserLog: [] }, devices.touch);
      const user = new Visitor(page, 'touch');
      const open = async (node: string): Promise<void> => {
        const { url } = JSON.parse(await cluster.sh(node, 'systole console link --json')) as ConsoleLink;
        await page.goto(`https://${lab.address(node)}:5417/${new URL(url).hash}`);
        await user.sees(`Live from ${node}`);
      };
      await open('n1');
      await user.follow('Add a service');
      for (const [field, text] of Object.entries({
        Name: 'shop',
        'systemd units': 'shop',
        'Floating IP addresses': address,
        'Health check': 'http://localhost:8080/',
      }))
        await user.type(field, text);
      await page.getByLabel('Where its data is').selectOption('no-data');
      await user.preview('Preview changes');
      await user.apply();
      await user.close();
      await user.press('Show logs');
      await user.sees(/journalctl -u shop\.service/u);
      await user.sees('GET / HTTP');

      const answers = await startProbe(lab, `http://${address}:8080/`, 200);
      /** Waits until the client is served again, and returns its outage and the last row of the export. */
      const compare = async (since: number) => {
        const seen = await lab.until('the client is served again', () => longestOutage(answers, since), 240_000, 500);
        return {
          seen,
          exported: async () => {
            await user.navigate('Availability');
            const download = page.waitForEvent('download');
            await user.press('Export outages');
            const rows = (await readFile(await (await download).path(), 'utf8')).trimEnd().split('\r\n');
            const [service, from = '', to = '', ...rest] = rows.at(-1)?.split(',') ?? [];
            return { service, from: Date.parse(from), to: Date.parse(to), estimated: rest.at(-1) };
          },
        };
      };
      const host = await page.getByRole('region', { name: 'Instances' }).getByRole('link').innerText();
      const other = host === 'n1' ? 'n2' : 'n1';
      await open(host);
      await user.navigate(host);
      await user.preview(`Fence ${host}`);
      await user.type(/To confirm, type/u, host);
      const fencedAt = Date.now();
      await user.press('Apply');
      await user.sees('The outcome is unknown');
      await user.use(user.dialog.getByRole('button', { name: `Open ${other}` }));
      await user.dialog.getByText('Done').waitFor();
      await user.close();
      const failover = await compare(fencedAt);
      await user.navigate('Services');
      await user.sees('1 of 1 healthy');
      const first = await failover.exported();
      expect(first).toMatchObject({ service: 'shop', estimated: 'no' });
      // Both records have the same clock. The cluster's begins at a heartbeat, and ends when its health check has passed.
      expect(Math.abs(first.from - failover.seen.lastGood)).toBeLessThan(toleranceMs);
      expect(Math.abs(first.to - failover.seen.firstGood)).toBeLessThan(toleranceMs);

      await user.navigate('Services');
      await page.getByText('3 online', { exact: true }).waitFor();
      const cutAt = Date.now();
      await Promise.all(nodes.map((node) => lab.powerOff(node)));
      await Promise.all(nodes.map((node) => lab.boot(node)));
      const blackout = await compare(cutAt);
      await user.sees(/the cluster had no quorum, and n1, n2.* were down/u);
      await user.sees('1 of 1 healthy');
      const second = await blackout.exported();
      expect(second).toMatchObject({ service: 'shop', estimated: 'yes' });
      expect(second.from).toBeGreaterThan(blackout.seen.lastGood - estimateMs - toleranceMs);
      expect(second.from).toBeLessThan(blackout.seen.lastGood + toleranceMs);
      expect(Math.abs(second.to - blackout.seen.firstGood)).toBeLessThan(toleranceMs);
      await user.navigate('Timeline');
      await user.sees('(estimated)');
      expect(await page.locator('.lane').filter({ hasText: 'no outage' }).count()).toBe(0);
    },
  );
});
