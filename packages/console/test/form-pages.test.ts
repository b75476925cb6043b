/** The service form in a browser, on a desktop and at phone width. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { PageFixture } from './browser.ts';
import { loadExample } from './example-cluster.ts';

const timeout = 120_000;

describe('the service form', { ...skipIf(needs('chromium', 'openssl').unmet), timeout }, () => {
  let fixture: PageFixture;
  beforeAll(async () => {
    fixture = await PageFixture.open();
  }, timeout);
  afterAll(() => fixture.close());
  beforeEach(() => {
    loadExample(fixture.daemon, { now: Date.now(), isBroken: true });
    fixture.daemon.may = 'configure';
  });
  afterEach(() => fixture.closePages());

  test('sends only what applies to the chosen kind, marks the field of a refusal, and can override it', async () => {
    const page = await fixture.signedIn({}, '/edit-service');
    await page.getByLabel('Name', { exact: true }).fill('db');
    await page.getByLabel('Commands', { exact: true }).fill('typed before');
    await page.getByLabel('Where its data is').selectOption('no-data');
    await page.getByLabel('Kind of service').selectOption('database');
    await page.getByLabel('Database server').selectOption('postgresql');
    await page.getByLabel('Standby nodes').fill('n2\nn3');
    const address = page.getByLabel('Floating IP addresses');
    await address.fill('10.0.0.1');
    const details = { option: 'ip', isForceable: true };
    fixture.daemon.previewRefusals.push({ code: 'refused', message: 'it is in use; use --force', details });
    await page.getByRole('button', { name: 'Preview changes' }).click();
    await page.getByRole('dialog').getByText('select “Continue anyway”').waitFor();
    expect(await address.getAttribute('aria-invalid')).toBe('true');
    await page.getByRole('button', { name: 'Continue anyway…' }).click();
    const definition = { database: 'postgresql', standby: ['n2', 'n3'], ip: ['10.0.0.1'] };
    await expect
      .poll(() => fixture.daemon.previews.at(-1), { timeout })
      .toEqual({ act: 'define', service: 'db', definition, isForced: true });
    await page.getByRole('button', { name: 'Cancel' }).click();
  });

  test('is linked from a first screen that names a service that is down, also on a desktop', async () => {
    const { status } = fixture.daemon;
    const services = status.services.map((one) => (one.name === 'web' ? ({ ...one, state: 'down' } as const) : one));
    fixture.daemon.status = { ...status, services };
    const page = await fixture.signedIn({ viewport: { width: 1280, height: 800 } });
    await page.getByRole('link', { name: 'Add a service' }).waitFor();
    const chip = await page.locator('.service-chips').getByRole('link', { name: 'web' }).boundingBox();
    expect(chip?.y).toBeLessThan(800);
  });

  test('keeps its input through the end of the session, but not after the user has left it', async () => {
    const page = await fixture.signedIn({ viewport: { width: 1280, height: 800 } }, '/edit-service');
    const commands = page.getByLabel('Commands', { exact: true });
    await commands.fill('half filled');
    fixture.daemon.endSession();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    fixture.daemon.codes.add('again');
    await page.goto(`${fixture.url}/edit-service#in=again`);
    expect(await commands.inputValue()).toBe('half filled');
    await page.getByRole('link', { name: 'Services', exact: true }).click();
    await page.getByRole('link', { name: 'Add a service' }).click();
    expect(await commands.inputValue()).toBe('');
  });
});
