/** The page in Debian's Chromium, before a daemon that says what a test wants. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { build } from 'rolldown';
import { freePort } from '../../../test/support/free-port.ts';
import { keptCertificate } from '../../daemon/src/host/console/certificate.ts';
import { authorityKey } from '../../daemon/src/host/console/derived-secrets.ts';
import { pageBuild } from '../page/build.ts';
import { Limits } from '../src/limits.ts';
import { readPageFiles } from '../src/page-files.ts';
import { pagesApp } from '../src/pages.ts';
import { Port } from '../src/port.ts';
import { Rate } from '../src/rate.ts';
import { openPage, startChromium } from './chromium.ts';
import { FakeDaemon } from './fake-daemon.ts';

const host = '127.0.0.1';
const waitMs = 60_000;
export class PageTrial {
  readonly daemon = new FakeDaemon();
  readonly url: string;
  /** What the browser complained about. */
  readonly complaints: string[] = [];
  readonly #folder: string;
  readonly #port: Port;
  readonly #browser: Browser;

  private constructor(folder: string, url: string, port: Port, browser: Browser) {
    this.#folder = folder;
    this.url = url;
    this.#port = port;
    this.#browser = browser;
  }

  static async open(): Promise<PageTrial> {
    const folder = mkdtempSync(join(tmpdir(), 'systole-page-'));
    await build(pageBuild(join(folder, 'page')));
    const key = authorityKey({ id: 0, key: new Uint8Array(32), primary: true });
    const pair = await keptCertificate(
      join(folder, 'certificate'),
      { cluster: 'shop', node: 'n2', names: [host] },
      () => Promise.resolve(key),
    );
    const number = await freePort();
    const port = new Port(
      {
        name: 'pages',
        minVersion: 'TLSv1.3',
        say: () => undefined,
        app: pagesApp({
          socketPath: join(folder, 'console.sock'),
          files: readPageFiles(join(folder, 'page')),
          certificate: () => pair.certificate,
          limits: new Limits(() => performance.now()),
          answered: () => undefined,
          signingIn: new Rate(100, 100, () => performance.now()),
        }),
      },
      pair,
    );
    port.listen({ host, port: number });
    const browser = await startChromium();
    const trial = new PageTrial(folder, `https://${host}:${number}`, port, browser);
    await trial.daemon.open(join(folder, 'console.sock'));
    return trial;
  }

  async close(): Promise<void> {
    await this.#browser.close();
    this.#port.close();
    this.daemon.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async closePages(): Promise<void> {
    for (const context of this.#browser.contexts()) await context.close();
  }

  /** A browser of its own, which nobody has signed in yet. */
  page(options: BrowserContextOptions = {}): Promise<Page> {
    return openPage(this.#browser, { waitMs, complaints: this.complaints }, options);
  }

  /** The same, signed in by a link. */
  async signedIn(options: BrowserContextOptions = {}): Promise<Page> {
    this.daemon.codes.add('right');
    const page = await this.page(options);
    await page.goto(`${this.url}/#in=right`);
    await page.getByRole('banner').waitFor();
    return page;
  }
}
