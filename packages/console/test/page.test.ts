import type { Why } from '@systole/api/console';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { needs } from '../../../test/support/needs.ts';
import { PageTrial } from './browser.ts';
import { findings, picture, tabTo } from './chromium.ts';
import { plan, resource, status, trouble } from './fake-daemon.ts';

const { areMissing, note } = needs('chromium', 'openssl');

const failed = trouble('resource.failed', 'error', 'www has failed on n1', {
  since: Date.now() - 180_000,
  cause: 'monitor: not running. It runs on n2 now.',
  advice: 'First mend the cause, on n1: journalctl -u nginx',
  about: { resource: 'www', node: 'n1' },
  cures: [
    {
      label: 'Clean up www on n1',
      command: 'systole resource cleanup www n1',
      draft: { act: 'cleanUp', resource: 'www', node: 'n1' },
    },
  ],
});
const offline = trouble('node.offline', 'warning', 'n3 is offline', { about: { node: 'n3' } });

/** Of www, which runs on n2. */
const whyWww: Why = {
  at: 0,
  answers: [
    {
      resource: 'www',
      role: 'Started',
      nodes: ['n2'],
      sentence: 'www runs on n2: the only node where it can',
      actions: [],
      obstacles: [],
      where: [
        { node: 'n2', isHere: true, score: 150, reasons: ['100 resource-stickiness', '50 location prefer-n2'] },
        { node: 'n1', isHere: false, score: -1_000_000, reasons: ['failed there too often'] },
      ],
    },
  ],
};

/** A browser on a busy machine takes its time. */
const timeout = 120_000;

describe.skipIf(areMissing)(`the page${note}`, { timeout }, () => {
  let trial: PageTrial;
  beforeAll(async () => {
    trial = await PageTrial.open();
  }, timeout);
  afterAll(() => trial.close());
  afterEach(async () => {
    await trial.closePages();
    trial.daemon.status = status();
    expect(trial.complaints.splice(0)).toEqual([]);
  });

  test('is opened by a link, once, which stays in no address', async () => {
    const page = await trial.signedIn();
    expect(page.url()).toBe(`${trial.url}/`);
    await page.getByText('Everything is as it should be.').waitFor();
    expect(await page.title()).toBe('shop');

    const other = await trial.page();
    await other.goto(`${trial.url}/#in=right`);
    await other.getByText('the link was used 3 minutes ago from 10.0.0.9').waitFor();
    await other.getByText('systole console link', { exact: true }).waitFor();
    trial.complaints.length = 0; // the browser says that the node has refused
  });

  test('says what is wrong as it happens, with its cause and what to do', async () => {
    const page = await trial.signedIn();
    await page.getByText('Everything is as it should be.').waitFor();
    trial.daemon.tell('rows', {
      head: { troubles: [failed] },
      resources: [[1, resource('www', ['n1'], { failed: true })]],
    });
    await page.getByText('It runs on n2 now').waitFor();
    await page.getByRole('button', { name: 'Clean up www on n1' }).waitFor();
    expect(await page.getByRole('alert').textContent()).toBe('www has failed on n1');
    expect(await page.title()).toBe('✖ 1 · shop');
  });

  test('shows what a cure would do, has it done, and says when it is over', async () => {
    trial.daemon.status = status({ troubles: [failed] });
    trial.daemon.plan = plan({
      difference: '+ node n1 attributes standby=on\n',
      steps: [{ text: 'move www from n1 to n2', disturbs: true, isAnyway: false, outageMs: 2100, resource: 'www' }],
    });
    const page = await trial.signedIn();
    await page.getByRole('button', { name: 'Clean up www on n1' }).click();
    const dialog = page.getByRole('dialog', { name: 'Clean up www on n1' });
    await dialog.getByText('down for about 2.1 s').waitFor();
    await dialog.getByText('systole resource cleanup www n1').waitFor();
    expect(await page.locator(':focus').textContent()).toBe('Clean up www on n1');
    await picture(page, 'draft');
    await page.keyboard.press('Escape');
    await dialog.getByText('Escape once more drops this').waitFor();

    // Somebody else was faster: nothing is done, and what would be done now is shown.
    const now = plan({ shown: 'second', steps: [{ text: 'stop db on n2', disturbs: true, isAnyway: false }] });
    const other = {
      code: 'conflict',
      message: 'it would do something else now than what was shown',
      details: { plan: now },
    };
    trial.daemon.refusals.push([409, other], [503, { code: 'unavailable', message: 'no answer' }]);
    await dialog.getByRole('button', { name: 'Do it' }).click();
    await dialog.getByText('it would do something else now').waitFor();
    await dialog.getByText('stop db on n2').waitFor();
    await dialog.getByRole('button', { name: 'Do it' }).click();
    await dialog.getByText('The cluster is at work').waitFor();
    expect(trial.daemon.orders.map(({ shown, again }) => [shown, again])).toEqual([
      ['first', undefined],
      ['second', undefined],
      ['second', true],
    ]);
    trial.daemon.tell('rows', { head: { cibVersion: '0.42.0', troubles: [] } });
    await dialog.getByText(/Done in [\d.]+ s/).waitFor();
    await picture(page, 'done');
    await dialog.getByRole('button', { name: 'Take it back' }).click();
    await page.getByRole('dialog', { name: 'Take it back' }).getByRole('button', { name: 'Drop it' }).click();
    await dialog.waitFor({ state: 'detached' });
    trial.complaints.length = 0; // the browser says what the node has refused
  });

  test('wants the name typed where harm may come of it, and a proof that is new enough', async () => {
    trial.daemon.plan = plan({ asks: 'name', name: 'n1', command: 'systole node fence n1 reboot' });
    trial.daemon.refusals.push([401, { code: 'signIn', message: 'you signed in too long ago to change anything' }]);
    const page = await trial.signedIn();
    await page.getByRole('link', { name: 'n1', exact: true }).click();
    await page.getByRole('button', { name: 'Fence n1…' }).click();
    const dialog = page.getByRole('dialog');
    const doIt = dialog.getByRole('button', { name: 'Do it' });
    expect(await doIt.isDisabled()).toBe(true);
    await dialog.getByRole('textbox').fill('n1');
    await doIt.click();
    await dialog.getByText('you signed in too long ago').waitFor();
    await picture(page, 'proof');
    trial.daemon.codes.add('fresh');
    await dialog.getByRole('textbox', { name: /link/i }).fill(`${trial.url}/#in=fresh`);
    await dialog.getByRole('button', { name: 'Sign in' }).click();
    await dialog.getByText('The cluster is at work').waitFor();
    trial.complaints.length = 0;
  });

  test('explains a resource, by keyboard alone', async () => {
    trial.daemon.status = status({ troubles: [failed] });
    trial.daemon.why = whyWww;
    const page = await trial.signedIn({ viewport: { width: 1280, height: 800 } });
    const why = page.getByRole('link', { name: 'Why? www' });
    await why.waitFor();
    await tabTo(page, 'Why? www');
    await page.keyboard.press('Enter');
    await page.getByText('the only node where it can').waitFor();
    expect(await page.locator(':focus').textContent()).toBe('www');
    expect(await page.getByRole('row', { name: /n1/ }).textContent()).toContain('must not');
    await page.goBack();
    await why.waitFor();
  });

  test('says when its node falls silent, and leads to the others without signing in there', async () => {
    const page = await trial.page();
    await page.clock.install();
    trial.daemon.isSilent = true;
    trial.daemon.codes.add('right');
    await page.goto(`${trial.url}/#in=right`);
    await page.getByText('Everything is as it should be.').waitFor();
    await page.clock.fastForward(14_000);
    await page.getByText(/n2 has been silent since/).waitFor();
    const link = page.getByRole('link', { name: 'Go on at n1' });
    expect(await link.getAttribute('href')).toBe('https://n1.example:5417/#go=p1.0.go');
    trial.daemon.tell('alive', { at: 0 });
    await link.waitFor({ state: 'detached' });
    trial.daemon.isSilent = false;
  });

  test('asks nothing while nobody sees it, and says at once what is when somebody does', async () => {
    const page = await trial.page();
    await page.clock.install();
    trial.daemon.codes.add('right');
    await page.goto(`${trial.url}/#in=right`);
    await page.getByText('Everything is as it should be.').waitFor();
    const show = (isHidden: boolean): Promise<unknown> =>
      page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'))`);
    await show(true);
    await page.clock.fastForward(61_000);
    await expect.poll(() => trial.daemon.readers).toBe(0);
    trial.daemon.status = status({ troubles: [failed] });
    await show(false);
    await page.getByText('It runs on n2 now').waitFor();
    expect(await page.getByText(/has been silent/).count()).toBe(0);
  });

  test('shows what others wrote as text, and finds a resource among a thousand', async () => {
    const names = Array.from({ length: 1000 }, (_, number) => resource(`service-${number}`, [`n${(number % 3) + 1}`]));
    const markup = trouble('configuration.message', 'warning', '<img src=x onerror=alert(1)>');
    trial.daemon.status = status({ resources: names, troubles: [markup] });
    const page = await trial.signedIn();
    await page.getByText('<img src=x onerror=alert(1)>').waitFor();
    await page.getByRole('searchbox').fill('service-77');
    await expect.poll(() => page.getByRole('link', { name: /^service-/ }).count()).toBe(11);
  });

  test('tells each kind of trouble once where there are many, and the rest when asked', async () => {
    const failed = Array.from({ length: 20 }, (_, at) => trouble('resource.failed', 'error', `s${at} has failed`));
    trial.daemon.status = status({ troubles: [...failed, trouble('node.offline', 'warning', 'n3 is offline')] });
    const page = await trial.signedIn();
    await page.getByText('n3 is offline').waitFor();
    expect(await page.getByText('has failed').count()).toBe(1);
    await page.getByText('19 more like this').click();
    await page.getByText('s19 has failed').waitFor();
  });

  test('has less than 40 kB of script and style', async () => {
    const page = await trial.signedIn();
    const sizes = await page.evaluate<number[]>(
      'performance.getEntries().filter(({ name }) => /[.](js|css)$/.test(name)).map((one) => one.encodedBodySize)',
    );
    expect(sizes).toHaveLength(2);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(40_000);
  });

  test.for(['light', 'dark'] as const)('has nothing for axe to find, in %s', async (colorScheme) => {
    trial.daemon.status = status({ troubles: [failed, offline] });
    trial.daemon.why = whyWww;
    trial.daemon.plan = plan({
      difference: '  node n1\n+ \tattributes standby=on\n- \tattributes standby=off\n',
      asks: 'name',
      name: 'n1',
      findings: [{ level: 'warning', text: 'n1 is alone', advice: 'add another node' }],
      steps: [{ text: 'move www from n1 to n2', disturbs: true, isAnyway: false, outageMs: 2100 }],
    });
    trial.daemon.refusals.push([401, { code: 'signIn', message: 'you signed in too long ago' }]);
    const page = await trial.signedIn({ colorScheme, bypassCSP: true });
    const dialog = page.getByRole('dialog');
    await page.getByRole('button', { name: 'Clean up www on n1' }).click();
    await dialog.getByRole('textbox').fill('n1');
    expect(await findings(page)).toEqual([]);
    await picture(page, `draft-${colorScheme}`);
    await dialog.getByRole('button', { name: 'Do it' }).click();
    await dialog.getByLabel('Password').waitFor();
    expect(await findings(page)).toEqual([]);
    await picture(page, `proof-${colorScheme}`);
    await dialog.getByRole('button', { name: 'Drop it' }).click();
    trial.complaints.length = 0; // the browser says what the node has refused
    for (const link of ['Why? www', 'n1']) {
      expect(await findings(page)).toEqual([]);
      await page.getByRole('link', { name: link, exact: true }).first().click();
      await page.getByRole('heading', { level: 1 }).waitFor();
    }
    expect(await findings(page)).toEqual([]);
  });
});
