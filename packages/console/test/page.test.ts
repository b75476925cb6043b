/** The pages that show the current state, and the actions on them, in Chromium against a mock daemon. */
import type { ServiceRow } from '@systole/api';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { PageFixture } from './browser.ts';
import { accessibilityProblems, tabTo } from './chromium.ts';
import { loadExample, nginxFailure, nginxFailureRows } from './example-cluster.ts';
import { finding, plan, resource, status } from './fake-daemon.ts';

const { unmet } = needs('chromium', 'openssl');

/** A browser is slow on a busy machine. */
const timeout = 120_000;
const wide = { viewport: { width: 1280, height: 800 } };
const healthy = 'Cluster is healthy';

/** The number of elements that are drawn in the colour of a healthy state. */
const greenElements = (page: Page): Promise<number> =>
  page.evaluate(`[...document.querySelectorAll('body *')].filter((element) => {
    const { color, backgroundColor } = getComputedStyle(element);
    return [color, backgroundColor].some((value) => {
      const [red, green, blue] = value.match(/[\\d.]+/g).map(Number);
      return green > red + 8 && green > blue + 8;
    });
  }).length`);

describe('the console', { ...skipIf(unmet), timeout }, () => {
  let fixture: PageFixture;
  beforeAll(async () => {
    fixture = await PageFixture.open();
  }, timeout);
  afterAll(() => fixture.close());
  beforeEach(() => loadExample(fixture.daemon, { now: Date.now() }));
  afterEach(async () => {
    await fixture.closePages();
    fixture.daemon.heartbeatMs = 600_000;
    fixture.daemon.isReadOnly = false;
    fixture.daemon.isRestricted = false;
    // Chromium logs every request that is refused.
    expect(fixture.browserLog.splice(0).filter((text) => !text.startsWith('Failed to load resource'))).toEqual([]);
  });

  test('signs in with a single-use link, and removes it from the URL', async () => {
    const page = await fixture.signedIn();
    expect(page.url()).toBe(`${fixture.url}/`);
    await expect.poll(() => page.title()).toBe('Services · shop · Systole');

    const other = await fixture.page();
    await other.goto(`${fixture.url}/#in=right`);
    await other.getByText('link was used 3 minutes ago from 10.0.0.9').waitFor();
    // Only the fragment changes, so the browser does not load the page again.
    fixture.daemon.codes.add('fresh');
    await other.goto(`${fixture.url}/#in=fresh`);
    await other.getByText(healthy).waitFor();
  });

  test('shows a failure as one card: first whether the service is up, then the output and the remedy', async () => {
    const page = await fixture.signedIn();
    await page.getByText(healthy).waitFor();
    const { troubles, incidents } = status({
      resources: [resource('nginx', ['n2'])],
      failures: nginxFailureRows(Date.now()),
      troubles: nginxFailure(Date.now()),
    });
    fixture.daemon.send('rows', { head: { troubles, incidents } });
    const card = page.getByRole('article');
    await card.getByText(/^nginx: \[emerg\] unknown directive "lisen"/u).waitFor();
    expect(await card.getByRole('heading').textContent()).toContain('nginx is running on n2');
    expect(await card.getByRole('button', { name: 'Clean up' }).count()).toBe(1);
    expect(await card.locator('code').textContent()).toBe('systole resource cleanup nginx');
    await page.getByRole('alert').getByText('start of nginx failed on n1').waitFor({ state: 'attached' });
    expect(await page.title()).toBe('Services · shop · Systole');
  });

  test('previews an action, applies exactly what was shown, and reports the outcome', async () => {
    loadExample(fixture.daemon, { now: Date.now(), isBroken: true });
    const page = await fixture.signedIn();
    await page.getByRole('button', { name: 'Clean up nginx' }).click();
    const dialog = page.getByRole('dialog', { name: 'Clean up nginx' });
    await dialog.getByText('Expected downtime: about 1.1 s').waitFor();
    expect(await page.locator(':focus').textContent()).toBe('Clean up nginx');
    await page.keyboard.press('Escape');
    await dialog.getByText('Press Escape again').waitFor();

    // Another user changed the cluster first: nothing is applied, and the new plan is shown.
    const newPlan = plan({ shown: 'second', steps: [{ text: 'stop db on n2', disturbs: true, isAnyway: false }] });
    const conflict = { code: 'conflict', message: 'the plan has changed', details: { plan: newPlan } };
    fixture.daemon.refusals.push([409, conflict], [503, { code: 'unavailable', message: 'no response' }]);
    await dialog.getByRole('button', { name: 'Apply' }).click();
    await dialog.getByText('The plan has changed').waitFor();
    await dialog.getByText('Stop db on n2').waitFor();
    await dialog.getByRole('button', { name: 'Apply' }).click();
    await dialog.getByText('Waiting for the cluster').waitFor();
    expect(fixture.daemon.actions.map(({ shown, again }) => [shown, again])).toEqual([
      ['first', undefined],
      ['second', undefined],
      ['second', true],
    ]);
    fixture.daemon.send('rows', { head: { cibVersion: '0.42.0', troubles: [], incidents: [] } });
    await dialog.getByText(/Done in [\d.]+ s/).waitFor();
    await dialog.getByRole('button', { name: 'Undo' }).click();
    await page.getByRole('dialog', { name: 'Undo' }).getByRole('button', { name: 'Cancel' }).click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });

  test('marks a destructive action, requires the name for it, and asks for a recent sign-in', async () => {
    fixture.daemon.plan = plan({ asks: 'name', name: 'n1', command: 'systole node fence n1 reboot' });
    fixture.daemon.refusals.push([401, { code: 'signIn', message: 'sign in again to make changes' }]);
    const page = await fixture.signedIn({ bypassCSP: true }, '/node/n1');
    expect(await page.locator('button.danger').allInnerTexts()).toEqual(['Fence']);
    await page.getByRole('button', { name: 'Fence n1' }).click();
    const dialog = page.getByRole('dialog');
    const apply = dialog.getByRole('button', { name: 'Apply' });
    expect(await apply.isDisabled()).toBe(true);
    await dialog.getByRole('textbox').fill('n1');
    expect(await accessibilityProblems(page)).toEqual([]);
    await apply.click();
    await dialog.getByText('Sign in again').waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    fixture.daemon.codes.add('fresh');
    await dialog.getByRole('textbox', { name: 'Sign-in link' }).fill(`${fixture.url}/#in=fresh`);
    await dialog.getByRole('button', { name: 'Sign in' }).click();
    await dialog.getByText('Waiting for the cluster').waitFor();
  });

  test('explains a group member by the scores of its group, and moves the whole group, by keyboard', async () => {
    const page = await fixture.signedIn(wide);
    for (const control of ['web', 'nginx', 'Why here?']) {
      await tabTo(page, control);
      await page.keyboard.press('Enter');
    }
    const scores = page.getByRole('list', { name: 'Score of each node' });
    expect(await scores.getByRole('listitem').last().textContent()).toContain('Not allowed');
    expect(fixture.daemon.requests).toContain('/v1/console/why?about=web');
    await page.getByRole('heading', { name: 'nginx', exact: true }).focus();
    for (const control of ['Move group web', 'to n3']) {
      await tabTo(page, control);
      await page.keyboard.press('Enter');
    }
    await expect.poll(() => fixture.daemon.previews.at(-1)).toEqual({ lines: ['resource move web n3'] });
  });

  test('counts services, and shows one with its instances and addresses instead of scores', async () => {
    const page = await fixture.signedIn();
    await page.getByText('6 of 6 healthy').waitFor();
    await page.getByRole('region', { name: 'Services' }).getByRole('link', { name: 'api' }).click();
    const card = (name: string): Promise<string> => page.getByRole('region', { name }).innerText();
    expect(await card('Addresses')).toMatch(/10\.0\.0\.102\s+on n2/);
    expect(await card('Failover')).toContain('neither quorum nor fencing');
    expect(await page.getByText('Not allowed').count()).toBe(0);

    const place = fixture.daemon.status.services.findIndex(({ name }) => name === 'api');
    const api = fixture.daemon.status.services[place] as ServiceRow;
    const instances = api.instances.with(2, { node: 'n3', state: 'failed', detail: 'start failed: port in use' });
    fixture.daemon.send('rows', { services: [[place, { ...api, state: 'degraded', instances }]] });
    await page.getByText('Degraded').waitFor();
    expect(await card('Instances')).toMatch(/n2\s+Healthy\s+n3\s+Failed\s+start failed: port in use/);
    await page.getByText('Move address').click();
    expect(await page.locator('.dropdown button').allInnerTexts()).toEqual(['to n1']);
    await page.getByRole('button', { name: 'Move the address of api to n1' }).click();
    await expect.poll(() => fixture.daemon.previews.at(-1)).toEqual({ lines: ['resource move api-ip n1'] });
  });

  test("shows the services on a phone's first screen, and on a service's page its clients and the copies of its data", async () => {
    const page = await fixture.signedIn();
    const link = page.getByRole('region', { name: 'Services' }).getByRole('link', { name: 'wiki' });
    const { y = Infinity } = (await link.boundingBox()) ?? {};
    expect(y).toBeLessThan(page.viewportSize()?.height ?? 0);
    await link.click();
    const card = (name: string): Promise<string> => page.getByRole('region', { name, exact: true }).innerText();
    expect(await card('Addresses')).toContain('Reachable');
    expect(await card('Data')).toMatch(/n1\s+mounted\s+In sync[^]*n2\s+In sync/);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  test('marks its data as stale within 2 s of silence, shows nothing as healthy, and continues on another node', async () => {
    fixture.daemon.heartbeatMs = 500;
    const page = await fixture.page();
    await page.clock.install({ time: 0 });
    await page.clock.pauseAt(60_000);
    fixture.daemon.codes.add('right');
    await page.goto(`${fixture.url}/#in=right`);
    const advanceUntil = (text: string): Promise<void> =>
      expect
        .poll(() => page.clock.runFor(10).then(() => page.getByText(text).count()), { timeout, interval: 10 })
        .toBe(1);
    await advanceUntil(healthy);
    expect(await greenElements(page)).toBeGreaterThan(0);
    await page.clock.runFor(1900);
    await page.getByText('Lost connection to n2').waitFor();
    expect(await page.getByText(healthy).count()).toBe(0);
    expect(await greenElements(page)).toBe(0);

    fixture.daemon.send('alive', { at: 0 });
    await page.getByText(healthy).waitFor();
    await page.clock.runFor(1900);
    await page.route('https://n1.example:5417/**', (route) => route.fulfill({ body: 'n1' }));
    await page.getByRole('button', { name: 'Open n1' }).click();
    await page.waitForURL('https://n1.example:5417/#go=p1.0.go');
  });

  test('reports an unknown outcome if the connection hangs, and asks the next node for it', async () => {
    fixture.daemon.heartbeatMs = 500;
    const heartbeats = setInterval(() => fixture.daemon.send('alive', { at: 0 }), 200);
    onTestFinished(() => clearInterval(heartbeats));
    const page = await fixture.signedIn({}, '/node/n1');
    await page.route('**/do', () => undefined);
    await page.getByRole('button', { name: 'Put n1 in standby' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('button', { name: 'Apply' }).click();
    clearInterval(heartbeats);
    await dialog.getByText('The outcome is unknown until n2 or another node responds').waitFor();
    await page.route('https://n1.example:5417/**', (route) => route.fulfill({ body: 'n1' }));
    await dialog.getByRole('button', { name: 'Open n1' }).click();
    await page.waitForURL(/n1\.example/);
    fixture.daemon.heartbeatMs = 600_000;
    await page.goto(`${fixture.url}/${new URL(page.url()).hash}`);
    await page.getByRole('dialog', { name: 'Put n1 in standby' }).getByText('Done').waitFor();
  });

  test('closes the Move menu on Escape and on a click elsewhere, and a preview on Back', async () => {
    const page = await fixture.signedIn({ hasTouch: true, isMobile: true });
    const link = page.getByRole('region', { name: 'Services' }).getByRole('link', { name: 'web' });
    expect((await link.boundingBox())?.height).toBeGreaterThan(28);
    await link.click();
    const target = page.getByRole('button', { name: 'Move web to n3' });
    for (const leave of [() => page.keyboard.press('Escape'), () => page.getByRole('heading', { level: 1 }).click()]) {
      await page.getByText('Move', { exact: true }).click();
      await target.waitFor();
      await leave();
      await target.waitFor({ state: 'hidden' });
    }
    await page.getByRole('button', { name: 'Restart web' }).click();
    await page.getByText('Equivalent command').waitFor();
    await page.evaluate('history.back()');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect(page.url()).toBe(`${fixture.url}/resource/web`);
    expect(await page.getByRole('heading', { level: 1 }).innerText()).toBe('web');
  });

  test("labels a read-only session and offers it no action, but shows a service's last command", async () => {
    fixture.daemon.isReadOnly = true;
    const run = { id: 'service:web', service: 'web', runId: 'run', kind: 'deploy', holder: 'n1', user: 'anna' };
    const ending = { startedAt: 0, endedAt: 1, result: 'failed', cause: 'it has exited on n2' } as const;
    const outcomes = [{ ...run, command: 'service deploy web', ...ending }];
    fixture.daemon.status = { ...fixture.daemon.status, outcomes };
    const page = await fixture.signedIn({}, '/resource/web');
    await page.getByText('Read-only').waitFor();
    const card = page.getByRole('region', { name: 'Last command' });
    expect(await card.innerText()).toMatch(/service deploy web\s+Failed: it has exited on n2\s+anna/);
    expect(await page.locator('main .button').allInnerTexts()).toEqual([]);

    fixture.daemon.isReadOnly = false;
    fixture.daemon.codes.add('full');
    await page.goto(`${fixture.url}/resource/web#in=full`);
    await card.getByText('Redeploy').waitFor();
  });

  test.for(['isReadOnly', 'isRestricted'] as const)(
    'offers no service command or form if the session %s',
    async (limit) => {
      fixture.daemon[limit] = true;
      const { may } = fixture.daemon;
      fixture.daemon.may = 'configure';
      onTestFinished(() => void (fixture.daemon.may = may));
      const page = await fixture.signedIn({}, '/resource/web');
      await page.getByRole('heading', { level: 1, name: 'web' }).waitFor();
      const buttons = await page.locator('main .button').allInnerTexts();
      expect(buttons.join()).not.toMatch(/Deploy|Remove|Change options/);
      expect(buttons.map((text) => text.trim()).includes('Stop')).toBe(limit === 'isRestricted');
      await page.goto(`${fixture.url}/edit-service?name=web`);
      await page.getByRole('heading', { name: 'Not permitted' }).waitFor();
    },
  );

  test('closes its stream while it is hidden, and does not show the old state as current afterwards', async () => {
    const page = await fixture.page();
    await page.clock.install();
    fixture.daemon.codes.add('right');
    await page.goto(`${fixture.url}/#in=right`);
    await page.getByText(healthy).waitFor();
    const setHidden = (isHidden: boolean): Promise<unknown> =>
      page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'))`);
    await setHidden(true);
    await page.clock.fastForward(61_000);
    await expect.poll(() => fixture.daemon.readers, { timeout }).toBe(0);
    const release = Promise.withResolvers<void>();
    await page.route('**/now', (route) => release.promise.then(() => route.continue()));
    loadExample(fixture.daemon, { now: Date.now(), isBroken: true });
    await setHidden(false);
    await page.getByText('Reconnecting to n2').waitFor();
    expect(await page.getByText(healthy).count()).toBe(0);
    release.resolve();
    await page.getByText('nginx is running on n2').waitFor();
    expect(await page.getByText(/Reconnecting|Lost connection/).count()).toBe(0);
  });

  test('lists a thousand resources with problems first and healthy groups folded, and filters them', async () => {
    loadExample(fixture.daemon, { now: Date.now(), isBroken: true, tenants: 250 });
    const page = await fixture.signedIn({}, '/resources');
    const names = page.getByRole('rowheader');
    expect((await names.allInnerTexts()).slice(0, 2).map((text) => text.trim())).toEqual(['tenant-7', 'ip-7']);
    expect(await names.count()).toBeLessThan(70);
    await page.getByRole('button', { name: 'Members of tenant-0' }).click();
    await page.getByRole('link', { name: 'app-0' }).waitFor();
    await page.getByRole('button', { name: 'Stopped 10' }).click();
    await page.getByRole('searchbox').fill('app');
    await expect.poll(() => page.getByRole('link', { name: /^app-/ }).count()).toBe(5);
    expect(page.url()).toBe(`${fixture.url}/resources?state=stopped&find=app`);
  });

  test('shows each kind of problem once when there are many, and never interprets markup', async () => {
    const failed = Array.from({ length: 20 }, (_, at) => finding('resource.failed', 'error', `s${at} has failed`));
    const markup = finding('configuration.message', 'warning', '<img src=x onerror=alert(1)>');
    fixture.daemon.status = status({ troubles: [...failed, markup] });
    const page = await fixture.signedIn();
    await page.getByText('<img src=x onerror=alert(1)>').waitFor();
    expect(await page.getByText('has failed').count()).toBe(1);
    await page.getByText('19 more like this').click();
    await page.getByText('s19 has failed').waitFor();
  });

  test('loads less than 110 kB at first, and the graph layout only for the graph', async () => {
    const page = await fixture.signedIn(wide);
    const files = (): Promise<{ name: string; encodedBodySize: number }[]> =>
      page.evaluate(
        'performance.getEntries().filter(({ name }) => /[.](js|css|woff2)$/.test(name)).map((one) => one.toJSON())',
      );
    await expect.poll(async () => (await files()).length).toBe(3);
    expect((await files()).reduce((sum, file) => sum + file.encodedBodySize, 0)).toBeLessThan(110_000);
    await page.getByRole('link', { name: 'Dependencies' }).click();
    await page.getByRole('button', { name: /^shop-app/ }).click();
    await page.getByText('web starts after files').filter({ visible: true }).waitFor();
    await page.getByRole('list', { name: 'Score of each node' }).waitFor();
    expect((await files()).at(-1)?.name).toContain('graph-layout');
  });

  test('shows for which nodes fencing is proven, and how to test the others', async () => {
    const card = (await fixture.signedIn()).getByRole('region', { name: 'What the cluster would survive' });
    await card.getByText('Fencing: proven for 2 of 3 nodes').click();
    expect(await card.innerText()).toMatch(
      /n1: proven on 2\d Nov 2026 by ipmi[^]*n3: never tested\s+systole stonith prove n3/,
    );
  });

  test('shows which single failures the cluster would survive', async () => {
    loadExample(fixture.daemon, { now: Date.now(), isBroken: true });
    const card = (await fixture.signedIn()).getByRole('region', { name: 'What the cluster would survive' });
    await card.getByText('Would not survive the loss of n1 or n2').waitFor();
    await card.getByText('Weak points: 2').click();
    expect(await card.getByRole('listitem').first().innerText()).toMatch(
      /Loss of node n1\s+The remaining node would lose quorum\s+Power on n3/,
    );
  });

  test("shows a resource's logs on request, and names the nodes that are missing", async () => {
    const page = await fixture.signedIn(wide, '/resource/postgres');
    const card = page.getByRole('region', { name: 'Logs' });
    await card.getByRole('button', { name: 'Show logs' }).click();
    expect(await card.getByRole('figure').innerText()).toMatch(/postgres on n1: .var.log.shop.log\s+cannot bind/);
    expect(await card.innerText()).toContain('The logs of n3 are missing: it is offline');
  });

  test('shows the real servers of a load balancer, and drains one', async () => {
    const page = await fixture.signedIn(wide, '/load-balancers');
    expect(await page.getByRole('row', { name: /10.0.0.24/ }).textContent()).toMatch(/Down.*HTTP status 503.*0 of 2/);
    expect(await page.getByRole('row', { name: /10.0.0.23/ }).textContent()).toMatch(/Draining.*57 active.*Resume/);
    await page.getByRole('button', { name: 'Drain 10.0.0.21:443' }).click();
    await expect
      .poll(() => fixture.daemon.previews.at(-1))
      .toEqual({ lines: ["resource param balancer set drain '10.0.0.23:443 10.0.0.21:443'"] });
  });

  test.for([
    ['light, wide', { ...wide, colorScheme: 'light' }, '100%'],
    ['dark, phone, 200% text', { colorScheme: 'dark' }, '200%'],
  ] as const)('has no accessibility problems on any page: %s', async ([, options, fontSize]) => {
    loadExample(fixture.daemon, { now: Date.now(), isBroken: true });
    const lost = fixture.daemon.timeline.failovers.at(-1)?.from;
    const page = await fixture.signedIn({ ...options, bypassCSP: true });
    await page.addStyleTag({ content: `:root { font-size: ${fontSize} }` });
    for (const [path, text] of [
      ['/', 'start of nfs'],
      ['/resources', 'postgres'],
      ['/resource/nginx', 'Why here?'],
      ['/resource/database', 'quorum and fencing'],
      ['/resource/reports', 'Not allowed'],
      ['/node/n3', 'Round trip'],
      ['/dependencies?selected=web', 'same node'],
      ['/load-balancers', 'Draining'],
      [`/timeline?at=${lost}`, 'Detection'],
      ['/availability', 'No outages'],
      ['/configuration?change=41', '+ location'],
    ] as const) {
      await page.evaluate(`history.pushState(null, '', '${path}'); dispatchEvent(new PopStateEvent('popstate'))`);
      await page.getByText(text).filter({ visible: true }).first().waitFor();
      expect.soft(await accessibilityProblems(page), path).toEqual([]);
    }
  });
});
