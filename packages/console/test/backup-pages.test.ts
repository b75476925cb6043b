/** The backups of a service in a browser, on a desktop and at phone width. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { devices, Visitor } from '../../../test/lab/console-visitor.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { PageFixture } from './browser.ts';
import { loadExample } from './example-cluster.ts';

const timeout = 120_000;
const seconds = (time: string): number => Date.parse(time) / 1000;
/** In Berlin, the hour from 02:00 on 25 October 2026 occurred twice. */
const now = Date.parse('2026-10-27T12:00:00Z');
const periods = [
  { from: seconds('2026-10-20T03:00:00Z'), to: seconds('2026-10-22T21:59:30Z') },
  { from: seconds('2026-10-23T18:00:00Z'), to: now / 1000 - 20 },
];
const run = {
  id: 'a',
  node: 'n1',
  trigger: 'schedule',
  startedAt: now / 1000 - 9000,
  endedAt: now / 1000 - 8950,
} as const;

describe('the backups of a service', { ...skipIf(needs('chromium', 'openssl').unmet), timeout }, () => {
  let fixture: PageFixture;
  beforeAll(async () => {
    fixture = await PageFixture.open();
  }, timeout);
  afterAll(() => fixture.close());
  beforeEach(() => {
    const { daemon } = fixture;
    loadExample(daemon, { now, isBroken: false });
    daemon.may = 'configure';
    const runs = [{ ...run, result: 'succeeded' }] as const;
    const backups = {
      service: 'web',
      location: 's3://bucket/shop',
      node: 'n1',
      periods,
      runs,
      tests: runs,
      problems: [],
    };
    daemon.status = { ...daemon.status, backups: [backups] };
  });
  afterEach(() => fixture.closePages());

  const lastDraft = () => expect.poll(() => fixture.daemon.previews.at(-1), { timeout });

  test.for(['touch', 'keyboard'] as const)('are taken, and restored to a chosen time, by %s', async (by) => {
    const page = await fixture.page({ ...devices[by], timezoneId: 'Europe/Berlin' });
    await page.clock.setFixedTime(now);
    fixture.daemon.codes.add('right');
    await page.goto(`${fixture.url}/resource/web#in=right`);
    const user = new Visitor(page, by);
    await user.sees('Restorable from 20 Oct 05:00:00 to 22 Oct 23:59:30, or from 23 Oct 20:00:00 to 27 Oct 12:59:40.');
    await page.getByRole('link', { name: 'Restore', exact: true }).scrollIntoViewIfNeeded();
    expect(await user.barriers('backups')).toEqual([]);
    await user.preview('Back up now: web');
    await lastDraft().toEqual({ act: 'backup', service: 'web' });
    await user.close('Cancel');

    await user.follow('Restore');
    const [time, marker] = [page.getByLabel('Time', { exact: true }), page.getByRole('slider')];
    const submit = page.getByRole('button', { name: 'Preview restore' });
    expect(await submit.isDisabled()).toBe(true);
    for (const [typed, problem] of [
      ['2026-10-23T00:00', 'The last one before it is 22 Oct 23:59:30'],
      ['2026-10-25T02:30', 'occurred twice'],
      ['2026-03-29T02:30', 'does not exist'],
    ] as const) {
      await time.fill(typed);
      await user.sees(problem);
      expect(await submit.isDisabled()).toBe(true);
    }
    // The second of the two hours.
    const at = Date.parse('2026-10-25T01:30:00Z');
    await marker.fill(String(at + 1000));
    await marker.press('ArrowLeft');
    expect(await time.inputValue()).toMatch(/^2026-10-25T02:30/);
    await user.sees('systole service restore web --at 2026-10-25T01:30:00Z');
    expect(await user.barriers('restore')).toEqual([]);
    await user.preview('Preview restore');
    await lastDraft().toEqual({ act: 'restore', service: 'web', at });
    await user.close('Cancel');

    await page.getByLabel('Restore to').selectOption('latest');
    await user.preview('Preview restore');
    await lastDraft().toEqual({ act: 'restore', service: 'web' });
  });

  test('can be taken but not restored by a session that may only operate', async () => {
    fixture.daemon.may = 'operate';
    const page = await fixture.signedIn({}, '/resource/web');
    await page.getByRole('button', { name: 'Test restore of web' }).waitFor();
    expect(await page.getByRole('link', { name: 'Restore', exact: true }).count()).toBe(0);
    await page.goto(`${fixture.url}/edit-restore?name=web`);
    await page.getByRole('heading', { name: 'Not permitted' }).waitFor();
  });
});
