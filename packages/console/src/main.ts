/**
 * `systole-console --folder DIRECTORY`: serves browsers and monitoring for the local daemon, as an unprivileged user.
 * It exits when both are disabled. While the daemon is down it keeps running and reports that to clients.
 */
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { consoleFiles } from '@systole/api';
import { daemonAt } from './daemon.ts';
import { Limits } from './limits.ts';
import { monitoringApp } from './monitoring.ts';
import { OwnMetrics } from './own-metrics.ts';
import { readPageFiles } from './page-files.ts';
import { pagesApp } from './pages.ts';
import { Port } from './port.ts';
import { Rate } from './rate.ts';
import { type Published, readPublished, watchPublished } from './settings.ts';

/** Sign-in attempts per minute from one address, and in total. */
const signInsPerAddress = 10;
const signIns = 60;

const log = (text: string): void => void process.stderr.write(`systole-console: ${text}\n`);

async function main(): Promise<void> {
  // `top` shows the first 15 characters.
  process.title = ['systole-console', ...process.argv.slice(2)].join(' ');
  const { values } = parseArgs({ options: { folder: { type: 'string', default: '/run/systole/console' } } });
  if (process.getuid?.() === 0) {
    throw new Error('refusing to run as root; use systemctl start systole-console');
  }
  const { folder: directory } = values;
  const first = await readPublished(directory);
  if (first === undefined)
    throw new Error(
      'neither the console nor metrics are enabled; run systole console enable or systole metrics enable',
    );
  let now: Published = first;
  const limits = new Limits(() => performance.now());
  const ownMetrics = new OwnMetrics();

  const metrics = new Port(
    {
      name: 'monitoring',
      minVersion: 'TLSv1.2', // for old load balancers
      log,
      app: monitoringApp({
        settings: () => now.settings,
        ask: daemonAt(join(directory, consoleFiles.socket)),
        own: () => ownMetrics.text(now, limits.streams),
        now: () => performance.now(),
      }),
    },
    first,
  );
  metrics.listen(first.settings.metrics?.listen);
  const pages = new Port(
    {
      name: 'pages',
      minVersion: 'TLSv1.3',
      log,
      app: pagesApp({
        socketPath: join(directory, consoleFiles.socket),
        files: readPageFiles(),
        certificate: () => now.certificate,
        limits,
        answered: (status) => ownMetrics.answered(status),
        signingIn: new Rate(signInsPerAddress, signIns, () => performance.now()),
      }),
    },
    first,
  );
  pages.listen(first.settings.pages?.listen);

  watchPublished(directory, () => {
    readPublished(directory).then(
      (next) => {
        if (next === undefined) {
          log('the console and metrics are disabled; exiting');
          process.exit(0);
        }
        now = next;
        metrics.useCertificate(next);
        metrics.listen(next.settings.metrics?.listen);
        pages.useCertificate(next);
        pages.listen(next.settings.pages?.listen);
      },
      (error: unknown) => log(`cannot read the new settings, keeping the previous ones: ${String(error)}`),
    );
  });
}

try {
  await main();
} catch (error) {
  log((error as Error).message);
  process.exit(1);
}
