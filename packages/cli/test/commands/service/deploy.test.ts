/** The options of `service deploy` reach the procedure. The daemon is a fake that records and refuses every change. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { RollPlan } from '@systole/services/steps/restart-plan';
import { expect, onTestFinished, test } from 'vitest';
import { cluster, factsOf, fence } from '../../../../status/test/resilience-support.ts';
import { deploy } from '../../../src/commands/service/deploy.ts';
import { Context } from '../../../src/shell/context.ts';
import { readOptions } from '../../../src/shell/options.ts';
import { quietTerminal } from '../../support.ts';

const cib = cluster([
  fence,
  'primitive web-server ocf:heartbeat:Dummy',
  'clone web web-server meta hot-standby=true',
  'primitive web-ip ocf:systole:vip params ip=10.0.0.100',
  'colocation web-ip-with-web 1000: web-ip web',
]);
const answer = {
  ...factsOf(cib).report,
  node: 'n1',
  cib,
  runsTasks: true,
  members: [],
  quorate: true,
  cibVersion: '0.0.0',
  transition: { state: 'idle' },
};

async function storedPlan(line: string): Promise<RollPlan> {
  const directory = mkdtempSync(join(tmpdir(), 'systole-deploy-'));
  const socket = join(directory, 'socket');
  const posted: Promise<string>[] = [];
  const daemon = createServer((request, response) => {
    if (request.method === 'GET') return void response.end(JSON.stringify(answer));
    posted.push(text(request));
    response.writeHead(403).end(JSON.stringify({ error: { code: 'permission', message: 'read-only' } }));
  });
  onTestFinished(() => {
    daemon.close().closeAllConnections();
    rmSync(directory, { recursive: true });
  });
  await once(daemon.listen(socket), 'listening');
  const context = new Context(readOptions([]).options, quietTerminal, socket);
  await expect(deploy(context, line.split(' '))).rejects.toThrow('read-only');
  return (JSON.parse((await posted[0]) ?? '') as { readonly input: RollPlan }).input;
}

test.for([
  ['web', { minUptimeMs: 5000, nodes: { length: 3 } }],
  ['web --min-uptime 2min --node n2', { minUptimeMs: 120_000, nodes: ['n2'] }],
  ['web --min-uptime 0', { minUptimeMs: 0 }],
] as const)('service deploy %s', async ([line, plan]) => {
  expect(await storedPlan(line)).toMatchObject(plan);
});
