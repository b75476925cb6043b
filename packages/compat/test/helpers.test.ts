/** The shell programs themselves, against a socket. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readCall, runAgentCommand, encodeOutput } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

const helpers = join(import.meta.dirname, '../../ra/helpers');
const context = new VirtualContext();
let folder = '';
let server: Server;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'systole-helpers-'));
  server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const call = readCall(Buffer.concat(chunks));
      if (!call.ok) {
        response.writeHead(400).end(call.error);
        return;
      }
      void runAgentCommand(call.value, context).then((output) => response.end(encodeOutput(output)));
    });
  });
  await new Promise<void>((resolve) => {
    server.listen(join(folder, 'socket'), resolve);
  });
});
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

const call = (
  program: string,
  argv: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<Ended> =>
  new Promise((resolve) => {
    const env = {
      PATH: `${helpers}:/usr/sbin:/usr/bin:/sbin:/bin`,
      SYSTOLE_SOCKET: join(folder, 'socket'),
      SYSTOLE_NODE: process.execPath,
      OCF_RESOURCE_INSTANCE: 'db:0',
      ...environment,
    };
    execFile(join(helpers, program), [...argv], { env }, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === 'number' ? error.code : error === null ? 0 : -1, stdout, stderr });
    });
  });

describe('a helper program', () => {
  test('hands its arguments over as they are, blanks, quotes and letters beyond ASCII included', async () => {
    const value = `two  words, "quoted" $HOME \\ ünï:5,`;
    expect(await call('crm_attribute', ['-l', 'reboot', '-n', 'odd', '-v', value])).toEqual({
      code: 0,
      stdout: '',
      stderr: '',
    });
    expect(await call('crm_attribute', ['-l', 'reboot', '-n', 'odd', '-G', '-q'])).toMatchObject({
      code: 0,
      stdout: `${value}\n`,
    });
  });

  test('speaks for the resource that called it', async () => {
    await call('crm_master', ['-l', 'reboot', '-v', '42']);
    expect((await call('crm_attribute', ['--promotion', '-G', '-Q'])).stdout).toBe('42\n');
  });

  test('ends with the code of the answer, and complains on standard error', async () => {
    expect(await call('crm_attribute', ['-l', 'reboot', '-n', 'none', '-G'])).toEqual({
      code: 105,
      stdout: '',
      stderr: 'crm_attribute: attribute none is not set on alpha\n',
    });
  });

  test('prints answers of many lines', async () => {
    const { stdout } = await call('crm_mon', ['-1', '--output-as=xml']);
    expect(stdout.split('\n').length).toBeGreaterThan(10);
    expect(stdout).toContain('<node name="beta"');
  });

  test('edits the CIB in a file, and sends what that changed', async () => {
    const onFile = { CIB_file: join(folder, 'cib.xml') };
    const original = join(folder, 'cib.orig.xml');
    const { stdout } = await call('cibadmin', ['-Q']);
    writeFileSync(original, stdout);
    writeFileSync(onFile.CIB_file, stdout);
    const xml = '<rsc_location id="off" rsc="web" node="beta" score="-INFINITY"/>\n';
    writeFileSync(join(folder, 'constraint.xml'), xml);
    expect(await call('cibadmin', ['--create', '-x', join(folder, 'constraint.xml')], onFile)).toMatchObject({
      code: 0,
    });
    expect((await call('cibadmin', ['-Q', '-o', 'constraints'], onFile)).stdout).toContain('id="off"');
    expect((await call('crm_mon', ['--as-xml'], onFile)).stdout).toContain('<ban id="off"');
    expect(context.cib.configuration.constraints).toEqual([]);
    expect(await call('crm_resource', ['-r', 'web', '--cleanup'], onFile)).toMatchObject({ code: 3 });
    const patch = await call('crm_diff', ['-o', original, '-n', onFile.CIB_file]);
    const copy = { CIB_file: original };
    expect(await call('cibadmin', ['--patch', '--xml-text', patch.stdout], copy)).toMatchObject({ code: 0 });
    expect(readFileSync(original, 'utf8')).toContain('id="off"');
    expect(context.cib.configuration.constraints).toEqual([]);
    expect(await call('cibadmin', ['--patch', '--xml-text', patch.stdout])).toMatchObject({ code: 0, stderr: '' });
    expect(context.cib.configuration.constraints).toMatchObject([{ id: 'off' }]);
  });

  test('moves a resource in a file, and writes what would come of it into others', async () => {
    const [file, after, graph] = [join(folder, 'moved.xml'), join(folder, 'after.xml'), join(folder, 'graph.xml')];
    const { cib } = context;
    writeFileSync(file, (await call('cibadmin', ['-Q'])).stdout);
    await call('crm_attribute', ['-n', 'stonith-enabled', '-v', 'false'], { CIB_file: file });
    expect(await call('crm_resource', ['-r', 'web', '--move', '-N', 'alpha'], { CIB_file: file })).toMatchObject({
      code: 0,
    });
    expect(readFileSync(file, 'utf8')).toContain('cli-prefer-web');
    expect(await call('crm_simulate', ['-Sx', file, '-O', after, '--save-graph', graph])).toMatchObject({ code: 0 });
    expect(readFileSync(graph, 'utf8')).toMatch(/operation="start" [^>]*on_node="alpha"[^>]*>\s*<primitive id="web"/u);
    expect((await call('crm_resource', ['-r', 'web', '-WQ'], { CIB_file: after })).stdout).toBe('alpha\n');
    expect(context.cib).toBe(cib);
    expect(await call('crm_simulate', ['-x', join(folder, 'none.xml')])).toMatchObject({ code: 66 });
    expect(await call('crm_simulate', ['-x', graph])).toMatchObject({ code: 65 });
    expect(await call('crm_simulate', ['-L', '-O', folder])).toMatchObject({ code: 73 });
  });

  test('says so when no daemon answers', async () => {
    const lost = await call('crm_node', ['-l'], { SYSTOLE_SOCKET: join(folder, 'nobody') });
    expect(lost.code).toBe(102);
    expect(lost.stderr).toContain('no answer from the cluster');
  });

  test('tells programs that watch over machines, in their format, that no daemon answers', async () => {
    const nobody = { SYSTOLE_SOCKET: join(folder, 'nobody') };
    expect(await call('crm_mon', ['-s'], nobody)).toMatchObject({
      code: 2,
      stdout: 'CLUSTER CRIT: the daemon does not answer\n',
    });
    const xml = await call('crm_mon', ['--output-as=xml'], nobody);
    expect(xml).toMatchObject({ code: 102, stdout: expect.stringContaining('<status code="102"') as string });
  });

  test('lists and describes services of this machine, whether systemd or an init script starts them', async () => {
    const unit = 'echo "systole-test.service enabled enabled"';
    writeFileSync(join(folder, 'systemctl'), `#!/bin/sh\n${unit}\n`, { mode: 0o755 });
    const machine = { PATH: `${folder}:/usr/bin:/bin` };
    for (const standard of ['systemd', 'service']) {
      const { stdout } = await call('crm_resource', ['--list-agents', standard], machine);
      expect(stdout.split('\n')).toContain('systole-test');
      expect(await call('crm_resource', ['--show-metadata', `${standard}:systole-test`], machine)).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('<resource-agent name="systole-test"') as string,
      });
    }
  });

  test('knows the node’s name without asking', async () => {
    const alone = { SYSTOLE_SOCKET: join(folder, 'nobody'), SYSTOLE_NODE_NAME: 'gamma' };
    expect(await call('crm_node', ['-n'], alone)).toMatchObject({ code: 0, stdout: 'gamma\n' });
    expect((await call('pacemakerd', ['-$'])).stdout).toMatch(/^Pacemaker 2\.1/);
  });

  test('crm_mon keeps a page up to date in the background, as the agents named ClusterMon want it', async () => {
    const [page, number] = [join(folder, 'page.html'), join(folder, 'page.pid')];
    const argv = ['-p', number, '-d', '-i', '1', '-r', '--output-as=html', `--output-to=${page}`];
    expect(await call('crm_mon', argv)).toMatchObject({ code: 0, stderr: '' });
    const pid = Number(readFileSync(number, 'utf8'));
    try {
      const said = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      expect(said).toMatch(new RegExp(`crm_mon.*${number}`, 'u'));
      await expect.poll(() => existsSync(page) && readFileSync(page, 'utf8')).toContain('  * Online: [');
      const first = statSync(page).ino;
      await expect.poll(() => statSync(page).ino, { timeout: 8000 }).not.toBe(first);
    } finally {
      process.kill(-pid, 'SIGKILL');
    }
  });
});

describe('work on a file', () => {
  test('needs no daemon', async () => {
    const file = join(folder, 'offline.xml');
    const environment = { SYSTOLE_SOCKET: join(folder, 'nobody-listens') };
    writeFileSync(file, (await call('cibadmin', ['--empty'], environment)).stdout);
    const onFile = { ...environment, CIB_file: file };
    expect((await call('crm_attribute', ['-n', 'stonith-enabled', '-v', 'false'], onFile)).code).toBe(0);
    expect(readFileSync(file, 'utf8')).toContain('value="false"');
    expect(await call('crm_verify', ['-x', file], environment)).toEqual({ code: 0, stdout: '', stderr: '' });
  }, 30_000);
});
