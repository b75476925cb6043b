/** Helpers for Debian's Chromium, with its background network traffic disabled. */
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

/** Opens a phone-sized page unless `options` override that. Console messages and errors are appended to `browserLog`. */
export async function openPage(
  browser: Browser,
  { waitMs, browserLog }: { readonly waitMs: number; readonly browserLog: string[] },
  options: BrowserContextOptions = {},
): Promise<Page> {
  const viewport = { width: 360, height: 640 };
  const context: BrowserContext = await browser.newContext({ ignoreHTTPSErrors: true, viewport, ...options });
  context.setDefaultTimeout(waitMs);
  const page = await context.newPage();
  page.on('console', (message) => void browserLog.push(message.text()));
  page.on('pageerror', (error) => void browserLog.push(String(error)));
  return page;
}

/** Saves a screenshot if the environment variable `PICTURES` names a directory. */
export async function picture(page: Page, name: string): Promise<void> {
  const directory = process.env['PICTURES'];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/${name}.png` });
}

/** Presses Tab until an element with the given text has the focus. */
export async function tabTo(page: Page, name: string | RegExp): Promise<void> {
  const pressesMax = 80;
  for (let presses = 0; presses < pressesMax; presses += 1) {
    await page.keyboard.press('Tab');
    const text = await page.evaluate<string>('(document.activeElement?.textContent ?? "").trim()');
    if (typeof name === 'string' ? text === name : name.test(text)) return;
  }
  throw new Error(`Tab never reaches ${String(name)}`);
}

/** Violations that axe reports, and elements that are wider than the screen. Only the dependency graph may scroll sideways. */
export async function accessibilityProblems(page: Page): Promise<readonly string[]> {
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(axe.source);
  const found = await page.evaluate<axe.AxeResults>('axe.run({ resultTypes: ["violations"] })');
  const tooWide = await page.evaluate<string[]>(`[...document.querySelectorAll('body *')]
    .filter((one) => one.checkVisibility() && one.closest('.visually-hidden, .drawing, .server-table thead') === null)
    .filter((one) => one.getBoundingClientRect().right > ${page.viewportSize()?.width ?? 0} + 1)
    .map((one) => 'too wide: ' + one.outerHTML.slice(0, 80))`);
  return [...found.violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`), ...tooWide];
}
