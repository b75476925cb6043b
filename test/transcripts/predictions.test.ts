/** Whatever fences the nodes, every way to ask what the cluster would do gives the answer that the DC then acts on. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { routes } from '@systole/api/client';
import { withQuorum } from '@systole/cib';
import { epoch, instant } from '@systole/kernel';
import type { Transition } from '@systole/pe';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { topOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { runWords } from '../../packages/cli/src/interpreter/run.ts';
import { Context } from '../../packages/cli/src/shell/context.ts';
import { readOptions } from '../../packages/cli/src/shell/options.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { quietTerminal } from '../../packages/cli/test/support.ts';
import { readCib, statusReport } from '../../packages/status/src/status-report.ts';
import { ScriptedCluster } from '../support/scripted-cluster.ts';
import { web } from './options/effect.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-predictions-'));
const socket = join(directory, 'daemon.sock');
let cluster: ScriptedCluster;

function status(): ReturnType<typeof statusReport> {
  const node = cluster.node('n2');
  const at = epoch(Date.now());
  const sources = {
    cluster: 'test',
    node,
    predict: () => Promise.reject(new Error('the status needs no prediction')),
    now: () => instant(cluster.now),
    wall: () => at,
    timeZone: 'UTC',
    ownAddress: () => undefined,
    isQuorum: () => true,
  };
  return statusReport(sources, readCib(node.cib, { isQuorate: true, dc: 'n1', at, timeZone: 'UTC' }));
}

const daemon = createServer(({ url }, response) => {
  if (url === routes.getStatus.path) response.end(JSON.stringify(status()));
  else if (url === routes.getCib.path) response.end(JSON.stringify({ cib: withQuorum(cluster.cib, true) }));
  else response.writeHead(503).end();
});

beforeAll(async () => {
  mkdirSync(join(directory, 'systole'));
  await new Promise<void>((resolve) => void daemon.listen(socket, resolve));
});
afterAll(() => {
  daemon.close();
  rmSync(directory, { recursive: true });
});
beforeEach(() => void vi.stubEnv('XDG_STATE_HOME', directory));
afterEach(() => vi.unstubAllEnvs());

async function systole(line: string): Promise<string> {
  const { options, words } = readOptions(line.split(' '));
  let output = '';
  const terminal = { ...quietTerminal, out: (text: string) => void (output += text) };
  expect(await runWords(new Context(options, terminal, socket), topOf(root), words)).toBe(0);
  return output;
}

/** The fencing and the starts that a `simulate` command predicts for the loss of n3. */
async function predicted(command: string): Promise<readonly string[]> {
  const file = join(directory, 'graph.json');
  await systole(`${command} --node-fail n3 --save-graph ${file}`);
  return (JSON.parse(readFileSync(file, 'utf8')) as Transition).actions
    .filter(({ kind, operation, resource }) => kind === 'fence' || (operation === 'start' && resource === 'web'))
    .map(({ kind, node }) => `${kind === 'fence' ? 'fence' : 'start'} ${node}`)
    .toSorted();
}

const device = 'primitive power stonith:fence_test';
const recovery = ['fence n3', 'start n2'];

test.for([
  ['a device', device, 0, recovery],
  ['a watchdog', 'property fencing-watchdog-timeout=5s', 2000, recovery],
  ['a watchdog with an automatic timeout', 'property fencing-watchdog-timeout=-1', 2000, recovery],
  ['a device and a watchdog', `${device}\nproperty fencing-watchdog-timeout=-1`, 2000, recovery],
  ['fencing disabled', 'property fencing-enabled=false', 0, ['start n2']],
  ['no fence device', 'property fencing-enabled=true', 0, []],
  ['an automatic timeout but no watchdog', 'property fencing-watchdog-timeout=-1', 0, []],
] as const)('all predictions agree with the DC in a cluster with %s', async ([, fencing, watchdogMs, expected]) => {
  cluster = new ScriptedCluster({ watchdogMs }).configure(`${fencing}\n${web()}\nlocation second web 50: n2`);
  const isManaged = expected.length > 0;
  expect(cluster.where('web')).toEqual(isManaged ? ['n3'] : []);

  const file = join(directory, 'export.xml');
  await systole(`--force cib export ${file}`);
  await systole('--force cib new copy');
  for (const command of ['simulate --live', `simulate --xml ${file}`, '--cib copy simulate --live'])
    expect([command, await predicted(command)]).toEqual([command, expected]);

  const { version, messages } = status();
  const copy = JSON.parse(await systole('--cib copy --json status')) as ReturnType<typeof status>;
  expect(copy.version).toBe(version);
  expect(copy.messages.slice(1)).toEqual(messages);
  expect(messages.some(({ level }) => level === 'error')).toBe(!isManaged);
  expect((await systole('--dry-run node standby n3')).includes('move web from n3 to n2')).toBe(isManaged);

  cluster.powerOff('n3').run(30_000);
  expect(cluster.where('web')).toEqual(isManaged ? ['n2'] : []);
});
