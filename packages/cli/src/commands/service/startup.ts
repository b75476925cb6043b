/** Waits until a new service is running and answers. */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { StatusReport } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { isKnownToRun } from '@systole/pe/services';
import type { Context } from '../../shell/context.ts';
import { until } from '../../shell/until.ts';
import { survey } from './nodes.ts';
import { announce } from './report.ts';
import type { NewService } from './request.ts';

/** A program that cannot run usually exits within this time. A check that has passed says more. */
const stableMs = { checked: 1000, unchecked: 3000 };
/** An idle cluster may not have seen the change yet. */
const idleMs = 5000;
const explainEveryMs = 5000;
const connectTimeoutMs = 3000;

const failure = (message: string, node?: string): SystoleError =>
  new SystoleError('failed', message, { details: node === undefined ? {} : { node } });

/** The first failure of one of these resources. Self-healing would try other nodes, but each node must be able to run them. */
function firstFailure(
  { failures, resources, degraded = [] }: StatusReport,
  ids: readonly string[],
): SystoleError | undefined {
  const isOwn = (id: string): boolean => ids.includes(resourceIdOf(id));
  const [failed] = failures.filter(({ resource }) => isOwn(resource)).toSorted((a, b) => a.last - b.last);
  if (failed !== undefined) {
    const { resource, operation, node, result, reason = 'no reason was given' } = failed;
    const what = operation === 'monitor' ? 'failed after its start' : `failed to ${operation}`;
    return failure(`${resourceIdOf(resource)} ${what} on ${node}: ${result?.exitReason || reason}`, node);
  }
  const [other] = [
    ...resources
      .filter(({ id }) => isOwn(id))
      .flatMap(({ id, failedProbes = [] }) => failedProbes.map((one) => ({ ...one, resource: id }))),
    ...degraded.filter(({ resource, healthCheck }) => isOwn(resource) && healthCheck !== undefined),
  ];
  return other && failure(`${resourceIdOf(other.resource)} fails on ${other.node}: ${other.reason}`, other.node);
}

/** @param ids All resources of the service. @throws SystoleError with the cause, and its node in the details. */
export async function awaitStartup(
  context: Context,
  { target, options: { check } }: NewService,
  ids: readonly string[],
  timeoutMs: number,
  throwIfInterrupted: () => void,
): Promise<StatusReport> {
  let [calmSince, explainedAt, explained] = [Infinity, performance.now(), ''];
  const isOwn = (id = ''): boolean => ids.includes(resourceIdOf(id));
  const wait = { what: `${target.name} to start`, timeoutMs, pollMs: 300, terminal: context.terminal };
  const started = await until(wait, async () => {
    throwIfInterrupted();
    const report = await context.client.status();
    const failed = firstFailure(report, ids);
    if (failed !== undefined) throw failed;
    const { state, remaining } = report.transition;
    const rows = report.resources.filter(({ id }) => isOwn(id));
    const now = performance.now();
    const isCalm = state === 'idle' || remaining?.some(({ resource }) => isOwn(resource)) === false;
    calmSince = isCalm ? Math.min(calmSince, now) : Infinity;
    const isUp = rows.length > 0 && rows.every(({ id }) => rows.some((row) => row.id === id && isKnownToRun(row)));
    if (isUp && now - calmSince >= stableMs[check === undefined ? 'unchecked' : 'checked']) return report;
    if (!isUp && now - calmSince >= idleMs) throw failure(await whyNotStarted(context, target.name));
    const [node] = rows.filter(({ role }) => role === 'Starting').flatMap(({ nodes }) => nodes);
    if (node === undefined || check === undefined || now - explainedAt < explainEveryMs) return undefined;
    explainedAt = now;
    const { nodes } = await survey(context, { name: target.name, url: check });
    const problem = nodes.find((one) => one.node === node)?.checkProblem;
    const text = `Waiting for the health check on ${node}${problem === undefined ? '' : ` (${problem})`}. Press Ctrl-C to roll back.`;
    if (text !== explained) context.terminal.progress();
    if (text !== explained) announce(context, (explained = text));
    return undefined;
  });
  if (started !== undefined) return started;
  throw new SystoleError(
    'timedOut',
    `timed out waiting for ${target.name}; see: ${sh`systole explain ${target.name}`}`,
  );
}

async function whyNotStarted(context: Context, name: string): Promise<string> {
  const { troubles = [] } = await context.client.status();
  const causes = troubles.filter(({ level }) => level === 'error').map(({ text }) => `\n  ${text}`);
  return `the cluster does not start ${name} on any node${causes.length === 0 ? '; check for standby nodes and cluster properties with systole status' : `:${causes.join('')}`}`;
}

/** Whether this machine can connect to the service as a client would. */
export async function isReachable(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(connectTimeoutMs) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
