/**
 * The console in Debian's Chromium against three real daemons: on a phone by touch, and optionally on a wide screen by keyboard
 * only. Each flow continues where the previous one ended.
 */
import { join } from 'node:path';
import { type Availability, type ConsoleLink, routes, type ServiceMatch } from '@systole/api';
import type { Browser, Page } from 'playwright-core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { durationOf } from '../../packages/console/page/format.ts';
import { openPage } from '../../packages/console/test/chromium.ts';
import { readKeys } from '../../packages/daemon/src/configuration/key-file.ts';
import { openToken, sealToken } from '../../packages/daemon/src/http/sessions/session-token.ts';
import { consoleLink, startBrowser, startConsole } from '../lab/console-lab.ts';
import { withConsoleUser } from '../lab/console-user.ts';
import { devices, Visitor } from '../lab/console-visitor.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root as repository } from '../support/repository.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';

const { unmet } = needs('chromium', 'openssl');

/** A user with a password on every machine, whose role only allows starting and stopping one service. */
const carol = { id: 64018, password: 'grüner Tee' };
const withCarol = [
  `echo 'carol:x:${carol.id}:${carol.id}::/nonexistent:/bin/sh' >>/etc/passwd`,
  `echo 'carol:x:${carol.id}:' >>/etc/group`,
  `echo "carol:$(openssl passwd -6 '${carol.password}'):20000::::::" >/run/shadow`,
  'mount --bind /run/shadow /etc/shadow && ',
].join(' && ');

const configuration = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive www ocf:demo:webserver op monitor interval=1s
primitive db ocf:systole:dummy op monitor interval=5s
location www-on-n1 www 50: n1
location db-on-n1 db 50: n1
rsc_defaults resource-stickiness=100
role restarter read cib write meta:www:target-role
acl_target carol restarter
property fencing-enabled=false enable-acl=true
`;

const nodes = ['n1', 'n2', 'n3'];
/** Each input method takes about 90 s. */
const ways = ['touch', 'keyboard'] as const;
const waitMs = 60_000;

describe.for(ways)('the console, by %s', { ...skipIf(unmet, notHere), timeout: 400_000 }, (by) => {
  let cluster: TestCluster;
  let browser: Browser;
  /** Stays open during all flows. */
  let root: Visitor;
  const browserLog: string[] = [];

  beforeEach(async () => {
    cluster = await openCluster(configuration, {
      prepare: withConsoleUser + withCarol,
      agents: [join(repository, 'test/netns/agents')],
      settings: { api: { socket: '/run/systole/systole.sock', group: 'carol' } },
    });
    const { lab } = cluster;
    [browser] = await Promise.all([
      startBrowser(lab),
      ...['n1', 'n2'].map((node) => startConsole(lab, node, 'configure')),
    ]);
  }, 300_000);
  afterEach(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  }, 60_000);

  const link = (node: string): Promise<string> => consoleLink(cluster.lab, node);

  /** A sign-in link for Carol, whom the daemon identifies by the socket's peer credentials. */
  async function linkForCarol(): Promise<string> {
    const asCarol = ['setpriv', `--reuid=${carol.id}`, `--regid=${carol.id}`, '--clear-groups'];
    const ask = ['curl', '-sS', '--unix-socket', '/run/systole/systole.sock', '-H', 'content-type: application/json'];
    const answer = await cluster.lab
      .machine('n1')
      .run(...asCarol, ...ask, '-d', '{}', `http://n1${routes.createConsoleLink.path}`);
    return (JSON.parse(answer) as ConsoleLink).url;
  }

  async function open(url: string): Promise<Visitor> {
    const page = await openPage(browser, { waitMs, browserLog }, devices[by]);
    await page.goto(url);
    return new Visitor(page, by);
  }

  const isAccessible = async (name: string, visitor = root): Promise<void> =>
    expect.soft(await visitor.barriers(name), name).toEqual([]);
  const configured = (id: string): Promise<string> => cluster.lab.systole('n2', 'configure', 'show', id);
  const healthy = 'Cluster is healthy';

  // A single test: after a failure the other flows would only time out, and a retry needs a new cluster.
  const flows = new Map<string, () => Promise<void>>();
  const flow = (name: string, run: () => Promise<void>): void => void flows.set(name, run);
  test('supports an operator from the first sign-in to the review of an incident', async () => {
    browserLog.length = 0;
    for (const [name, run] of flows) {
      await run().catch(async (cause: unknown) => {
        const shown = await browser.contexts().at(-1)?.pages()[0]?.locator('body').innerText();
        throw new Error(`failed: it ${name}. The page shows:\n${shown}`, { cause });
      });
    }
    // Chromium logs every request that is refused or interrupted.
    expect(browserLog.filter((text) => !text.startsWith('Failed to load resource'))).toEqual([]);
  });

  flow('signs in with a single-use link', async () => {
    const url = await link('n1');
    root = await open(url);
    await root.sees(healthy);
    const late = await open(url);
    await late.sees(/link was used just now from 10\.77\.0\.250/);
    await isAccessible('sign-in', late);
    await late.page.goto((await link('n1')).replace('#', '?wall#'));
    await late.sees(healthy);
    await isAccessible('wall', late);
    await late.page.context().close();
  });

  flow('shows why a service failed, as the shell does, and cleans up the failure', async () => {
    const { lab } = cluster;
    const mistake = '/run/resource-agents/webserver.broken';
    await lab.machine('n1').run('touch', mistake);
    await root.sees(/www is running on n[23] after a failure/);
    await root.sees('unknown directive "lisen"');
    expect(await root.page.getByRole('article').filter({ hasText: 'www' }).count()).toBe(1);
    expect(await lab.systole('n3', 'status')).toContain('  webserver: [emerg] unknown directive "lisen"');
    await isAccessible('overview');
    await lab.machine('n1').run('rm', mistake);
    await root.preview('Clean up www');
    await root.apply();
    await root.close();
    await root.sees(healthy);
    expect(lab.log.map(({ msg }) => msg)).toContain('root: clean up www');
    await lab.systole('n1', '--wait', 'resource', 'move', 'www', 'n1');
    await lab.systole('n1', '--wait', 'resource', 'clear', 'www');
  });

  flow('simulates the failure of a node, puts it in standby, and brings it back', async () => {
    await root.goTo('n1');
    await root.preview('Simulate failure of n1');
    await root.sees(/db .*n[23]/);
    await root.close();
    await isAccessible('node');
    await root.preview('Put n1 in standby');
    await root.use(root.dialog.getByRole('listitem').filter({ hasText: 'move db from n1' }).getByText('Why?'));
    await root.sees(/^db .*n[23]/);
    await isAccessible('plan');
    await root.apply();
    await root.close();
    expect(await cluster.runsOn('db')).not.toBe('n1');
    await root.preview('End standby of n1');
    await root.apply();
    await root.close();
    await root.page.getByRole('button', { name: 'Put n1 in standby' }).waitFor();
  });

  flow('explains why a service is not running, and removes the ban', async () => {
    await root.navigate('Services');
    for (const node of nodes) await cluster.lab.systole('n1', '--force', 'resource', 'ban', 'www', node);
    await root.sees('www is not running');
    await root.follow('Details of www');
    await root.sees(/cli-ban-www-on-n1/);
    await isAccessible('resource');
    await root.use(root.page.getByRole('button', { name: /\bban\b/ }).filter({ hasText: 'ban' }));
    await root.apply();
    await root.close();
    expect(await cluster.runsOn('www')).toBe('n1');
  });

  flow('validates a parameter, changes it, and undoes the change', async () => {
    await root.navigate('Configuration');
    await root.sees('primitive db');
    await isAccessible('configuration');
    await root.follow('Edit db');
    await root.type('delay', 'soon');
    await root.sees(/delay: "soon" is not a number/);
    await isAccessible('form');
    await root.type('delay', '0');
    await root.type('monitor interval', '7s');
    await root.preview('Preview changes');
    await root.sees(/\+.*delay=0/);
    await root.apply();
    expect(await configured('db')).toMatch(/delay=0.*interval=7s/s);
    await root.preview('Undo');
    await root.apply();
    await root.close();
    expect(await configured('db')).not.toContain('delay');
  });

  flow('adds a resource with the form, edits it as text, and deletes it after its name is typed', async () => {
    await root.navigate('Configuration');
    await root.follow('Add');
    await root.type('Resource name', 'cache');
    await root.type('Agent', 'ocf:systole:dummy');
    await root.type('state', '/run/two words');
    await root.preview('Preview changes');
    await root.apply();
    await root.close();
    await cluster.lab.machine(await cluster.runsOn('cache')).run('test', '-e', '/run/two words');
    await root.navigate('Configuration');
    await root.follow('Edit cache');
    await root.follow('Edit as text');
    await root.type(/^Statements/, `${(await configured('cache')).trim()} meta priority=3\nlocation near cache 5: n2`);
    await isAccessible('text');
    await root.preview('Preview changes');
    await root.apply();
    await root.close();
    expect(await configured('cache')).toContain('priority=3');
    await root.preview('Delete cache');
    await root.type(/To confirm, type/, 'cache');
    await root.apply();
    await root.close();
    await root.sees('cache is not in the configuration');
  });

  flow('applies nothing if another user has changed the cluster since the preview', async () => {
    const other = await open(await link('n2'));
    await other.goTo('www');
    await other.preview('Stop www');
    await root.goTo('n1');
    await root.preview('Put n1 in standby');
    await other.apply();
    await root.press('Apply');
    await root.dialog.getByRole('alert').waitFor();
    expect(await root.dialog.innerText()).not.toContain('Move www');
    await root.close('Cancel');
    expect(JSON.stringify(await cluster.status())).not.toContain('"standby":true');
    await other.preview('Undo');
    await other.apply();
    await other.page.context().close();
  });

  flow('enforces a role, asks for the password after an hour, and signs a user out everywhere', async () => {
    const [first, second] = [await open(await linkForCarol()), await open('https://10.77.0.2:5417/')];
    const signIn = async (visitor: Visitor): Promise<void> => {
      await visitor.type('User name', 'carol');
      await visitor.type('Password', carol.password);
      await visitor.press('Sign in');
    };
    await first.goTo('db');
    await first.preview('Stop db');
    await first.sees(/Cannot apply: carol .*target-role/);
    expect(await first.dialog.getByRole('button', { name: 'Apply' }).isDisabled()).toBe(true);
    await first.close('Cancel');

    await age(first.page, join(cluster.lab.folder, 'n1', 'key'));
    await first.goTo('www');
    await first.preview('Restart www');
    await first.press('Apply');
    await first.sees(/sign in again/i);
    await signIn(first);
    await first.sees(/Done in/);
    expect(await configured('www')).not.toContain('target-role');

    await signIn(second);
    await second.openMenu();
    await second.use(second.page.getByRole('banner').getByText('carol'));
    await isAccessible('user', second);
    await second.press('Sign out everywhere');
    await first.sees('You were signed out');
    for (const { page } of [first, second]) await page.context().close();
  });

  flow('reports a loss of quorum, recovers by itself, and applies sign-outs that happened meanwhile', async () => {
    const { lab } = cluster;
    const ended = await open(await linkForCarol());
    await ended.sees('Live from n1');
    await root.goTo('db');
    await root.preview('Stop db');
    for (const other of ['n2', 'n3']) {
      await lab.network.block('n1', other);
      await lab.network.block(other, 'n1');
    }
    const button = root.dialog.getByRole('button', { name: 'Apply' });
    await root.sees(/Cannot apply: .*quorum/);
    expect(await button.isDisabled()).toBe(true);
    await ended.sees('n1 cannot reach any other node');
    await isAccessible('cut-off', ended);
    expect(await lab.systole('n3', 'console', 'end', 'carol')).toMatch(/not yet.* n1\b/);
    await lab.network.unblock();
    await root.dialog.getByText('Cannot apply').waitFor({ state: 'detached' });
    expect(await button.isEnabled()).toBe(true);
    await root.close('Cancel');
    await ended.sees('You were signed out');
    await ended.page.context().close();
    await lab.settled(nodes);
    const [db] = JSON.parse(await lab.systole('n1', 'availability', 'db', '--json')) as [Availability];
    expect(db.outages.filter(({ cause }) => cause.includes('lost'))).toEqual([]);
  });

  flow('continues on another node when its own dies, and powers that node on without a new sign-in', async () => {
    const { lab } = cluster;
    await lab.systole('n2', 'configure', 'property', 'fencing-enabled=true', 'fencing-action=off');
    await lab.systole('n2', '--wait', 'configure', 'location', 'back', 'www', '500:', 'n1');
    expect(await cluster.runsOn('www')).toBe('n1');
    await lab.powerOff('n1');
    await root.sees('Lost connection to n1');
    expect(await root.page.getByRole('button', { name: /^Open / }).count()).toBe(1);
    await isAccessible('stale');
    await root.press('Open n2');
    await root.sees('Live from n2');
    expect(root.page.url()).toBe('https://10.77.0.2:5417/resource/db');
    await cluster.runsOn('www', 'n2', 'n1');
    await root.goTo('n1');
    await lab.power.close();
    await root.preview('Power on n1');
    await root.press('Apply');
    await root.sees('Could not power on n1');
    expect(await root.dialog.innerText()).not.toMatch(/Done|joins the cluster/);
    await isAccessible('power-on');
    await root.close();
    await lab.power.open();
    await root.preview('Power on n1');
    await root.apply();
    await root.close();
    await lab.settled(nodes);
  });

  flow('shows the phases of the failover, with the same numbers as the shell', async () => {
    // The service returns to its preferred node, and that outage must have ended too.
    await expect.poll(() => cluster.runsOn('www', 'n2'), { timeout: 60_000 }).toBe('n1');
    await cluster.lab.settled(nodes);
    const [www] = JSON.parse(await cluster.lab.systole('n2', 'availability', 'www', '--json')) as [Availability];
    const { from = 0, to = 0 } = www.outages.findLast(({ cause }) => /n1 .*lost/.test(cause)) ?? {};
    await root.navigate('Timeline');
    await root.type('Resource or node', 'www');
    const failover = root.page
      .locator('.incident')
      .filter({ hasText: /n1 .*lost/ })
      .first();
    await root.use(failover.getByRole('button').first());
    await failover.getByRole('row', { name: /^Fencing .* by the device power/ }).waitFor();
    expect(await failover.innerText()).toContain(durationOf(to - from));
    await isAccessible('timeline');
    await root.navigate('Availability');
    await root.type('Target (%)', '99.9');
    await root.use(root.page.getByRole('button', { name: `${www.outages.length} outages, ${durationOf(www.downMs)}` }));
    await root.sees('missed 99.9%');
    await isAccessible('availability');
  });
});

test(
  'a service is added through the API, and added, changed and published in the browser',
  { ...skipIf(unmet, notHere), timeout: 400_000 },
  async () => {
    await using cluster = await openCluster('property fencing-enabled=false', {
      nodes: ['n1'],
      prepare: withConsoleUser,
    });
    const { lab } = cluster;
    const ask = async (path: string, ...more: readonly string[]): Promise<unknown> => {
      const headers = ['-H', 'content-type: application/json', '-H', 'x-systole-user: alice'];
      const curl = ['curl', '-sS', '--unix-socket', '/run/systole/systole.sock', ...headers, ...more];
      return JSON.parse(await lab.machine('n1').run(...curl, `http://n1${path}`));
    };
    const request = JSON.stringify({ name: 'worker', definition: { commands: 'sleep 900', stateless: true } });
    const { runId } = (await ask(routes.matchService.path, '-d', request)) as ServiceMatch;
    await expect
      .poll(() => ask(routes.listProcedures.path), { timeout: waitMs, interval: 1000 })
      .toMatchObject({ outcomes: [{ runId, user: 'alice', result: 'succeeded' }] });
    expect(await ask(routes.matchService.path, '-d', request)).toEqual({
      action: 'unchanged',
      differences: [],
      remarks: [],
    });

    await startConsole(lab, 'n1', 'configure');
    await using browser = await startBrowser(lab);
    const page = await openPage(browser, { waitMs, browserLog: [] }, devices.touch);
    await page.goto(await consoleLink(lab, 'n1'));
    const root = new Visitor(page, 'touch');
    await root.follow('Add a service');
    await root.type('Name', 'shop');
    await root.type('Commands', 'sleep 901');
    await root.type('Environment variables', 'KEY=Zebra');
    await root.press('Preview changes');
    await root.sees(/specify where it keeps its data/);
    await root.close();
    await page.getByLabel('Where its data is').selectOption('no-data');
    expect.soft(await root.barriers('service-form')).toEqual([]);
    await root.preview('Preview changes');
    await root.sees("systole service add shop --command 'sleep 901' --no-data --env 'KEY=******'");
    expect.soft(await root.barriers('service-preview')).toEqual([]);
    await root.apply();
    await root.close();

    await root.follow('Change options');
    expect(await page.getByLabel('Environment variables', { exact: true }).inputValue()).toBe('KEY=******');
    await root.type('Health check', 'true');
    await lab.systole('n1', 'service', 'set', 'shop', '--start-timeout', '2min');
    await root.sees('Someone else has changed this');
    await root.preview('Preview changes');
    await root.sees('systole service set shop --check true');
    await root.apply();
    await root.close();
    expect(await lab.systole('n1', 'service', 'show', 'shop')).toMatch(/start-timeout.*2min/u);
    expect(await lab.systole('n1', 'configure', 'save', '-')).toMatch(/KEY=Zebra.*health-check=true/su);

    const file = await lab.file('shop.conf', 'one\n');
    await root.follow('Change options');
    await root.type('Files to publish', file);
    await root.preview('Preview changes');
    await root.apply();
    await root.close();
    const filesVersion = async (): Promise<string | undefined> =>
      /files version: +(\w+), installed on n1/u.exec(await lab.systole('n1', 'service', 'show', 'shop'))?.[1];
    const first = await filesVersion();
    await lab.file('shop.conf', 'two\n');
    await root.preview('Publish files of shop from n1');
    await root.sees(file);
    expect.soft(await root.barriers('publish')).toEqual([]);
    await root.apply();
    await root.close();
    await root.sees('service publish shop');
    expect(await filesVersion()).not.toBe(first);

    await lab.systole(
      'n1',
      'service',
      'add',
      'report',
      '--command',
      'echo broken; exit 3',
      '--schedule',
      'yearly',
      '--no-data',
    );
    await root.goTo('report');
    await root.preview('Run now: report');
    await root.press('Apply');
    await root.sees('Not successful');
    await root.close();
    const runs = page.getByRole('region', { name: 'Runs' });
    await runs.getByText(/exit code 3/).scrollIntoViewIfNeeded();
    expect.soft(await root.barriers('job')).toEqual([]);

    await root.goTo('shop');
    await root.follow('Change options');
    await lab.systole('n1', 'console', 'enable', '--may', 'operate');
    await root.type('Health check', 'false');
    await root.press('Preview changes');
    await root.sees(/Configuration changes are disabled/);
  },
);

/** Makes the session look idle for two hours, by signing a modified token with the lab cluster's key. */
async function age(page: Page, keyFile: string): Promise<void> {
  const keys = await readKeys(keyFile);
  const cookie = (await page.context().cookies()).find(({ name }) => name === '__Host-systole');
  const pass = openToken(cookie?.value ?? '', keys, Date.now());
  if (cookie === undefined || !pass.ok) throw new Error('the page has no session token');
  const value = sealToken({ ...pass.value, doneAt: pass.value.doneAt - 2 * 3_600_000 }, keys);
  await page.context().addCookies([{ ...cookie, value }]);
}
