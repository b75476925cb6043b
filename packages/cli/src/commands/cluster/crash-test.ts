/**
 * `systole cluster crash_test`: injects a failure and reports how the cluster recovered. The test is refused unless a
 * device can fence the affected node, because the cluster could not recover without one.
 */
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import type { StatusReport } from '@systole/api';
import { sh, SystoleError } from '@systole/kernel';
import { formatSpan } from '@systole/diagnostics/text/time';
import { runFileSync } from '@systole/machine/system/run-file';
import { crashTest as procedure } from '@systole/procedures/crash-test';
import { durationArgument } from '../../shell/arguments.ts';
import { type Context, findSocket } from '../../shell/context.ts';
import { until } from '../../shell/until.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { nodeFilePath } from '../../shell/node-file.ts';
import { bootTimeoutMs, execute, startRun } from '../../shell/procedure.ts';
import { statusIfRunning } from './cluster.ts';

/** Default length of the network partition; longer than any heartbeat timeout. */
const CUT_MS = 20_000;
/** Upper limit, so that a typo cannot isolate the node for long. */
const CUT_MAX_MS = 300_000;

interface Failure {
  readonly node: string;
  readonly question: string;
  /** Returns why the failure had no effect, if it had none. */
  readonly inject: () => Promise<string | void>;
}

export async function crashTest(context: Context, args: readonly string[]): Promise<number> {
  const [test = '', word] = args;
  const { node, question, inject } = await failureOf(context, test, word);
  const report = await context.client.status();
  if (!report.quorate) throw new SystoleError('noQuorum', 'cannot run a crash test: the cluster has no quorum');
  if ((await context.client.listDevices({ target: node })).devices.length === 0)
    throw new SystoleError(
      'refused',
      `no device can fence ${node}, so the test would leave it unclean (see systole stonith verify)`,
    );
  if (!report.nodes.some(({ name }) => name === node)) throw new SystoleError('notFound', `there is no node "${node}"`);
  if (!(await context.confirm(`${question} ${runningResources(report, node)}`))) return exitStatus.failed;
  const command = ['cluster crash_test', ...args.map((one) => sh`${one}`)].join(' ');
  const problems: string[] = [];
  try {
    const found = await execute(context, procedure(startRun(context, bootTimeoutMs), node, command), async () => {
      const problem = await inject();
      if (problem !== undefined) problems.push(problem);
    });
    problems.push(...found);
  } catch (error) {
    // The procedure cannot continue without the daemon, and that is the result of the test.
    if (!(error instanceof SystoleError) || problems.length === 0) throw error;
  }
  const hasPassed = problems.length === 0;
  const lines = hasPassed ? [`${node} has rejoined`, `passed: ${test}`] : [...problems, `FAILED: ${test}`];
  context.answer({ test, hasPassed }, lines.join('\n'));
  return hasPassed ? exitStatus.done : exitStatus.failed;
}

async function failureOf(context: Context, what: string, word: string | undefined): Promise<Failure> {
  switch (what) {
    case 'kill-daemon':
      return await killDaemon(context);
    case 'fence-node':
      if (word === undefined) throw new UsageError('crash_test fence-node: missing argument NODE');
      return fenceNode(context, word);
    case 'split-brain':
      return await cutOff(context, word);
    default:
      throw new UsageError(
        `crash_test: expected kill-daemon, fence-node NODE or split-brain [SECONDS], found "${what}"`,
      );
  }
}

function fenceNode(context: Context, node: string): Failure {
  const inject = async (): Promise<void> => {
    const begin = performance.now();
    await context.client.fence({ target: node, action: 'reboot' });
    context.remark(`${formatSpan(performance.now() - begin)}: ${node} was fenced`);
  };
  return { node, question: `Fence ${node}?`, inject };
}

/**
 * Kills the local daemon. This machine is likely to be fenced, so the peers' reaction is only visible afterwards, in
 * the history.
 */
async function killDaemon(context: Context): Promise<Failure> {
  const { node } = await context.client.status();
  const socket = await findSocket(context.options);
  const pid = holderOf(socket);
  if (pid === undefined)
    throw new SystoleError('notFound', `cannot find the process that listens on ${socket}; run this command as root`);
  const inject = async (): Promise<string | undefined> => {
    process.kill(pid, 'SIGKILL');
    context.remark(
      `killed process ${pid}; if this machine now reboots, fencing works (run systole history afterwards for details)`,
    );
    const wait = { what: 'the daemon', timeoutMs: context.options.waitMs ?? bootTimeoutMs, terminal: context.terminal };
    return (await until(wait, () => statusIfRunning(context))) === undefined
      ? 'the daemon has not restarted'
      : undefined;
  };
  return { node, question: `Kill the local daemon with SIGKILL? The other nodes will fence ${node}.`, inject };
}

async function cutOff(context: Context, word: string | undefined): Promise<Failure> {
  const cutMs = word === undefined ? CUT_MS : Math.min(CUT_MAX_MS, durationArgument(word));
  const { node } = await context.client.status();
  const question = `Isolate ${node} from the cluster for ${formatSpan(cutMs)}? The other nodes will fence it.`;
  return { node, question, inject: () => blockTraffic(context, cutMs) };
}

/** Drops incoming cluster traffic with nftables. A detached process removes the rule even if this one dies. */
async function blockTraffic(context: Context, cutMs: number): Promise<string | void> {
  const port = await linkPort(context);
  const table = 'inet systole_crash_test';
  const rules = `add table ${table}; add chain ${table} in { type filter hook input priority -300; }; add rule ${table} in udp dport ${port} drop`;
  const { status, stderr, error } = runFileSync('nft', [rules]);
  if (error !== undefined || status !== 0)
    throw new SystoleError('failed', `cannot block cluster traffic with nft: ${error?.message ?? stderr.trim()}`);
  spawn('/bin/sh', ['-c', `sleep ${Math.ceil(cutMs / 1000)}; nft delete table ${table}`], {
    detached: true,
    stdio: 'ignore',
  }).unref();
  context.remark(`cluster traffic is blocked for ${formatSpan(cutMs)}; to unblock it now: nft delete table ${table}`);
  const wait = { what: 'the loss of quorum', timeoutMs: cutMs, terminal: context.terminal };
  const hasNoticed = await until(wait, async () => (await statusIfRunning(context))?.quorate === false);
  if (hasNoticed === undefined) return 'this node did not detect the partition';
  context.remark('this node has lost quorum and is stopping its resources');
}

async function linkPort(context: Context): Promise<number> {
  const { parse } = await import('yaml');
  const file = nodeFilePath(context);
  const settings = parse(readFileSync(file, 'utf8')) as { readonly links?: readonly { readonly port?: number }[] };
  return settings.links?.[0]?.port ?? 5405;
}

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
