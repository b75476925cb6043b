/** The safeguards of a takeover from keepalived: the rehearsal before the switch, and the watch after it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import { type KeepalivedNodes, runningTimers } from '@systole/takeover/keepalived';
import { type Difference, differencesOn, losses, rehearsedOn } from '@systole/takeover/keepalived-differences';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { until } from '../../shell/until.ts';
import { perform, performPatiently } from './keepalived-steps.ts';

const POLL_MS = 250;
/** Longer than the daemons allow for a rehearsal. */
const REHEARSAL_MS = 180_000;
/** An address that is being moved may be absent for a moment. */
const LOSS_MS = 1000;

export interface Rehearsal {
  /** Includes the state of each kernel. */
  readonly nodes: KeepalivedNodes;
  readonly differences: readonly Difference[];
}

const survey = (context: Context, nodes: KeepalivedNodes): Promise<KeepalivedNodes> =>
  performPatiently(context, 'survey', [...nodes.keys()]);

/** Waits for imported timers such as `vrrp_startup_delay`. Until they expire, not even the master may keep its address. */
export async function waitForTimers(context: Context): Promise<void> {
  const longestMs = async (): Promise<number> => Math.max(0, ...runningTimers(await liveCib(context), Date.now()));
  const waitMs = await longestMs();
  if (waitMs === 0) return;
  context.remark(`waiting up to ${waitMs / 1000} s for the startup delay; keepalived keeps running`);
  const wait = { what: 'the startup delay', timeoutMs: waitMs + REHEARSAL_MS };
  if ((await until(wait, async () => (await longestMs()) === 0)) === true) return;
  throw new SystoleError('timedOut', 'the startup delay has not expired; check systole status, and repeat the command');
}

/** Rehearses the top-level resources `roots` on the nodes that run keepalived, or did until the takeover. */
export async function rehearse(
  context: Context,
  before: KeepalivedNodes,
  roots: readonly string[],
): Promise<Rehearsal> {
  const live = await liveCib(context);
  const resources = new Map(
    [...before]
      .filter(([, { running, saved }]) => (running ?? saved) !== undefined)
      .map(([node, facts]) => [node, rehearsedOn(live, roots, node, facts, Date.now())]),
  );
  const targets = [...resources.keys()];
  await perform(context, 'rehearse', targets, (node) => resources.get(node)?.map(({ id }) => id) ?? []);
  const nodes = await until({ what: 'the rehearsal', timeoutMs: REHEARSAL_MS }, async () => {
    const found = await survey(context, before);
    return targets.every((node) => found.get(node)?.rehearsed !== undefined) && found;
  });
  if (nodes !== undefined) {
    return {
      nodes,
      differences: [...resources].flatMap(([node, own]) => differencesOn(node, own, nodes.get(node) ?? {})),
    };
  }
  throw new SystoleError(
    'timedOut',
    `the rehearsal did not finish within ${REHEARSAL_MS / 1000} s; repeat the command`,
  );
}

/** Returns as soon as something has stayed lost that `isExpected` does not excuse, or else nothing after `durationMs`. */
export async function watchForLosses(
  context: Context,
  before: KeepalivedNodes,
  durationMs: number,
  isExpected: (loss: Difference) => boolean,
): Promise<readonly Difference[]> {
  let since = new Map<string, number>();
  for (const end = performance.now() + durationMs; performance.now() < end || since.size > 0; await sleep(POLL_MS)) {
    const lost = losses(before, await survey(context, before)).filter((one) => !isExpected(one));
    const [now, known] = [performance.now(), since];
    since = new Map(lost.map(({ subject }) => [subject, known.get(subject) ?? now]));
    if (since.values().some((first) => now - first >= LOSS_MS)) return lost;
  }
  return [];
}

/** The most differences that a message lists. */
const listedMax = 20;

export const listDifferences = (differences: readonly Difference[]): string =>
  [
    ...differences.slice(0, listedMax).map(({ text }) => text),
    ...(differences.length > listedMax ? [`and ${differences.length - listedMax} more`] : []),
  ]
    .map((line) => `\n  ${line}`)
    .join('');
