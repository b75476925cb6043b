/**
 * `systole cluster crash_test`: injects a failure and reports how the cluster recovered. The test is refused unless a
 * device can fence the affected node, because the cluster could not recover without one.
 */
import { spawn, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusReport } from '@systole/api';
import { parseDuration, SystoleError } from '@systole/kernel';
import { formatSpan } from '@systole/diagnostics/text/time';
import { type Context, findSocket } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { nodeFilePath } from '../../shell/node-file.ts';

/** Default timeout for recovery. A fenced machine can take minutes to boot. */
const BACK_MS = 900_000;
const POLL_INTERVAL_MS = 500;
/** Default length of the network partition; longer than any heartbeat timeout. */
const CUT_MS = 20_000;
/** Upper limit, so that a typo cannot isolate the node for long. */
const CUT_MAX_MS = 300_000;

export async function crashTest(context: Context, args: readonly string[]): Promise<number> {
  const [what = '', word] = args;
  switch (what) {
    case 'kill-daemon':
      return await killDaemon(context);
    case 'fence-node':
      if (word === undefined) throw new UsageError('crash_test fence-node: missing argument NODE');
      return await fenceNode(context, word);
    case 'split-brain':
      return await cutOff(context, word);
    default:
      throw new UsageError(
        `crash_test: expected kill-daemon, fence-node NODE or split-brain [SECONDS], found "${what}"`,
      );
  }
}

/**
 * Checks the preconditions for injecting a failure: quorum, an idle cluster, all members online and a fence device for
 * `victim`.
 */
async function needSound(context: Context, victim: string): Promise<StatusReport> {
  const report = await context.client.status();
  if (!report.quorate) throw new SystoleError('noQuorum', 'cannot run a crash test: the cluster has no quorum');
  if (report.transition.state !== 'idle')
    throw new SystoleError('refused', 'the cluster is busy; try again when it is idle (systole status wait)');
  const offline = report.nodes
    .filter(({ state, kind }) => kind === 'member' && state !== 'online')
    .map(({ name }) => name);
  if (offline.length > 0 && !context.options.isForced)
    throw new SystoleError(
      'refused',
      `already offline: ${offline.join(', ')}; losing another node could cause a loss of quorum (use --force to proceed)`,
    );
  const { devices } = await context.client.devices(victim);
  if (devices.length === 0)
    throw new SystoleError(
      'refused',
      `no device can fence ${victim}, so the test would leave it unclean (see systole stonith verify)`,
    );
  return report;
}

async function fenceNode(context: Context, target: string): Promise<number> {
  const report = await needSound(context, target);
  if (!report.nodes.some(({ name }) => name === target))
    throw new SystoleError('notFound', `there is no node "${target}"`);
  if (!(await context.confirm(`Fence ${target}? ${runningResources(report, target)}`))) return exitStatus.failed;
  const begin = performance.now();
  const took = (): string => formatSpan(performance.now() - begin);
  await context.client.fence({ target, action: 'reboot' });
  context.remark(`${took()}: ${target} was fenced`);
  const isBack = await until(context, 'services', async () => {
    const now = await context.client.status();
    return now.transition.state === 'idle' && running(now) >= running(report) - running(report, target);
  });
  context.remark(isBack ? `${took()}: resources have failed over` : `${took()}: failover has not finished`);
  const hasJoined = await until(context, target, async () =>
    (await context.client.status()).nodes.some(({ name, state }) => name === target && state === 'online'),
  );
  return printResult(
    context,
    'fence-node',
    isBack && hasJoined,
    hasJoined ? `${took()}: ${target} has rejoined` : `${target} has not rejoined`,
  );
}

/**
 * Kills the local daemon. This machine is likely to be fenced, so the peers' reaction is only visible afterwards, in
 * the history.
 */
async function killDaemon(context: Context): Promise<number> {
  const { node } = await context.client.status();
  const report = await needSound(context, node);
  const socket = await findSocket(context.options);
  const pid = holderOf(socket);
  if (pid === undefined)
    throw new SystoleError('notFound', `cannot find the process that listens on ${socket}; run this command as root`);
  const question = `Kill the local daemon with SIGKILL? The other nodes will fence ${node}. ${runningResources(report, node)}`;
  if (!(await context.confirm(question))) return exitStatus.failed;
  process.kill(pid, 'SIGKILL');
  context.remark(
    `killed process ${pid}; if this machine now reboots, fencing works (run systole history afterwards for details)`,
  );
  const isBack = await until(context, 'the daemon', async () => (await context.client.status()).quorate);
  return printResult(
    context,
    'kill-daemon',
    isBack,
    isBack ? 'the daemon has restarted and has quorum' : 'the daemon has not restarted',
  );
}

/**
 * Temporarily drops incoming cluster traffic with nftables. A detached process removes the rule even if this one dies.
 */
async function cutOff(context: Context, word: string | undefined): Promise<number> {
  const duration = word === undefined ? undefined : parseDuration(word);
  if (duration?.ok === false) throw new UsageError(duration.error);
  const cutMs = Math.min(CUT_MAX_MS, duration?.value ?? CUT_MS);
  const { node } = await context.client.status();
  const report = await needSound(context, node);
  const question = `Isolate ${node} from the cluster for ${formatSpan(cutMs)}? The other nodes will fence it. ${runningResources(report, node)}`;
  if (!(await context.confirm(question))) return exitStatus.failed;
  const { port } = await linkPort(context);
  const table = 'inet systole_crash_test';
  const rules = `add table ${table}; add chain ${table} in { type filter hook input priority -300; }; add rule ${table} in udp dport ${port} drop`;
  const { status, stderr, error } = spawnSync('nft', [rules], { encoding: 'utf8' });
  if (error !== undefined || status !== 0)
    throw new SystoleError('failed', `cannot block cluster traffic with nft: ${error?.message ?? stderr.trim()}`);
  spawn('/bin/sh', ['-c', `sleep ${Math.ceil(cutMs / 1000)}; nft delete table ${table}`], {
    detached: true,
    stdio: 'ignore',
  }).unref();
  context.remark(`cluster traffic is blocked for ${formatSpan(cutMs)}; to unblock it now: nft delete table ${table}`);
  const hasNoticed = await until(context, 'loss of quorum', async () => !(await context.client.status()).quorate);
  context.remark(
    hasNoticed ? 'this node has lost quorum and is stopping its resources' : 'this node did not detect the partition',
  );
  const isBack = await until(context, 'the cluster', async () => (await context.client.status()).quorate);
  return printResult(
    context,
    'split-brain',
    hasNoticed && isBack,
    isBack ? 'this node has rejoined' : 'this node has not rejoined yet',
  );
}

async function linkPort(context: Context): Promise<{ readonly port: number }> {
  const { parse } = await import('yaml');
  const file = nodeFilePath(context);
  const settings = parse(readFileSync(file, 'utf8')) as { readonly links?: readonly { readonly port?: number }[] };
  return { port: settings.links?.[0]?.port ?? 5405 };
}

/**
 * Polls until the condition holds or the timeout expires. Daemon errors are expected during the test and are ignored.
 */
async function until(context: Context, what: string, isSo: () => Promise<boolean>): Promise<boolean> {
  const end = performance.now() + (context.options.waitMs ?? BACK_MS);
  try {
    while (performance.now() < end) {
      await sleep(POLL_INTERVAL_MS);
      context.terminal.progress(`waiting for ${what}`);
      try {
        if (await isSo()) return true;
      } catch (error) {
        if (!(error instanceof SystoleError)) throw error;
      }
    }
    return false;
  } finally {
    context.terminal.progress();
  }
}

function printResult(context: Context, test: string, hasPassed: boolean, text: string): number {
  context.answer({ test, hasPassed }, `${text}\n${hasPassed ? 'passed' : 'FAILED'}: ${test}`);
  return hasPassed ? exitStatus.done : exitStatus.failed;
}

const running = ({ resources }: StatusReport, node?: string): number =>
  resources.filter(({ nodes }) => nodes.length > 0 && (node === undefined || nodes.includes(node))).length;

function runningResources(report: StatusReport, node: string): string {
  const ids = report.resources.filter(({ nodes }) => nodes.includes(node)).map(({ id }) => id);
  return ids.length === 0 ? 'It is not running any resources.' : `This interrupts ${ids.join(', ')}.`;
}

/** Returns the PID of the process that listens on a Unix socket, using /proc. Requires root. */
function holderOf(path: string): number | undefined {
  const line = readFileSync('/proc/net/unix', 'utf8')
    .split('\n')
    .find((each) => each.endsWith(` ${path}`));
  const inode = line?.trim().split(/\s+/)[6];
  if (inode === undefined) return undefined;
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .find((pid) => holds(pid, `socket:[${inode}]`));
}

function holds(pid: number, link: string): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some((fd) => {
      try {
        return readlinkSync(`/proc/${pid}/fd/${fd}`) === link;
      } catch {
        return false; // the descriptor was closed in the meantime
      }
    });
  } catch {
    return false; // the process exited or belongs to another user
  }
}
