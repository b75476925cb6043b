/** The pages that look back: timeline, availability, configuration. */
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { needs } from '../../../test/support/needs.ts';
import { PageTrial } from './browser.ts';
import { findings } from './chromium.ts';
import { changed, failover, status, told, trouble } from './fake-daemon.ts';

const { areMissing, note } = needs('chromium', 'openssl');
const timeout = 120_000;
const at = Date.UTC(2025, 11, 1, 3, 7, 40);

describe.skipIf(areMissing)(`a page that looks back${note}`, { timeout }, () => {
  let trial: PageTrial;
  beforeAll(async () => {
    trial = await PageTrial.open();
  }, timeout);
  afterAll(() => trial.close());
  beforeEach(() => {
    const { daemon } = trial;
    daemon.timeline = {
      rows: [
        told(at - 3_600_000, 'cib.changed', 'CIB 0.41.0 by bob on n1: location prefer-n2', {
          fields: { version: '0.41.0' },
        }),
        told(at + 350, 'node.lost', 'n1 is lost', { level: 'warn', tellers: ['n2', 'n3'] }),
        told(at + 8300, 'node.fenced', 'n1 was fenced (off) by power1 from n2', { level: 'warn' }),
        told(at + 9800, 'operation.done', 'start of www on n2 done'),
      ],
      missing: ['n1'],
      hasEarlier: true,
      failovers: [failover(at)],
    };
    daemon.availability = {
      resources: [
        { resource: 'db', since: at, percent: 100, downMs: 0, outages: [] },
        {
          resource: 'www',
          since: at - 86_400_000,
          percent: 99.96,
          downMs: 9800,
          outages: [{ from: at, to: at + 9800, cause: 'n1 is lost' }],
          meanRepairMs: 9800,
        },
      ],
    };
    daemon.configuration = {
      version: '0.41.2',
      items: [
        { id: 'www', kind: 'primitive', text: 'primitive www lsb:nginx \\\n    op monitor interval=10s' },
        { id: 'db', kind: 'primitive', text: 'primitive db ocf:heartbeat:pgsql params passwd=******' },
      ],
    };
    daemon.changes = [changed(40, at, 'configure primitive db'), changed(41, at + 1000, 'location prefer-n2')];
    daemon.difference = '+ location prefer-n2 www 50: n2\n- location prefer-n1 www 50: n1\n';
  });
  afterEach(async () => {
    await trial.closePages();
    expect(trial.complaints.splice(0)).toEqual([]);
  });

  test('tells a failover with what its time went into, and who did not answer', async () => {
    const page = await trial.signedIn();
    await page.getByRole('link', { name: 'Timeline' }).click();
    await page.getByText('n1 did not answer').waitFor();
    const summary = page.getByText('9.8 s without www and 1 more');
    await summary.click();
    expect(await page.getByRole('row', { name: /Fence/ }).textContent()).toContain('7.9 s');
    await page.getByText('systole history transition show tr_1').waitFor();
    await page.getByRole('combobox', { name: 'Show' }).selectOption('Errors');
    await page.getByRole('combobox', { name: 'About' }).fill('www');
    await expect.poll(() => trial.daemon.asked.at(-1)).toBe('/v1/console/timeline?about=www&level=error');
    await page.getByRole('link', { name: 'Earlier' }).click();
    await expect
      .poll(() => trial.daemon.asked.at(-1))
      .toBe(`/v1/console/timeline?about=www&level=error&before=${at - 3_600_000}`);
    await page.getByRole('link', { name: 'Newest' }).waitFor();
  });

  test('measures availability against a target, and saves it for a spreadsheet', async () => {
    const page = await trial.signedIn({ acceptDownloads: true });
    await page.getByRole('link', { name: 'Availability' }).click();
    await page.getByRole('textbox', { name: 'Target' }).fill('99.99');
    await page.getByText('1 of 2 missed 99.99 %.').waitFor();
    await page.getByRole('button', { name: '1 outage, 9.8 s' }).click();
    await page.getByText('n1 is lost').waitFor();
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Save as CSV' }).click(),
    ]);
    expect(file.suggestedFilename()).toBe('shop-availability.csv');
    const lines = readFileSync(await file.path(), 'utf8').split('\r\n');
    expect(lines[0]).toBe('resource,since,until,percent,outages,down_seconds,mean_repair_seconds');
    expect(lines[1]).toMatch(/^www,2025-11-30T03:07:40.000Z,.*,99.96,1,9.8,9.8$/);
    await page.getByRole('textbox', { name: 'Target' }).fill('many');
    await page.getByText('A target is a percentage such as 99.9, not “many”.').waitFor();
  });

  test('shows what is configured and who changed it, with the way back', async () => {
    const page = await trial.signedIn();
    await page.getByRole('link', { name: 'Configuration' }).click();
    await page.getByText('passwd=******').waitFor();
    await page.getByRole('searchbox').fill('nginx MONITOR');
    await page.getByText('passwd=******').waitFor({ state: 'detached' });
    await page.getByText('bob location prefer-n2').click();
    await page.getByText('+ location prefer-n2 www 50: n2').waitFor();
    await page.getByRole('button', { name: 'Take back' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Do it' }).click();
    expect(trial.daemon.orders.at(-1)).toMatchObject({ draft: { undo: 40 } });
  });

  test('leads from a trouble to its failover, and to what that cost', async () => {
    trial.daemon.status = status({
      troubles: [trouble('node.offline', 'error', 'n1 is offline', { since: at, about: { node: 'n1' } })],
    });
    const page = await trial.signedIn({ hasTouch: true });
    await page.getByRole('link', { name: 'What happened?' }).tap();
    await expect.poll(() => trial.daemon.asked.at(-1)).toBe(`/v1/console/timeline?about=n1&before=${at + 600_000}`);
    // The one that is meant is open.
    expect(await page.getByRole('row', { name: /Notice/ }).textContent()).toContain('0.35 s');
    await page.getByRole('link', { name: 'Availability' }).tap();
    expect(await page.getByRole('row', { name: /www/ }).textContent()).toContain('99.96 %1 outage, 9.8 s');
    trial.daemon.status = status();
  });

  test('on the wall says from far away what is worst', async () => {
    const page = await trial.page({ viewport: { width: 1280, height: 800 } });
    trial.daemon.codes.add('right');
    await page.goto(`${trial.url}/?wall#in=right`);
    await page.getByText('Everything is as it should be').waitFor();
    expect(page.url()).toBe(`${trial.url}/?wall`);
  });

  test.for(['light', 'dark', 'large'] as const)('has nothing for axe to find, in %s', async (look) => {
    const page = await trial.signedIn({ colorScheme: look === 'dark' ? 'dark' : 'light', bypassCSP: true });
    for (const name of ['Timeline', 'Availability', 'Configuration']) {
      await page.getByRole('link', { name, exact: true }).click();
      if (look === 'large') await page.addStyleTag({ content: ':root { font-size: 200% }' });
      await page
        .getByText(/without www|1 outage|prefer-n2/)
        .first()
        .click();
      expect(await findings(page), name).toEqual([]);
      if (process.env['PICTURES'] !== undefined)
        await page.screenshot({ path: `${process.env['PICTURES']}/${name}-${look}.png`, fullPage: true });
    }
  });
});
