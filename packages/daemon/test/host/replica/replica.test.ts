/** What a host provides to a replica's container, and how it connects to the executor inside. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { listenOnPath } from '../../../src/host/remote/agent-socket.ts';
import { connectToReplica } from '../../../src/host/replica/replica-socket.ts';
import { runOptions } from '../../../src/host/replica/run-options.ts';
import { provideRuntime } from '../../../src/host/replica/runtime.ts';

function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'systole-replica-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('our executor replaces pacemaker-remoted, its key and its port', () => {
  const planned =
    ' -e PCMK_remote_port=3121 -v /etc/pacemaker/authkey:/etc/pacemaker/authkey -p 3121:31210 -p 192.0.2.9:3121:3121 --user=root ';
  const runtime = { directory: '/state/1', mounted: new Map<string, string>() };

  expect(runOptions(planned, 'web-0', '/run/web-0', runtime).split(/ (?=-)/)).toEqual([
    '-e PCMK_remote_port=3121',
    '-p 3121:31210',
    '--user=root',
    '-e SYSTOLE_NODE_NAME=web-0',
    '-e SYSTOLE_NODE=/usr/lib/systole-container/node',
    '-v /state/1:/usr/lib/systole-container:ro,z',
    '-v /state/1/init:/usr/sbin/pacemaker-remoted:ro',
    '-v /state/1/init:/usr/sbin/pacemaker_remoted:ro',
    '-v /run/web-0:/run/systole:z',
  ]);
  expect(() => runOptions(planned, 'web-0', '/my run', runtime)).toThrow('"/my run" cannot be mounted');
});

test("the runtime is created once, runs Node.js regardless of the image's environment, and replaces unused runtimes", () => {
  const runtimes = scratch();
  const packages = join(import.meta.dirname, '..', '..', '..', '..');
  mkdirSync(join(runtimes, 'of-an-earlier-release'));
  utimesSync(join(runtimes, 'of-an-earlier-release'), 0, 0);

  const { directory } = provideRuntime(runtimes, packages);

  expect(provideRuntime(runtimes, packages).directory).toBe(directory);
  expect(readdirSync(runtimes)).toEqual([basename(directory)]);
  const env = { NODE_OPTIONS: '--require=/of/the/image.js' };
  expect(execFileSync(join(directory, 'node'), ['-p', '6 * 7'], { env, encoding: 'utf8' })).toBe('42\n');
});

test('the runtime of built programs contains koffi, also if npm has installed it outside the build', () => {
  const [root, runtimes] = [scratch(), scratch()];
  const checkout = join(import.meta.dirname, '..', '..', '..', '..', '..');
  const packages = join(root, 'dist', 'packages');
  symlinkSync(join(checkout, 'node_modules'), join(root, 'node_modules'));
  cpSync(join(checkout, 'packages/daemon/container'), join(packages, 'daemon/container'), { recursive: true });
  mkdirSync(join(packages, 'daemon/src'));
  writeFileSync(join(root, 'dist', 'package.json'), '{ "type": "module" }');
  writeFileSync(
    join(packages, 'daemon/src/replica.js'),
    "import koffi from 'koffi'; console.log(koffi.sizeof('int'));",
  );

  const { directory } = provideRuntime(runtimes, packages);

  const program = join(directory, 'packages/daemon/src/replica.js');
  expect(execFileSync(join(directory, 'node'), [program], { encoding: 'utf8' })).toBe('4\n');
});

test('a replica is reached through its own socket, never through a symlink to another', async () => {
  const sockets = scratch();
  await using server = createServer((socket) => socket.end('hello'));
  await listenOnPath(server, join(sockets, 'web-0', 'link.sock'));
  mkdirSync(join(sockets, 'web-1'));
  symlinkSync('../web-0/link.sock', join(sockets, 'web-1', 'link.sock'));
  const heard = async (node: string): Promise<string> => String(await once(connectToReplica(sockets, node), 'data'));

  expect(await heard('web-0')).toBe('hello');
  await expect(heard('web-1')).rejects.toThrow('is not a socket');
  await expect(heard('web-2')).rejects.toThrow('ENOENT');
});
