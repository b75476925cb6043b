/**
 * A node with a real watchdog and a real fencing disk: `self-fencing PROGRAMS SCENE`. `self-fencing.test.ts` runs it in
 * a guest and observes whether the guest is reset. It prints each result as a JSON line.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run, sleep, tryRun, until } from '../../lab/command.ts';

/** In User-Mode Linux, `/dev/watchdog` is a built-in device that does nothing. softdog is the second device. */
const watchdog = '/dev/watchdog1';
/** In the guest, the daemon's first turns run uncompiled code, and can block it for more than 2 s. */
const countdownS = 5;
/** The watchdog timeout for scenes in which two daemons, a shell and an agent share the guest's single CPU. */
const busyCountdownS = 10;
/** The daemon's startup timeout. The guest is many times slower than the host. */
const startMs = 120_000;
const folder = '/run/lab';
const [programs = '', scene = ''] = process.argv.slice(2);

const found = (what: string, value: unknown = true): void =>
  void process.stdout.write(`${JSON.stringify({ found: what, value })}\n`);

interface Daemon {
  readonly process: ChildProcess;
  readonly socket: string;
  readonly ended: Promise<number | null>;
}

function startDaemon(node: string, nodes: readonly string[], more: object = {}): Daemon {
  const own = join(folder, node);
  mkdirSync(own, { recursive: true });
  const file = join(own, 'systole.yaml');
  const configuration = {
    cluster: 'guest',
    node,
    nodes,
    state: join(own, 'state'),
    run: join(own, 'run'),
    key: join(folder, 'key'),
    links: [{ address: '127.0.0.1', multicast: '239.255.77.9', port: 5409 }],
    ...more,
  };
  writeFileSync(file, JSON.stringify(configuration));
  const child = spawn(join(programs, 'systoled'), ['--config', file], {
    stdio: ['ignore', 2, 2],
    env: { ...process.env, HA_RSCTMP: join(own, 'agents') },
  });
  const ended = new Promise<number | null>((resolve) => child.once('exit', (code) => resolve(code)));
  return { process: child, socket: join(own, 'run', 'systole.sock'), ended };
}

const shell = (daemon: Daemon, ...words: readonly string[]) =>
  tryRun([join(programs, 'systole'), '--socket', daemon.socket, ...words]);

async function quorate(daemon: Daemon): Promise<void> {
  await until(
    'the node has quorum',
    async () => {
      const { code, stdout } = await shell(daemon, '--json', 'status');
      return code === 0 && stdout.includes('"quorate":true') ? true : undefined;
    },
    startMs,
    500,
  );
}

const scenes: Readonly<Record<string, () => Promise<void>>> = {
  /** The watchdog is fed beyond its timeout, disarmed at shutdown, and not fed by a frozen daemon. */
  stopped: async () => {
    const settings = { watchdog, watchdog_timeout: `${countdownS}s` };
    const daemon = startDaemon('n1', ['n1'], settings);
    await quorate(daemon);
    await sleep(3 * countdownS * 1000);
    found('alive for three countdowns');
    daemon.process.kill('SIGTERM');
    found('exit status', await daemon.ended);
    await sleep(2 * countdownS * 1000);
    found('alive for two countdowns after it has left');
    const next = startDaemon('n1', ['n1'], settings);
    await quorate(next);
    found('stops');
    next.process.kill('SIGSTOP');
    await sleep(60_000);
  },

  /** The watchdog's owner crashes shortly before the timeout, and so does each successor, without ever feeding it. */
  crashes: async () => {
    const source = join(import.meta.dirname, '../../../packages/daemon/src/host/self-fencing/watchdog.ts');
    const options = { path: watchdog, wantedS: busyCountdownS, run: folder };
    for (let crashes = 0; crashes < 3; crashes += 1) {
      const script = `const { Watchdog } = await import(${JSON.stringify(source)});
        await Watchdog.open({ ...${JSON.stringify(options)}, problem: console.error });
        setTimeout(() => process.kill(process.pid, 'SIGKILL'), ${0.7 * busyCountdownS * 1000});`;
      await tryRun([process.execPath, '--input-type=module', '--eval', script]);
      found('crashes', crashes + 1);
    }
  },

  /** Quorum is lost, and the running resource cannot be stopped. */
  unquorate: async () => {
    const nodes = ['n1', 'n2', 'n3'];
    // Start the daemons in sequence, because starting both at once overloads the guest.
    const other = startDaemon('n2', nodes);
    await until('n2 answers', async () => (await shell(other, 'status')).code === 0, startMs, 500);
    const daemon = startDaemon('n1', nodes, { watchdog, watchdog_timeout: `${busyCountdownS}s` });
    await quorate(daemon);
    const file = join(folder, 'cluster.crm');
    writeFileSync(
      file,
      'primitive stubborn ocf:systole:dummy params fail_on=stop op stop timeout=5s\n' +
        'location here stubborn inf: n1\nproperty fencing-enabled=false\n',
    );
    const loaded = await shell(daemon, 'configure', 'load', 'update', file);
    if (loaded.code !== 0) throw new Error(loaded.stderr);
    await until('it runs', async () => (await shell(daemon, 'status')).stdout.includes('Started'), 60_000, 500);
    await sleep(2 * busyCountdownS * 1000);
    found('alive with quorum');
    other.process.kill('SIGKILL');
    found('alone');
    await sleep(60_000);
  },

  /** The daemon watches a disk and declares its watchdog there. The test writes to the disk from outside. */
  watches: async () => {
    const daemon = startDaemon('n1', ['n1'], { watchdog, disks: { devices: ['/dev/ubda'] } });
    await quorate(daemon);
    found('watches');
    await sleep(120_000);
  },

  /** sbd watches the disk. */
  sbd: async () => {
    spawn('sbd', ['-d', '/dev/ubda', '-w', watchdog, '-n', 'n1', '-P', '-P', '-c', '-D', 'watch'], {
      stdio: 'inherit',
      env: { ...process.env, SBD_SYNC_RESOURCE_STARTUP: 'no', SBD_PACEMAKER: 'no' },
    });
    await sleep(4000); // sbd has no readiness signal
    if (!(await run(['ps', 'ax'])).includes('sbd: inquisitor')) throw new Error('sbd does not run');
    found('watches');
    await sleep(120_000);
  },
};

// The programs look for Node.js in PATH.
process.env['PATH'] = `${dirname(process.execPath)}:${process.env['PATH'] ?? ''}`;
mkdirSync(folder, { recursive: true });
writeFileSync(join(folder, 'key'), `${'ab'.repeat(32)}\n`, { mode: 0o600 });
// Debian builds watchdog drivers with nowayout. An operator who wants to be able to stop the daemon sets this option.
await run(['modprobe', 'softdog', 'nowayout=0']);
await run(['ip', 'link', 'set', 'lo', 'multicast', 'on']);
await scenes[scene]?.();
