/**
 * What people do in the console, in Debian's Chromium and against three real daemons. All of it on a phone by touch, and again on a
 * wide screen by keyboard alone; each flow goes on where the one before has ended.
 */
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { type Availability, type ConsoleAccess, type ConsoleLink, routes } from '@systole/api';
import type { Browser, Page } from 'playwright-core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { lengthOf } from '../../packages/console/page/times.ts';
import { openPage, startChromium } from '../../packages/console/test/chromium.ts';
import { readKeys } from '../../packages/daemon/src/configuration/key-file.ts';
import { openPass, sealPass } from '../../packages/daemon/src/http/passes/pass.ts';
import type { Lab } from '../lab/cluster.ts';
import { withConsoleUser } from '../lab/console-user.ts';
import { devices, Visitor } from '../lab/console-visitor.ts';
import { needs } from '../support/needs.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';

const { areMissing, note } = needs('chromium', 'openssl');
const reason = notHere === undefined ? note : ` (${notHere})`;

/** Who may only start and stop one service; a user of each machine, with a password. */
const carol = { id: 64018, password: 'grüner Tee' };
const withCarol = [
  `echo 'carol:x:${carol.id}:${carol.id}::/nonexistent:/bin/sh' >>/etc/passwd`,
  `echo 'carol:x:${carol.id}:' >>/etc/group`,
  `echo "carol:$(openssl passwd -6 '${carol.password}'):20000::::::" >/run/shadow`,
  'mount --bind /run/shadow /etc/shadow && ',
].join(' && ');

const configuration = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive www ocf:systole:dummy op monitor interval=1s
primitive db ocf:systole:dummy op monitor interval=5s
location www-on-n1 www 50: n1
location db-on-n1 db 50: n1
rsc_defaults resource-stickiness=100 migration-threshold=1
role restarter read cib write meta:www:target-role
acl_target carol restarter
property fencing-enabled=false enable-acl=true
`;

const nodes = ['n1', 'n2', 'n3'];
/** Each takes a minute and a half. */
const ways = process.env['LAB_CONSOLE'] === undefined ? (['touch'] as const) : (['touch', 'keyboard'] as const);
const waitMs = 60_000;

/** By the words that the shell says. */
async function startConsole(lab: Lab, node: string): Promise<void> {
  const { start = '' } = JSON.parse(
    await lab.systole(node, 'console', 'enable', '--may', 'configure', '--json'),
  ) as ConsoleAccess;
  const path = `${process.env['LAB_PROGRAMS'] ?? ''}:${process.env['PATH'] ?? ''}`;
  lab.machine(node).start(['sh', '-c', `exec ${start}`], () => undefined, { ...process.env, PATH: path });
}

describe.skipIf(areMissing || notHere !== undefined).for(ways)(
  `the console, by %s${reason}`,
  { timeout: 400_000 },
  (by) => {
    let cluster: TestCluster;
    let browser: Browser;
    /** Stays open through all that happens. */
    let root: Visitor;
    const complaints: string[] = [];

    beforeEach(async () => {
      cluster = await openCluster(configuration, {
        prepare: withConsoleUser + withCarol,
        settings: { api: { socket: '/run/systole/systole.sock', group: 'carol' } },
      });
      const { lab } = cluster;
      // On the client's machine: it shares the files of this one, and has another network.
      const inside = await lab.file(
        'chromium',
        `#!/bin/sh\nexec nsenter -t ${lab.client.pid} -n /usr/bin/chromium "$@"\n`,
      );
      chmodSync(inside, 0o755);
      [browser] = await Promise.all([startChromium(inside), ...['n1', 'n2'].map((node) => startConsole(lab, node))]);
    }, 300_000);
    afterEach(async () => {
      await browser?.close();
      await cluster?.[Symbol.asyncDispose]();
    }, 60_000);

    const link = async (node: string): Promise<string> =>
      (JSON.parse(await cluster.lab.systole(node, 'console', 'link', '--json')) as ConsoleLink).url;

    /** The same for Carol, whom the daemon knows by the socket. */
    async function linkForCarol(): Promise<string> {
      const asCarol = ['setpriv', `--reuid=${carol.id}`, `--regid=${carol.id}`, '--clear-groups'];
      const ask = ['curl', '-sS', '--unix-socket', '/run/systole/systole.sock', '-H', 'content-type: application/json'];
      const answer = await cluster.lab
        .machine('n1')
        .run(...asCarol, ...ask, '-d', '{}', `http://n1${routes.consoleLink}`);
      return (JSON.parse(answer) as ConsoleLink).url;
    }

    async function open(url: string): Promise<Visitor> {
      const page = await openPage(browser, { waitMs, complaints }, devices[by]);
      await page.goto(url);
      return new Visitor(page, by);
    }

    const isAccessible = async (name: string, visitor = root): Promise<void> =>
      expect.soft(await visitor.barriers(name), name).toEqual([]);
    const configured = (id: string): Promise<string> => cluster.lab.systole('n2', 'configure', 'show', id);
    const calm = 'Everything is as it should be.';

    // One test: after a failure the rest would only wait, and a second attempt needs a new cluster.
    const flows = new Map<string, () => Promise<void>>();
    const flow = (name: string, run: () => Promise<void>): void => void flows.set(name, run);
    test('takes people from the first link to the morning after', async () => {
      complaints.length = 0;
      for (const [name, run] of flows) {
        await run().catch(async (cause: unknown) => {
          const shown = await browser.contexts().at(-1)?.pages()[0]?.locator('body').innerText();
          throw new Error(`not so: it ${name}. The page says:\n${shown}`, { cause });
        });
      }
      // Browsers log each request that was refused or cut off.
      expect(complaints.filter((text) => !text.startsWith('Failed to load resource'))).toEqual([]);
    });

    flow('is opened by a link that is good once', async () => {
      const url = await link('n1');
      root = await open(url);
      await root.sees(calm);
      const late = await open(url);
      await late.sees(/the link was used just now from 10\.77\.0\.250/);
      await isAccessible('sign-in', late);
      await late.page.goto((await link('n1')).replace('#', '?wall#'));
      await late.sees('Everything is as it should be');
      await isAccessible('wall', late);
      await late.page.context().close();
    });

    flow('mends a service that has failed', async () => {
      const { lab } = cluster;
      await lab.machine('n1').run('rm', '/run/resource-agents/dummy-www.state');
      await root.sees('monitor of www failed on n1');
      await root.sees(/^not running/);
      await cluster.runsOn('www', 'n1', 'n1');
      await isAccessible('now');
      await root.plan('Clean up www on n1');
      await root.doIt();
      await root.close();
      await root.sees(calm);
      expect(lab.log.map(({ msg }) => msg)).toContain('root: clean up www on n1');
    });

    flow('says what the death of a node would cost, empties it, and brings it back', async () => {
      await root.goTo('n1');
      await root.plan('What if n1 dies?');
      await root.sees(/db .*n[23]/);
      await root.close();
      await isAccessible('node');
      await root.plan('Put n1 in standby…');
      await root.use(root.dialog.getByRole('listitem').filter({ hasText: 'move db from n1' }).getByText('Why?'));
      await root.sees(/^db .*n[23]/);
      await isAccessible('plan');
      await root.doIt();
      await root.close();
      expect(await cluster.runsOn('db')).not.toBe('n1');
      await root.plan('Bring n1 back');
      await root.doIt();
      await root.close();
      await root.sees('Put n1 in standby…');
    });

    flow('says why a service runs nowhere, and takes the ban back', async () => {
      await root.follow('Now');
      for (const node of nodes) await cluster.lab.systole('n1', 'resource', 'ban', 'www', node);
      await root.sees('www is not running');
      await root.follow('Why? www');
      await root.sees(/www will not run: .*cli-ban-www-on-n1/);
      await isAccessible('resource');
      await root.plan('Take the ban back');
      await root.doIt();
      await root.close();
      expect(await cluster.runsOn('www')).toBe('n1');
    });

    flow('says what a parameter should be, changes it, and takes that back', async () => {
      await root.follow('Configuration');
      await root.sees('primitive db');
      await isAccessible('configuration');
      await root.follow('Change db');
      await root.type('delay', 'soon');
      await root.sees('delay is "soon", but ocf:systole:dummy expects a number');
      await isAccessible('form');
      await root.type('delay', '0');
      await root.type('monitor interval', '7s');
      await root.plan('Show the plan…');
      await root.sees(/\+.*delay=0/);
      await root.doIt();
      expect(await configured('db')).toMatch(/delay=0.*interval=7s/s);
      await root.plan('Take it back');
      await root.doIt();
      await root.close();
      expect(await configured('db')).not.toContain('delay');
    });

    flow('adds a resource by a form, changes it as text, and deletes it when its name is typed', async () => {
      await root.follow('Configuration');
      await root.follow('Add…');
      await root.type('Name of the resource', 'cache');
      await root.type('Agent', 'ocf:systole:dummy');
      await root.type('state', '/run/two words');
      await root.plan('Show the plan…');
      await root.doIt();
      await root.close();
      await cluster.lab.machine(await cluster.runsOn('cache')).run('test', '-e', '/run/two words');
      await root.follow('Configuration');
      await root.follow('Change cache');
      await root.follow('As text');
      await root.type(
        /^Statements/,
        `${(await configured('cache')).trim()} meta priority=3\nlocation near cache 5: n2`,
      );
      await isAccessible('text');
      await root.plan('Show the plan…');
      await root.doIt();
      await root.close();
      expect(await configured('cache')).toContain('priority=3');
      await root.plan('Delete cache…');
      await root.type(/type the name/, 'cache');
      await root.doIt();
      await root.close();
      await root.sees('cache is not in the configuration');
    });

    flow('does nothing where somebody else was faster', async () => {
      const other = await open(await link('n2'));
      await other.goTo('www');
      await other.plan('Stop www…');
      await root.goTo('n1');
      await root.plan('Put n1 in standby…');
      await other.doIt();
      await root.press('Do it');
      await root.sees('it would do something else now than what was shown');
      expect(await root.dialog.innerText()).not.toContain('move www');
      await root.close('Drop it');
      expect(JSON.stringify(await cluster.status())).not.toContain('"standby":true');
      await other.plan('Take it back');
      await other.doIt();
      await other.page.context().close();
    });

    flow(
      'lets a user do what her role allows, asks her password an hour later, and signs her out everywhere',
      async () => {
        const [first, second] = [await open(await linkForCarol()), await open('https://10.77.0.2:5417/')];
        const signIn = async (visitor: Visitor): Promise<void> => {
          await visitor.type('Name', 'carol');
          await visitor.type('Password', carol.password);
          await visitor.press('Sign in');
        };
        await first.goTo('db');
        await first.plan('Stop db…');
        await first.sees(/It cannot be done: carol may not add target-role/);
        expect(await first.dialog.getByRole('button', { name: 'Do it' }).isDisabled()).toBe(true);
        await first.close('Drop it');

        await age(first.page, join(cluster.lab.folder, 'n1', 'key'));
        await first.goTo('www');
        await first.plan('Restart www…');
        await first.press('Do it');
        await first.sees(/you signed in too long ago/);
        await signIn(first);
        await first.sees(/Done in/);
        expect(await configured('www')).not.toContain('target-role');

        await signIn(second);
        await second.use(second.page.getByRole('banner').getByText('carol'));
        await isAccessible('user', second);
        await second.press('Sign out everywhere');
        await first.sees('You were signed out');
        for (const { page } of [first, second]) await page.context().close();
      },
    );

    flow(
      'says who is missing without quorum, and goes on by itself; passes ended meanwhile end here, too',
      async () => {
        const { lab } = cluster;
        const ended = await open(await linkForCarol());
        await ended.sees('n1 answers');
        await root.goTo('db');
        await root.plan('Stop db…');
        for (const other of ['n2', 'n3']) {
          await lab.network.block('n1', other);
          await lab.network.block(other, 'n1');
        }
        const button = root.dialog.getByRole('button', { name: 'Do it' });
        await root.sees('It cannot be done: without quorum');
        expect(await button.isDisabled()).toBe(true);
        await ended.sees('n1 hears no other node');
        await ended.sees('n2, n3 are missing');
        await isAccessible('cut-off', ended);
        expect(await lab.systole('n3', 'console', 'end', 'carol')).toContain('not yet applied on n1:');
        await lab.network.unblock();
        await root.dialog.getByText('It cannot be done').waitFor({ state: 'detached' });
        expect(await button.isEnabled()).toBe(true);
        await root.close('Drop it');
        await ended.sees('You were signed out');
        await ended.page.context().close();
        await lab.settled(nodes);
        const [db] = JSON.parse(await lab.systole('n1', 'availability', 'db', '--json')) as [Availability];
        expect(db.outages.filter(({ cause }) => cause.includes('is lost'))).toEqual([]);
      },
    );

    flow('leads on to the nodes that have a console when its own dies, without signing in there', async () => {
      const { lab } = cluster;
      await lab.systole('n2', 'configure', 'property', 'fencing-enabled=true', 'fencing-action=off');
      await lab.systole('n2', '--wait', 'configure', 'location', 'back', 'www', '500:', 'n1');
      expect(await cluster.runsOn('www')).toBe('n1');
      await lab.powerOff('n1');
      await root.sees(/n1 has been silent since/);
      expect(await root.page.getByRole('link', { name: 'Go on at' }).allInnerTexts()).toEqual(['Go on at n2']);
      await root.follow('Go on at n2');
      await root.sees('n2 answers');
      expect(root.page.url()).toBe('https://10.77.0.2:5417/resource/db');
    });

    flow('tells the morning after what the time went into, with the numbers of the shell', async () => {
      await cluster.runsOn('www', 'n2');
      const [www] = JSON.parse(await cluster.lab.systole('n2', 'availability', 'www', '--json')) as [Availability];
      const { from = 0, to = 0 } = www.outages.findLast(({ cause }) => cause.includes('n1 is lost')) ?? {};
      await root.follow('Timeline');
      await root.type('About', 'www');
      const failover = root.page.locator('.failover').filter({ hasText: 'n1 is lost' }).first();
      await root.use(failover.locator('summary').first());
      await failover.getByRole('row', { name: /^Fence .* by power/ }).waitFor();
      expect(await failover.innerText()).toContain(lengthOf(to - from));
      await isAccessible('timeline');
      await root.follow('Availability');
      await root.type('Target in %', '99.9');
      await root.press(`${www.outages.length} outages, ${lengthOf(www.downMs)}`);
      await root.sees('missed 99.9 %');
      await isAccessible('availability');
    });
  },
);

/** As if the user of the page had done nothing for two hours: its pass is sealed anew, with the key of the cluster. */
async function age(page: Page, keyFile: string): Promise<void> {
  const keys = await readKeys(keyFile);
  const cookie = (await page.context().cookies()).find(({ name }) => name === '__Host-systole');
  const pass = openPass(cookie?.value ?? '', keys, Date.now());
  if (cookie === undefined || !pass.ok) throw new Error('the page has no pass');
  const value = sealPass({ ...pass.value, doneAt: pass.value.doneAt - 2 * 3_600_000 }, keys);
  await page.context().addCookies([{ ...cookie, value }]);
}
