/** Tests of the helper scripts, against a socket. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exportCib } from '@systole/cib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readCall, runAgentCommand, encodeOutput } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

const helpers = join(import.meta.dirname, '../../ra/helpers');
const context = new VirtualContext();
let directory = '';
let server: Server;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'systole-helpers-'));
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
    server.listen(join(directory, 'socket'), resolve);
  });
});
afterAll(() => {
  server.close();
  rmSync(directory, { recursive: true, force: true });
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
      SYSTOLE_SOCKET: join(directory, 'socket'),
      SYSTOLE_NODE: process.execPath,
      OCF_RESOURCE_INSTANCE: 'db:0',
      ...environment,
    };
    execFile(join(helpers, program), [...argv], { env }, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === 'number' ? error.code : error === null ? 0 : -1, stdout, stderr });
    });
  });

describe('a helper script', () => {
  test('passes its arguments unchanged, including spaces, quotes and non-ASCII characters', async () => {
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

  test('passes the resource instance of the calling agent', async () => {
    await call('crm_master', ['-l', 'reboot', '-v', '42']);
    expect((await call('crm_attribute', ['--promotion', '-G', '-Q'])).stdout).toBe('42\n');
  });

  test('exits with the status of the response, and prints errors on standard error', async () => {
    expect(await call('crm_attribute', ['-l', 'reboot', '-n', 'none', '-G'])).toEqual({
      code: 105,
      stdout: '',
      stderr: 'crm_attribute: attribute none is not set on alpha\n',
    });
  });

  test('prints multi-line output', async () => {
    const { stdout } = await call('crm_mon', ['-1', '--output-as=xml']);
    expect(stdout.split('\n').length).toBeGreaterThan(10);
    expect(stdout).toContain('<node name="beta"');
  });

  test('edits a CIB file, and applies the difference to the cluster', async () => {
    const onFile = { CIB_file: join(directory, 'cib.xml') };
    const original = join(directory, 'cib.orig.xml');
    const { stdout } = await call('cibadmin', ['-Q']);
    writeFileSync(original, stdout);
    writeFileSync(onFile.CIB_file, stdout);
    const xml = '<rsc_location id="off" rsc="web" node="beta" score="-INFINITY"/>\n';
    writeFileSync(join(directory, 'constraint.xml'), xml);
    expect(await call('cibadmin', ['--create', '-x', join(directory, 'constraint.xml')], onFile)).toMatchObject({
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

  test('moves a resource in a file, and saves the simulated result', async () => {
    const [file, after, graph] = [
      join(directory, 'moved.xml'),
      join(directory, 'after.xml'),
      join(directory, 'graph.xml'),
    ];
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
    expect(await call('crm_simulate', ['-x', join(directory, 'none.xml')])).toMatchObject({ code: 66 });
    expect(await call('crm_simulate', ['-x', graph])).toMatchObject({ code: 65 });
    expect(await call('crm_simulate', ['-L', '-O', directory])).toMatchObject({ code: 73 });
  });

  test('reports that the daemon is unreachable', async () => {
    const lost = await call('crm_node', ['-l'], { SYSTOLE_SOCKET: join(directory, 'nobody') });
    expect(lost.code).toBe(102);
    expect(lost.stderr).toContain('no answer from the cluster');
  });

  test('reports an unreachable daemon in the format that monitoring requested', async () => {
    const nobody = { SYSTOLE_SOCKET: join(directory, 'nobody') };
    expect(await call('crm_mon', ['-s'], nobody)).toMatchObject({
      code: 2,
      stdout: 'CLUSTER CRIT: the daemon does not answer\n',
    });
    const xml = await call('crm_mon', ['--output-as=xml'], nobody);
    expect(xml).toMatchObject({ code: 102, stdout: expect.stringContaining('<status code="102"') as string });
  });

  test('lists and describes systemd units and init scripts', async () => {
    const unit = 'echo "systole-test.service enabled enabled"';
    writeFileSync(join(directory, 'systemctl'), `#!/bin/sh\n${unit}\n`, { mode: 0o755 });
    const machine = { PATH: `${directory}:/usr/bin:/bin` };
    for (const standard of ['systemd', 'service']) {
      const { stdout } = await call('crm_resource', ['--list-agents', standard], machine);
      expect(stdout.split('\n')).toContain('systole-test');
      expect(await call('crm_resource', ['--show-metadata', `${standard}:systole-test`], machine)).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('<resource-agent name="systole-test"') as string,
      });
    }
  });

  test.each([
    ['systemd:app.service', 0],
    ['service:app.service', 0],
    ['systemd:db@15-main', 0],
    ['systemd:db@10.0.0.1:5432.service', 0],
    ['systemd:backup.timer', 0],
    [String.raw`systemd:srv-a\x2db.mount`, 0],
    ['systemd:backup', 105],
    ['systemd:app@one', 105],
    ['systemd:a.p', 105],
    ['lsb:app', 105],
  ])('the metadata query for %s exits with %i', async (agent, code) => {
    const units = String.raw`printf '%s static -\n' app.service db@.service backup.timer 'srv-a\x2db.mount'`;
    writeFileSync(join(directory, 'systemctl'), `#!/bin/sh\n${units}\n`, { mode: 0o755 });
    const machine = { PATH: `${directory}:/usr/bin:/bin` };
    expect(await call('crm_resource', ['--show-metadata', agent], machine)).toMatchObject({ code });
  });

  test('prints the node name without contacting the daemon', async () => {
    const alone = { SYSTOLE_SOCKET: join(directory, 'nobody'), SYSTOLE_NODE_NAME: 'gamma' };
    expect(await call('crm_node', ['-n'], alone)).toMatchObject({ code: 0, stdout: 'gamma\n' });
    expect((await call('pacemakerd', ['-$'])).stdout).toMatch(/^Pacemaker 2\.1/);
  });

  test('crm_mon refreshes a page in the background, as the ClusterMon agents require', async () => {
    const [page, number] = [join(directory, 'page.html'), join(directory, 'page.pid')];
    const argv = ['-p', number, '-d', '-i', '1', '-r', '--output-as=html', `--output-to=${page}`];
    expect(await call('crm_mon', argv)).toMatchObject({ code: 0, stderr: '' });
    const pid = Number(readFileSync(number, 'utf8'));
    try {
      const commandLine = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      expect(commandLine).toMatch(new RegExp(`crm_mon.*${number}`, 'u'));
      await expect.poll(() => existsSync(page) && readFileSync(page, 'utf8')).toContain('  * Online: [');
      const first = statSync(page).ino;
      await expect.poll(() => statSync(page).ino, { timeout: 8000 }).not.toBe(first);
    } finally {
      process.kill(-pid, 'SIGKILL');
    }
  });
});

describe('a command on a file', () => {
  test('needs no daemon', async () => {
    const file = join(directory, 'offline.xml');
    const environment = { SYSTOLE_SOCKET: join(directory, 'nobody-listens') };
    writeFileSync(file, (await call('cibadmin', ['--empty'], environment)).stdout);
    const onFile = { ...environment, CIB_file: file };
    expect((await call('crm_attribute', ['-n', 'stonith-enabled', '-v', 'false'], onFile)).code).toBe(0);
    expect(readFileSync(file, 'utf8')).toContain('value="false"');
    expect(await call('crm_verify', ['-x', file], environment)).toEqual({ code: 0, stdout: '', stderr: '' });
  }, 30_000);
});

describe('crm_resource runs an agent as the caller', { timeout: 60_000 }, () => {
  const agent = `#!/bin/sh
echo "$1 $OCF_RESOURCE_INSTANCE $OCF_RESKEY_delay $OCF_CHECK_LEVEL"
[ "$OCF_RESKEY_delay" != never ] || { echo 'ocf-exit-reason:delay is not a number' >&2; exit 6; }
`;

  function environment(): Readonly<Record<string, string>> {
    const [provider, file] = [join(directory, 'ocf/resource.d/test'), join(directory, 'agent.xml')];
    mkdirSync(provider, { recursive: true });
    writeFileSync(join(provider, 'echo'), agent, { mode: 0o755 });
    writeFileSync(file, exportCib(new VirtualContext().cib).replace('"systole" type="dummy"', '"test" type="echo"'));
    return { OCF_ROOT: join(directory, 'ocf'), CIB_file: file, SYSTOLE_CONFIG: join(directory, 'absent.yaml') };
  }

  test('with the configured parameters', async () => {
    expect(await call('crm_resource', ['-r', 'web', '--force-check=10'], environment())).toEqual({
      code: 0,
      stdout: 'Operation force-check for web (ocf:test:echo) returned 0 (ok)\nmonitor web 5 10\n',
      stderr: '',
    });
  });

  test('with the parameters on the command line, and exits with its status', async () => {
    const argv = '--validate --output-as xml --class ocf --provider test --agent echo --option delay=never'.split(' ');
    const { code, stdout } = await call('crm_resource', argv, environment());
    expect(code).toBe(6);
    expect(stdout).toMatch(/<agent-status code="6" .*reason="delay is not a number"/);
  });

  test('but does not start a second copy', async () => {
    const { code, stderr } = await call('crm_resource', ['-r', 'dbs', '--force-start'], environment());
    expect([code, stderr]).toEqual([107, expect.stringContaining('it is active on beta')]);
  });
});

test('the daemon gets the content of an input file from the helper script, and names the output file', async () => {
  const [input, output] = [join(directory, 'fragment.xml'), join(directory, 'result.xml')];
  writeFileSync(input, '<primitive id="web" description="from a file"/>');
  expect(await call('cibadmin', [`-Mx${input}`])).toEqual({ code: 0, stdout: '', stderr: '' });
  const argv = ['-r', 'web', '-G', 'description', `--output-to=${output}`];
  expect(await call('crm_resource', argv)).toEqual({ code: 0, stdout: '', stderr: '' });
  expect(readFileSync(output, 'utf8')).toBe('from a file\n');
});
