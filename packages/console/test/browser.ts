/** Serves the built page from a mock daemon, and opens it in Debian's Chromium. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { build } from 'rolldown';
import { freePort } from '../../../test/support/free-port.ts';
import { ensureCertificate } from '../../daemon/src/host/console/certificate.ts';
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

export class PageFixture {
  readonly daemon = new FakeDaemon();
  readonly url: string;
  /** Console messages and uncaught errors of all pages. */
  readonly browserLog: string[] = [];
  readonly #directory: string;
  readonly #port: Port;
  readonly #browser: Browser;

  private constructor(directory: string, url: string, port: Port, browser: Browser) {
    this.#directory = directory;
    this.url = url;
    this.#port = port;
    this.#browser = browser;
  }

  static async open(): Promise<PageFixture> {
    const directory = mkdtempSync(join(tmpdir(), 'systole-page-'));
    await build(pageBuild(join(directory, 'page')));
    const key = authorityKey({ id: 0, key: new Uint8Array(32), primary: true });
    const pair = await ensureCertificate(
      join(directory, 'certificate'),
      { cluster: 'shop', node: 'n2', names: [host] },
      () => Promise.resolve(key),
    );
    const number = await freePort();
    const port = new Port(
      {
        name: 'pages',
        minVersion: 'TLSv1.3',
        log: () => undefined,
        app: pagesApp({
          socketPath: join(directory, 'console.sock'),
          files: readPageFiles(join(directory, 'page')),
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
    const fixture = new PageFixture(directory, `https://${host}:${number}`, port, browser);
    await fixture.daemon.open(join(directory, 'console.sock'));
    return fixture;
  }

  async close(): Promise<void> {
    await this.#browser.close();
    this.#port.close();
    this.daemon.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async closePages(): Promise<void> {
    for (const context of this.#browser.contexts()) await context.close();
  }

  /** A page in a new browser context that is not signed in. */
  page(options: BrowserContextOptions = {}): Promise<Page> {
    return openPage(this.#browser, { waitMs, browserLog: this.browserLog }, options);
  }

  /** A page in a new browser context, signed in with a link, at `path`. */
  async signedIn(options: BrowserContextOptions = {}, path = '/'): Promise<Page> {
    this.daemon.codes.add('right');
    const page = await this.page(options);
    await page.goto(`${this.url}${path}#in=right`);
    await page.getByRole('banner').waitFor();
    return page;
  }
}
