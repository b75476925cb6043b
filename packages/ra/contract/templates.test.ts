/** Runs the agents that `systole ra new` writes through `systole ra test`, and under the tracer. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { tryRun } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { root } from '../../../test/support/repository.ts';

const work = mkdtempSync(join(tmpdir(), 'systole-templates-'));
afterAll(() => rmSync(work, { recursive: true }));

const systole = (...words: readonly string[]) =>
  tryRun([process.execPath, join(root, 'node_modules/.bin/systole'), ...words]);

/** Creates an agent whose files are all in a directory of its own, for a wrapper script with this body. */
async function create(options: readonly string[], body = 'sleep 60; exit'): Promise<string> {
  const directory = mkdtempSync(join(work, 'agent-'));
  const path = join(directory, 'shop');
  expect((await systole('ra', 'new', path, ...options)).code).toBe(0);
  writeFileSync(`${path}.sh`, `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  const text = readFileSync(path, 'utf8')
    .replaceAll('/usr/local/bin/shop', `${path}.sh`)
    .replaceAll(/\/var\/log|\/run\b/g, directory)
    .replaceAll(/crm_attribute|attrd_updater/g, 'echo');
  writeFileSync(path, text);
  return path;
}

const slow = { timeout: 120_000, concurrent: true };

for (const options of [['--lsb'], ['--promotable'], ['--python', '--promotable']]) {
  const condition = options.includes('--python') ? skipIf(needs('/usr/bin/python3').unmet) : {};
  test(`the agent for ${options.join(' ')} passes, and can be traced`, { ...slow, ...condition }, async () => {
    const path = await create(options);
    const isInitScript = options.includes('--lsb');
    const { stdout } = await systole('ra', 'test', path, `promotable=${!isInitScript}`);
    expect(stdout).toContain('passed all checks');

    const traces = `${path}-traces`;
    const traced = await tryRun([
      join(root, 'packages/ra/drivers/trace'),
      `${traces}/shop`,
      path,
      isInitScript ? 'status' : 'monitor',
    ]);
    expect(traced.code).toBe(isInitScript ? 3 : 7);
    expect(traced.stderr).not.toContain('+');
    const file = join(traces, readdirSync(traces)[0] ?? '');
    expect(readFileSync(file, 'utf8')).toMatch(/\.pid|PID_FILE/);
    expect(statSync(file).mode & 0o077).toBe(0);
  });
}

test('the directory of an agent that traces itself is private too', async () => {
  const [agent, traces] = [join(work, 'self-tracing'), join(work, 'traces')];
  writeFileSync(agent, '#!/bin/sh\n# ocf-shellfuncs\n', { mode: 0o755 });
  mkdirSync(traces, { mode: 0o755 });
  expect((await tryRun([join(root, 'packages/ra/drivers/trace'), `${traces}/shop`, agent, 'monitor'])).code).toBe(0);
  expect(statSync(traces).mode & 0o077).toBe(0);
});

test('the test fails an agent whose stop leaves a process behind', slow, async () => {
  const { stdout } = await systole('ra', 'test', await create([], 'setsid sleep 100; exit'));
  const pid = /FAILED +processes after the stop.*sleep \((\d+)\)/.exec(stdout)?.[1];
  expect(pid, stdout).toBeDefined();
  process.kill(Number(pid));
});

test('the test fails an agent whose service exits soon after the start', slow, async () => {
  expect((await systole('ra', 'test', await create([], 'sleep 2'))).stdout).toMatch(/FAILED +(?:monitor|probe|start)/);
});

for (const options of [['--lsb'], [], ['--python']]) {
  const condition = options.includes('--python') ? skipIf(needs('/usr/bin/python3').unmet) : {};
  test(`the agent for [${options.join()}] reports a crash with its log`, { ...slow, ...condition }, async () => {
    const path = await create(options, 'until [ -e "$0.crash" ]; do sleep 0.1; done; echo "fatal: no database"');
    const monitor = () => tryRun([path, options.includes('--lsb') ? 'status' : 'monitor']);
    writeFileSync(`${path}.log`, 'an earlier run\n');
    expect((await tryRun([path, 'start'])).code).toBe(0);
    writeFileSync(`${path}.sh.crash`, '');
    await vi.waitFor(async () => expect((await monitor()).code).toBeOneOf([3, 7]), 60_000);
    expect((await monitor()).stderr).toMatch(/^fatal: no database\n/);
    await tryRun([path, 'stop']);
    expect((await monitor()).stderr).not.toContain('fatal');
  });
}
