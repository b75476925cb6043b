/** `npm run sandbox`, with the faults that its prompt offers, and its console. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Relay } from '../../examples/demo/relay.ts';
import { openPage, startChromium } from '../../packages/console/test/chromium.ts';
import { devices, Visitor } from '../lab/console-visitor.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';

const nobody = { uid: 65_534, gid: 65_534 };
const isOpenToNobody = process.getuid?.() === 0 && spawnSync('test', ['-r', import.meta.filename], nobody).status === 0;

/** `type` enters lines at the prompt, and returns the output once it matches. Only root gets machines. */
function startSandbox(user: { readonly uid?: number; readonly gid?: number } = {}) {
  const sandbox = spawn(process.execPath, [join(root, 'examples/demo/main.ts'), '--sandbox'], user);
  const exited = once(sandbox, 'exit');
  onTestFinished(async () => {
    sandbox.kill();
    await exited;
  });
  let output = '';
  for (const stream of [sandbox.stdout, sandbox.stderr]) stream.on('data', (text) => (output += String(text)));
  const type = async (lines: string, expected: RegExp): Promise<string> => {
    output = '';
    sandbox.stdin.write(`${lines}\n`);
    await vi.waitFor(() => expect(output).toMatch(expected), 180_000);
    return output;
  };
  return { type, exited };
}

test('the sandbox fences a node that is split off, and takes it back', { timeout: 400_000 }, async () => {
  const { type, exited } = startSandbox(isOpenToNobody ? nobody : {});
  const greeting = await type('', /stop the cluster and delete it/u);
  expect(greeting).not.toMatch(/quorum lost/u);
  const [, url = ''] = /responds at (\S+),/u.exec(greeting) ?? [];
  expect(await (await fetch(url)).text()).toMatch(/^The shop is served by n\d/u);
  const [, suggested = ''] = /In another terminal: (.*)/u.exec(greeting) ?? [];
  const builtAt = () => statSync(join(root, 'dist', 'bin'), { throwIfNoEntry: false })?.ctimeMs;
  const before = builtAt();
  const { stdout } = spawnSync('sh', ['-c', suggested], { encoding: 'utf8', cwd: root });
  expect(builtAt()).toBe(before);
  expect(stdout).toMatch(/Cluster demo, with quorum/u);
  expect(stdout).not.toMatch(/^(?:DOWN|ERROR|WARN)/mu);
  await type('split n4', /usage: split n1\|n2\|n3/u);
  await type('split n2', /n2 was fenced/u);
  await type('heal\non n2', /n2 is a member/u);
  await type('systole status', /Cluster demo, with quorum/u);
  await type('quit', /^/u);
  expect(await exited).toEqual([0, null]);
});

test(
  'for root, it has floating IP addresses outside the network of this host, and a Redis that survives a power cut',
  { ...skipIf(needs('root', 'nft', 'nsenter', 'redis-server').unmet), timeout: 400_000 },
  async () => {
    const hostState = (): string =>
      spawnSync('sh', ['-c', 'ip -brief address; ls -l /etc/redis /var/lib/redis']).stdout.toString();
    const before = hostState();
    const { type, exited } = startSandbox();
    const greeting = await type('', /stop the cluster and delete it/u);
    const [, url = ''] = /responds at (\S+),/u.exec(greeting) ?? [];
    const [, suggested = ''] = /In another terminal: (.*)/u.exec(greeting) ?? [];
    const visit = async (): Promise<string> => await (await fetch(url, { signal: AbortSignal.timeout(5000) })).text();
    expect(await visit()).toMatch(/^The shop is served by n\d.\nThis is visit 1,/u);
    const status = (): string => spawnSync('sh', ['-c', suggested], { encoding: 'utf8' }).stdout;
    const poll = { timeout: 120_000, interval: 1000 };
    expect(status()).toMatch(/10\.77\.0\.100/u);
    expect(status()).not.toMatch(/^(?:DOWN|ERROR|WARN)|not verified/mu);
    expect(hostState()).toBe(before);
    await type('off n1', /n1 was fenced/u);
    await vi.waitFor(async () => expect(await visit()).toMatch(/by n[23].\nThis is visit (?!1,)/u), poll);
    await type('on n1', /n1 is a member/u);
    await type('break', /failed/u);
    await vi.waitFor(() => expect(status()).toContain('unknown directive "lisen"'), poll);
    await type('quit', /^/u);
    expect(await exited).toEqual([0, null]);
    expect(hostState()).toBe(before);
  },
);

test(
  'services are added, changed, deployed, run and removed in the browser, beside another sandbox',
  { ...skipIf(needs('chromium', 'openssl').unmet), timeout: 500_000 },
  async () => {
    const other = new Relay(['n1', 'n2', 'n3']);
    await other.open();
    onTestFinished(() => other.close());
    const { type, exited } = startSandbox();
    const [link = ''] = /https:[\w:/.#=-]+/u.exec(await type('', /stop the cluster and delete it/u)) ?? [];
    await using browser = await startChromium();
    const page = await openPage(browser, { waitMs: 90_000, browserLog: [] }, devices.keyboard);
    await page.goto(link);
    const user = new Visitor(page, 'keyboard');
    const apply = async (button: string): Promise<void> => {
      await user.preview(button);
      await user.apply();
      await user.close();
    };
    const command = `sleep ${process.pid}`;
    const copies = (): number => Number(spawnSync('pgrep', ['--count', '--full', '--exact', command]).stdout);

    await user.follow('Add a service');
    await user.type('Name', 'worker');
    await user.type('Commands', `echo ready; exec ${command}`);
    await page.getByLabel('Where its data is').selectOption('no-data');
    await apply('Preview changes');
    await user.press('Show logs');
    await user.sees(/^ready$/u);

    await user.follow('Change options');
    await user.type('Health check', 'true');
    await apply('Preview changes');
    await user.sees('service set worker --check true');
    await user.follow('Deploy');
    await user.type('Install command', 'exit 3');
    await user.press('Preview deploy');
    await user.sees('A release requires both an install and an undo command.');
    await user.type('Undo command', 'true');
    await user.preview('Preview deploy');
    await user.sees("systole service deploy worker --run 'exit 3' --undo true");
    expect(await user.barriers('deploy')).toEqual([]);
    await user.press('Apply');
    await user.sees('worker was not deployed');
    await user.close();
    await user.goTo('worker');
    await user.follow('Redeploy');
    await user.type('Install command', 'true');
    await user.type('Undo command', 'true');
    await apply('Preview deploy');
    await user.sees('service deploy worker --run');

    await user.navigate('Services');
    await user.follow('Add a service');
    await user.type('Name', 'report');
    await page.getByLabel('Kind of service').selectOption('job');
    await user.type('Commands', 'echo written');
    await user.type('When it runs', 'yearly');
    await page.getByLabel('Where its data is').selectOption('no-data');
    await apply('Preview changes');
    await user.sees('It has not run yet.');
    await apply('Run now: report');
    expect(await page.getByRole('region', { name: 'Runs' }).innerText()).toMatch(/Succeeded.*requested by.*written/su);
    expect(await user.barriers('job')).toEqual([]);
    await user.goTo('worker');

    const [, host = ''] = /^worker .*?(n\d)/mu.exec(await type('service list', /^worker /mu)) ?? [];
    const survivor = host === 'n1' ? 'n2' : 'n1';
    await type(`off ${host}`, new RegExp(`${host} was fenced`, 'u'));
    await type(`use ${survivor}\n--wait service start worker\nservice list`, /^worker +healthy/mu);
    expect(copies()).toBe(1);
    if (host === 'n1') await user.press('Open n2');

    await user.preview('Remove worker');
    await user.type(/To confirm, type/, 'worker');
    await user.apply();
    await user.close();
    await user.sees('service remove worker');
    expect(copies()).toBe(0);
    await type('quit', /^/u);
    expect(await exited).toEqual([0, null]);
  },
);
