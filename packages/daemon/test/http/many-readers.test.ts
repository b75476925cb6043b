/** The load on the daemon from the maximum number of console pages, on the largest cluster. */
import { type ChildProcess, fork } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { createAdaptorServer } from '@hono/node-server';
import { consoleRoutes } from '@systole/api';
import type { Configuration } from '@systole/cib';
import { instant } from '@systole/kernel';
import { Hono } from 'hono';
import { expect, onTestFinished, test } from 'vitest';
import { CallerAccess } from '../../src/http/request/caller-access.ts';
import type { App } from '../../src/http/request/respond.ts';
import { liveStatusRoutes } from '../../src/http/routes/live-status.ts';
import { SharedStatus } from '../../../status/src/shared-status.ts';
import { largeCib, withCib } from './large-cluster.ts';
import { OneNode } from './one-node.ts';

/** `MEASURE=1` uses the largest cluster and prints the cost. */
const isMeasured = process.env['MEASURE'] !== undefined;
const [resources, nodes] = isMeasured ? [1000, 32] : [200, 8];
const pages = 64;
const changes = isMeasured ? 500 : 20;
const pauseMs = 20;

/** Half of the pages belong to a user whose role can read one service. */
const withOwner: Pick<Configuration, 'options' | 'acls'> = {
  options: [{ id: 'options', pairs: [{ id: 'acl', name: 'enable-acl', value: 'true' }] }],
  acls: {
    roles: [{ id: 'owner', permissions: [{ id: 'own', kind: 'read', reference: 'service-1' }] }],
    targets: [{ id: 'carol', roles: ['owner'] }],
    groups: [],
  },
};

test('64 pages all receive the latest state, although one never reads', async () => {
  const one = new OneNode();
  const large = largeCib(resources, nodes);
  const state = { cib: { ...large, configuration: { ...large.configuration, ...withOwner } } };
  const listeners = new Set<() => void>();
  const node = withCib(one.node, () => state.cib);
  const sources = { ...one.backend, node, now: () => instant(Math.round(performance.now())) };
  const backend = {
    ...sources,
    status: new SharedStatus(sources, one.events),
    afterTurn: (listener: () => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  let visits = 0;
  const app: App = new Hono();
  app.use(async (context, next) => {
    const user = (visits += 1) % 2 === 0 ? 'root' : 'carol';
    context.set('access', new CallerAccess(backend, { user, groups: [], isPrivileged: user === 'root' }));
    await next();
  });
  liveStatusRoutes(app, backend);
  const directory = mkdtempSync(join(tmpdir(), 'systole-readers-'));
  const server = createAdaptorServer({ fetch: app.fetch });
  await new Promise<void>((resolve) => server.listen(join(directory, 'socket'), resolve));
  const child = fork(fileURLToPath(new URL('./page-readers.js', import.meta.url)), [
    join(directory, 'socket'),
    consoleRoutes.now,
    `${pages}`,
  ]);
  onTestFinished(() => {
    child.kill('SIGKILL');
    server.close();
    rmSync(directory, { recursive: true });
  });
  let opened = 0;
  await new Promise<void>((resolve) => {
    child.on('message', (message) => {
      if ('opened' in (message as object) && (opened += 1) === pages) resolve();
    });
  });
  expect((await app.request(consoleRoutes.now)).status).toBe(429);

  const turns = monitorEventLoopDelay({ resolution: 5 });
  turns.enable();
  const before = process.memoryUsage().rss;
  const cpu = process.threadCpuUsage();
  const begin = performance.now();
  for (let number = 1; number <= changes; number += 1) {
    const { version } = state.cib;
    state.cib = { ...state.cib, version: { ...version, updates: version.updates + 1 } };
    for (const listener of listeners) listener();
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  const last = `"cibVersion":"0.0.${changes}"`;
  await expect
    .poll(async () => (await knownBy(child)).filter((text) => text === last).length, { timeout: 60_000, interval: 200 })
    .toBe(pages - 1);
  if (isMeasured) {
    const { user, system } = process.threadCpuUsage(cpu);
    process.stdout.write(
      `longest turn ${Math.round(turns.max / 1e6)} ms, CPU of this thread ${Math.round((user + system) / 1000)} of ${Math.round(performance.now() - begin)} ms, memory ${Math.round((process.memoryUsage().rss - before) / 2 ** 20)} MiB more\n`,
    );
  }
}, 120_000);

const knownBy = (child: ChildProcess): Promise<readonly string[]> =>
  new Promise((resolve) => {
    child.once('message', (message) => resolve((message as { readonly known: readonly string[] }).known));
    child.send('what do they know?');
  });
