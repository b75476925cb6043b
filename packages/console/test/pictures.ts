/** Takes the screenshots for the documentation: `npm run pictures`. The page is the real one; the cluster is fictional. */
import { join } from 'node:path';
import { PageFixture } from './browser.ts';
import { loadExample } from './example-cluster.ts';

const directory = join(import.meta.dirname, '../../../docs/pictures');
const now = Date.UTC(2026, 11, 1, 15, 10, 20);
const wide = { viewport: { width: 1280, height: 800 } };

const screenshots = [
  {
    name: 'overview',
    path: '/',
    isBroken: false,
    options: { viewport: { width: 1280, height: 680 } },
    text: 'start of nfs',
  },
  { name: 'phone', path: '/', isBroken: true, options: { deviceScaleFactor: 1.5 }, text: 'Full output' },
  {
    name: 'dependencies',
    path: '/dependencies?selected=web',
    isBroken: false,
    options: { ...wide, colorScheme: 'dark' },
    text: 'same node',
  },
] as const;

const fixture = await PageFixture.open();
try {
  for (const { name, path, isBroken, options, text } of screenshots) {
    loadExample(fixture.daemon, { now, isBroken });
    fixture.daemon.codes.add('right');
    const page = await fixture.page({ timezoneId: 'UTC', ...options });
    await page.clock.setFixedTime(now);
    await page.goto(`${fixture.url}${path}#in=right`);
    await page.getByText(text).first().waitFor();
    await page.getByText('Loading…').first().waitFor({ state: 'detached' });
    await page.screenshot({ path: join(directory, `console-${name}.png`) });
  }
} finally {
  await fixture.close();
}
