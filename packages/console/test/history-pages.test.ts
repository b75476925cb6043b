/** The pages that show the past: timeline, availability and configuration history. */
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { PageFixture } from './browser.ts';
import { loadExample } from './example-cluster.ts';
import { eventRow, plan } from './fake-daemon.ts';

const { unmet } = needs('chromium', 'openssl');
const timeout = 120_000;

describe('the history pages', { ...skipIf(unmet), timeout }, () => {
  let fixture: PageFixture;
  const lastLogRequest = (): string | undefined => fixture.daemon.requests.findLast((url) => url.includes('/timeline'));
  beforeAll(async () => {
    fixture = await PageFixture.open();
  }, timeout);
  afterAll(() => fixture.close());
  beforeEach(() => loadExample(fixture.daemon, { now: Date.now(), isBroken: true }));
  afterEach(async () => {
    await fixture.closePages();
    expect(fixture.browserLog.splice(0)).toEqual([]);
  });

  test('selecting an outage in a lane shows the phases and the cause of its incident', async () => {
    const page = await fixture.signedIn({}, '/timeline');
    await page.locator('.lane').filter({ hasText: 'nfs' }).locator('.outage').click();
    expect(await page.getByRole('row', { name: /Fencing/ }).textContent()).toContain('7.9 s');
    expect(await page.getByRole('button', { expanded: true }).textContent()).toContain('n3 is lost');
    await page.getByText('systole history transition show tr_1').waitFor();
  });

  test('the field of a secret keeps, replaces or removes it as a whole', async () => {
    const values = { agent: 'stonith:fence_ipmilan', parameters: [['password', '******']] as const, operations: [] };
    fixture.daemon.configuration = { version: '0.41.2', items: [{ kind: 'primitive', id: 'ipmi', text: '', values }] };
    const page = await fixture.signedIn({}, '/edit?kind=primitive&id=ipmi');
    const field = page.getByLabel('password', { exact: true });
    const previewed = () => expect.poll(() => fixture.daemon.previews.at(-1), { timeout });
    await field.press('Backspace');
    await field.pressSequentially('x');
    await previewed().toEqual({ lines: ['resource param ipmi set password x'], base: 41 });
    await field.press('Backspace');
    expect(await field.getAttribute('placeholder')).toBe('unchanged');
    await page.getByRole('button', { name: 'Remove password' }).click();
    await previewed().toEqual({ lines: ['resource param ipmi delete password'], base: 41 });
    // Chromium expects a sign-in form.
    expect(fixture.browserLog.splice(0).filter((line) => !line.includes('Password forms should have'))).toEqual([]);
  });

  test("an editor keeps its input through another user's change and in the text editor, and unfolds an error", async () => {
    const { daemon } = fixture;
    const configure = (epoch: number, delay: string): void => {
      const values = { agent: 'ocf:systole:dummy', parameters: [['delay', delay]] as const, operations: [] };
      const text = `primitive db ocf:systole:dummy params delay=${delay}`;
      daemon.configuration = { version: `0.${epoch}.0`, items: [{ kind: 'primitive', id: 'db', text, values }] };
      daemon.send('rows', { head: { cibVersion: `0.${epoch}.0` } });
    };
    const field = { description: '', options: [], default: '', isRequired: false, isSecret: false };
    daemon.agentForm = { ...daemon.agentForm, parameters: Array.from('abcdefg', (name) => ({ ...field, name })) };
    daemon.plan = plan({ findings: [{ level: 'error', parameter: 'g', text: 'g is required now', advice: '' }] });
    configure(41, '1');
    const page = await fixture.signedIn({}, '/edit?kind=primitive&id=db');
    await page.getByLabel('delay', { exact: true }).fill('2');
    await page.getByText('g is required now').waitFor();
    configure(42, '3');
    await page.getByText('Someone else has changed this').waitFor();
    await page.getByRole('link', { name: 'Edit as text' }).click();
    expect(await page.getByLabel(/^Statements/).inputValue()).toBe('primitive db ocf:systole:dummy params delay=2');
    expect(daemon.previews.at(-1)).toMatchObject({ base: 41 });
    await page.getByRole('button', { name: 'Overwrite with my input' }).click();
    await expect.poll(() => daemon.previews.at(-1), { timeout }).toMatchObject({ base: 41, overwrites: true });
  });

  test("availability updates by itself, and its days are those of the browser's time zone", async () => {
    // Berlin's clocks went forward on 29 March 2026, which therefore ended at 22:00 UTC.
    const midnight = Date.parse('2026-03-29T22:00:00Z');
    const row = { resource: 'web', since: 0, percent: 100, downMs: 0, outages: [] };
    fixture.daemon.availability = { resources: [row] };
    const page = await fixture.signedIn({ timezoneId: 'Europe/Berlin' }, '/availability?since=2026-03');
    await page.getByText('No outages').waitFor();
    expect(fixture.daemon.requests.findLast((url) => url.includes('/availability'))).toContain(
      `since=${Date.parse('2026-02-28T23:00:00Z')}&until=${Date.parse('2026-03-31T22:00:00Z')}`,
    );
    const outages = [
      { from: midnight - 600_000, to: midnight + 300_000, cause: 'power cut', isEstimated: true },
    ] as const;
    fixture.daemon.availability = { resources: [{ ...row, percent: 99.9, downMs: 900_000, outages }] };
    fixture.daemon.send('event', eventRow(Date.now(), 'quorum.held', 'this node has quorum'));
    await page.getByRole('button', { name: /^1 outage/ }).click();
    await page.getByText('(estimated) power cut').waitFor();
    for (const title of ['29 Mar: 10 min down', '30 Mar: 5 min down'])
      expect(await page.getByTitle(title).count()).toBe(1);
  });

  test('the event log hides protocol events by default, filters, pages, and names nodes that did not respond', async () => {
    fixture.daemon.timeline = { ...fixture.daemon.timeline, missing: ['n3'] };
    const page = await fixture.signedIn({}, '/timeline');
    await page.getByText('No response from n3').waitFor();
    expect(lastLogRequest()).toBe('/v1/console/timeline?protocol=hide&limit=50');
    await page.getByRole('checkbox', { name: 'Protocol events' }).check();
    await page.getByRole('combobox', { name: 'Level' }).selectOption('Errors');
    await page.getByRole('combobox', { name: 'Resource or node' }).fill('nginx');
    await page.getByRole('button', { name: 'Earlier events' }).click();
    const before = fixture.daemon.timeline.rows[0]?.at;
    await expect.poll(lastLogRequest).toBe(`/v1/console/timeline?about=nginx&level=error&before=${before}&limit=50`);
    await page.getByRole('button', { name: 'Newest events' }).waitFor();
  });

  test('a problem links to its incident', async () => {
    const page = await fixture.signedIn({ hasTouch: true });
    await page.getByRole('article').filter({ hasText: 'n3 is offline' }).getByRole('link', { name: 'History' }).tap();
    expect(await page.getByRole('row', { name: /Detection/ }).textContent()).toContain('0.35 s');
  });

  test('availability is compared with a target day by day, and can be exported', async () => {
    const page = await fixture.signedIn({ acceptDownloads: true }, '/availability');
    await page.getByText('None missed 99.9%, but data is incomplete').waitFor();
    await page.getByRole('textbox', { name: 'Target' }).fill('99.999');
    await page.getByText('2 of 15 missed 99.999%').waitFor();
    const nginx = page.getByRole('listitem').filter({ hasText: 'nginx' }).first();
    expect(await nginx.locator('.strip > .error').count()).toBeGreaterThanOrEqual(2);
    await nginx.getByRole('button', { name: /^2 outages, 4 min/ }).click();
    await nginx.getByText('monitor of nginx on n1 failed').waitFor();
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Export summary' }).click(),
    ]);
    expect(file.suggestedFilename()).toBe('shop-availability.csv');
    const lines = readFileSync(await file.path(), 'utf8').split('\r\n');
    expect(lines[0]).toBe('service,since,until,percent,outages,down_seconds,mean_repair_seconds,estimated');
    expect(lines[2]).toMatch(/^nginx,.*Z,99.989\d+,2,242.1,,no$/);
    await page.getByRole('textbox', { name: 'Target' }).fill('many');
    await page.getByText('must be a percentage such as 99.9, not “many”').waitFor();
  });

  test('the configuration can be searched, and a change can be undone', async () => {
    const page = await fixture.signedIn({}, '/configuration');
    await page.getByText('password=******').waitFor();
    await page.getByRole('searchbox').fill('nginx MONITOR');
    await page.getByText('password=******').waitFor({ state: 'detached' });
    await page.getByText('bob location web-prefers-n2').click();
    await page.getByText('+ location web-prefers-n2 web 50: n2').waitFor();
    await page.getByRole('button', { name: 'Undo this change' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Apply' }).click();
    await expect.poll(() => fixture.daemon.actions.at(-1)).toMatchObject({ draft: { revert: 41 } });
  });

  test('a deploy has no undo, and says how to go back', async () => {
    const origin = { type: 'service', verb: 'deploy', service: 'web' } as const;
    fixture.daemon.changes = fixture.daemon.changes.map((row) => ({ ...row, origin }));
    const page = await fixture.signedIn({}, '/configuration?change=40');
    await page.getByText('To go back, deploy the previous release').waitFor();
    expect(await page.getByRole('button', { name: /^Undo/ }).count()).toBe(0);
  });

  test('the wall display shows the most severe problem', async () => {
    const page = await fixture.page({ viewport: { width: 1280, height: 800 } });
    fixture.daemon.codes.add('right');
    await page.goto(`${fixture.url}/?wall#in=right`);
    await page.getByText('nginx is running on n2 after a failure').waitFor();
    expect(page.url()).toBe(`${fixture.url}/?wall`);
  });
});
