/** Debian's Chromium, told to ask for nothing but the page. */
import axe from 'axe-core';
import { type Browser, type BrowserContext, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

const flags = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

export const startChromium = (executablePath = '/usr/bin/chromium'): Promise<Browser> =>
  chromium.launch({ executablePath, args: flags });

/** A phone unless `options` say otherwise; what the browser complains about is added to `complaints`. */
export async function openPage(
  browser: Browser,
  { waitMs, complaints }: { readonly waitMs: number; readonly complaints: string[] },
  options: BrowserContextOptions = {},
): Promise<Page> {
  const viewport = { width: 360, height: 640 };
  const context: BrowserContext = await browser.newContext({ ignoreHTTPSErrors: true, viewport, ...options });
  context.setDefaultTimeout(waitMs);
  const page = await context.newPage();
  page.on('console', (message) => void complaints.push(message.text()));
  page.on('pageerror', (error) => void complaints.push(String(error)));
  return page;
}

/** For who wants to see the pages: a folder in `PICTURES`. */
export async function picture(page: Page, name: string): Promise<void> {
  const folder = process.env['PICTURES'];
  if (folder !== undefined) await page.screenshot({ path: `${folder}/${name}.png` });
}

/** Goes on with Tab until something of that name has the focus, as who has no mouse does. */
export async function tabTo(page: Page, name: string | RegExp): Promise<void> {
  const pressesMax = 80;
  for (let presses = 0; presses < pressesMax; presses += 1) {
    await page.keyboard.press('Tab');
    const text = await page.evaluate<string>('(document.activeElement?.textContent ?? "").trim()');
    if (typeof name === 'string' ? text === name : name.test(text)) return;
  }
  throw new Error(`Tab does not lead to ${String(name)}`);
}

/** What axe finds, and what makes the page or its dialog wider than the screen. */
export async function findings(page: Page): Promise<readonly string[]> {
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(axe.source);
  const found = await page.evaluate<axe.AxeResults>('axe.run({ resultTypes: ["violations"] })');
  const tooWide = await page.evaluate<string[]>(`[...document.querySelectorAll('body *')]
    .filter((one) => one.checkVisibility() && one.closest('.hidden') === null)
    .filter((one) => one.getBoundingClientRect().right > ${page.viewportSize()?.width ?? 0} + 1)
    .map((one) => 'too wide: ' + one.outerHTML.slice(0, 80))`);
  return [...found.violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`), ...tooWide];
}
