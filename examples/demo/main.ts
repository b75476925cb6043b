/**
 * Demonstrates a failover: three machines made of namespaces, a web server behind a floating IP address, and a client that
 * requests a page every 10 ms while the active machine loses power.
 *
 * Everything runs in private namespaces, unprivileged ones where the kernel allows that, and disappears when the program
 * exits. Without namespaces the cluster runs on loopback, without the floating IP address.
 *
 * With `--sandbox`, or its older name `--console`, a cluster keeps running instead: for root on such machines, and otherwise on loopback.
 */
import '../../test/support/require-linux.ts';
import { spawn, spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { isDemoInside, namespaceFlags } from './inside.ts';
import { LoopbackCluster } from './loopback-cluster.ts';
import { loopbackDemo } from './loopback.ts';
import { MachineCluster, privateDirectories } from './machine-cluster.ts';
import { namespacesDemo } from './namespaces.ts';

const { values } = parseArgs({ options: { sandbox: { type: 'boolean' }, console: { type: 'boolean' } } });
const nobody = 65_534;

if (values.sandbox === true || values.console === true) {
  // Exits explicitly, because standard input may still be open.
  process.exit(await sandbox());
} else if (isDemoInside()) {
  process.exitCode = await namespacesDemo();
} else {
  const problem = whyNoNamespaces();
  if (problem === undefined) {
    process.exitCode = await runInside(namespaceFlags());
  } else {
    process.stdout.write(
      `Cannot simulate three machines on this host: ${problem}.\n` +
        'The cluster runs on loopback instead, with real daemons but without a floating IP address.\n\n',
    );
    process.exitCode = await loopbackDemo();
  }
}

/** `systole-console` refuses to run as root. Root becomes `nobody`, or appears to in a user namespace. */
async function sandbox(): Promise<number> {
  const { runSandbox } = await import('./sandbox.ts');
  const onLoopback = (hasConsole: boolean): Promise<number> =>
    runSandbox((options) => LoopbackCluster.create({ ...options, isSandbox: true }), hasConsole);
  if (process.getuid?.() !== 0) return onLoopback(true);
  const needed = [import.meta.filename, process.execPath];
  const isReadable = needed.every((path) => spawnSync('test', ['-r', path], { uid: nobody, gid: nobody }).status === 0);
  const flags = ['--user', `--map-user=${nobody}`, `--map-group=${nobody}`];
  const hasConsole = isReadable || spawnSync('unshare', [...flags, 'true']).status === 0;
  const isHidden = [...needed, tmpdir()].some((path) => privateDirectories.some((one) => path.startsWith(`${one}/`)));
  if (!isHidden && whyNoNamespaces() === undefined && spawnSync('nft', ['--version']).status === 0) {
    const user = ['setpriv', '--reuid=systole-console', '--regid=systole-console', '--clear-groups'];
    const unprivileged = isReadable ? user : ['unshare', ...flags];
    return runSandbox((options) => MachineCluster.create({ ...options, unprivileged }), hasConsole);
  }
  if (!isReadable) return hasConsole ? runInside(flags) : onLoopback(false);
  process.setgroups?.([]);
  process.setgid?.(nobody);
  process.setuid?.(nobody);
  return onLoopback(true);
}

/** The reason why namespaces cannot be created here, or undefined if they can. */
function whyNoNamespaces(): string | undefined {
  if (spawnSync('ip', ['-V']).error !== undefined) return 'the program ip (package iproute2) is not installed';
  const trial = spawnSync(
    'unshare',
    [...namespaceFlags(), 'sh', '-c', 'ip link add demo0 type bridge && mount -t tmpfs none /run && nsenter --version'],
    { encoding: 'utf8' },
  );
  if (trial.error !== undefined) return 'the program unshare (package util-linux) is not installed';
  if (trial.status === 0) return undefined;
  const reason = trial.stderr.trim().split('\n').at(-1) ?? '';
  return `the system refuses to make namespaces${reason === '' ? '' : ` (${reason})`}`;
}

/** Runs this program again under `unshare`. The namespaces disappear when it exits. */
function runInside(flags: readonly string[]): Promise<number> {
  const child = spawn('unshare', [...flags, process.execPath, import.meta.filename, ...process.argv.slice(2)], {
    stdio: 'inherit',
    env: { ...process.env, SYSTOLE_DEMO_INSIDE: '1' },
  });
  // Ctrl-C also reaches the child process, so the parent only waits for it to exit.
  process.on('SIGINT', () => undefined);
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 1));
  });
}
