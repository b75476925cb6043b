/** Waits until the server on this node is the primary or a synchronous standby. */
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import type { Context } from '../../shell/context.ts';
import { until } from '../../shell/until.ts';
import { attributeOf, type Pair, primaryOf, replicationOf } from './pair.ts';

const timeoutMs = 180_000;
const pollMs = 300;
/** The agent retries every few seconds, and a report may be left over from before the command. */
const brokenMs = 20_000;

/** Retries of other services can keep the cluster busy indefinitely. */
const settleMs = 15_000;

const advice = ({ server }: Pair): string => `See "systole status" and ${server.logfile}.`;

/** @returns the primary, once its floating address has been started too. */
export async function awaitPrimary(context: Context, pair: Pair): Promise<string> {
  const wait = { what: 'PostgreSQL to be promoted', timeoutMs, pollMs, terminal: context.terminal };
  const settledBy = performance.now() + settleMs;
  const primary = await until(wait, async () => {
    const [report, { configuration }] = await Promise.all([context.client.status(), context.client.cib()]);
    const node = primaryOf(report, pair);
    const isRecorded =
      node !== undefined && attributeOf(new Draft(configuration), pair, node, 'data-status') === 'LATEST';
    const isSettled = report.transition.state === 'idle' || performance.now() > settledBy;
    return isRecorded && isSettled && node;
  });
  if (primary === undefined)
    throw new SystoleError('timedOut', `PostgreSQL has not been promoted after ${timeoutMs / 1000} s. ${advice(pair)}`);
  return primary;
}

/** A long copy is not an error. @returns a sentence that describes the state of this node. */
export async function awaitStandby(context: Context, pair: Pair): Promise<string> {
  const wait = { what: `${pair.self} to catch up with ${pair.peer}`, timeoutMs, pollMs, terminal: context.terminal };
  let state: string | undefined;
  let workedAt = performance.now();
  const isInSync = await until(wait, async () => {
    const cib = await context.client.cib();
    state = replicationOf(cib, pair);
    if (state?.startsWith('broken') !== true) workedAt = performance.now();
    else if (performance.now() - workedAt > brokenMs)
      throw new SystoleError('failed', `replication to ${pair.self} is ${state}\n${advice(pair)}`);
    return attributeOf(new Draft(cib.configuration), pair, pair.self, 'data-status') === 'STREAMING|SYNC';
  });
  if (isInSync === true) return `${pair.self} is the synchronous standby of ${pair.peer}.`;
  if (state === undefined)
    throw new SystoleError('timedOut', `PostgreSQL has not started on ${pair.self}. ${advice(pair)}`);
  return `${pair.self} is ${state}. This continues in the background; "systole status" shows the progress.`;
}
