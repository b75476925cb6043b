/** `check-ipvs` beside a real checker, whose servers are checked through files. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { tryRun } from '../../../../test/lab/command.ts';
import { hasFallback } from '../../agents/ipvs/checker/reachability.ts';
import { parseRules } from '../../agents/ipvs/checker/rules.ts';

const service = '-A -t 192.0.2.100:80';
const server = (host: number): string => `-a -t 192.0.2.100:80 -r 192.0.2.${host}:80 -m`;

let directory = '';
let checker: ChildProcess | undefined;
const own = (name = ''): string => join(directory, 'ipvs-rules', name);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-ipvs-'));
  mkdirSync(own());
});
afterEach(async () => {
  if (checker?.kill('SIGKILL') === true) await once(checker, 'exit');
  checker = undefined;
  rmSync(directory, { recursive: true, maxRetries: 5 });
});

function startChecker(...rules: readonly string[]): void {
  writeFileSync(own('rules'), rules.join('\n'));
  const program = join(import.meta.dirname, '../../agents/ipvs/checker/main.ts');
  checker = spawn(process.execPath, [program, own('rules'), own('health'), 'cat'], { stdio: 'ignore' });
  writeFileSync(own('checker.pid'), `${checker.pid} 0\n`);
}

const checked = (host: number): string =>
  `${server(host)}\ncheck file path=${join(directory, String(host))} every=100ms timeout=200ms down=1`;
const setState = (host: number, state: 'down' | '1'): void => writeFileSync(join(directory, String(host)), state);

async function verdict(instance = 'rules'): Promise<string> {
  const environment = { PATH: process.env['PATH'], HA_RSCTMP: directory, OCF_RESOURCE_INSTANCE: instance };
  const { code, stdout } = await tryRun([join(import.meta.dirname, '../../checks/bin/check-ipvs')], { environment });
  return `${code} ${stdout}`.trim();
}
const eventually = () => expect.poll(() => verdict(), { timeout: 20_000, interval: 200 });
const slow = { timeout: 60_000 };

test('the check fails while no real server passes, and when the checker hangs', slow, async () => {
  setState(1, 'down');
  setState(2, 'down');
  startChecker(service, checked(1), checked(2));
  await eventually().toMatch(/^1 no real server has passed a recent check: 192\.0\.2\.\d:80 of .* is down/u);
  setState(2, '1');
  await eventually().toBe('0');
  checker?.kill('SIGSTOP');
  await eventually().toMatch(/^1 /u);
});

test('the check passes if a sorry server responds instead', slow, async () => {
  setState(1, 'down');
  startChecker(service, 'sorry 127.0.0.1:80', checked(1));
  await eventually().toBe('0');
});

test('the check passes for a ruleset without checks, with or without a checker', slow, async () => {
  expect(await verdict()).toBe('0');
  startChecker(service, `maintenance ${directory}`, server(1));
  await eventually().toBe('0');
});

test('the check causes no recovery of another kind of resource', async () => {
  expect(await verdict('address')).toMatch(/^190 degraded: /u);
});

test('a server without checks counts as reachable', () => {
  const has = (...rules: readonly string[]): boolean => hasFallback(parseRules(rules.join('\n')).services);
  expect([has(service, checked(1)), has(service, checked(1), server(2))]).toEqual([false, true]);
});
