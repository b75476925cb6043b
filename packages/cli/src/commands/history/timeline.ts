/** `systole history events`, `transitions` and `info`: what happened, told by all nodes. */
import { table } from '../../render/table.ts';
import { formatSpan, formatTime } from '@systole/diagnostics/text/time';
import {
  concerns,
  mergeTimelines,
  type TimelineRow,
  type TransitionTold,
  transitionsIn,
} from '@systole/diagnostics/history/timeline';
import type { Context } from '../../shell/context.ts';
import { type HistoryFilter, applyFilter } from '../../shell/history-filter.ts';
import { readSince } from './since.ts';

/** What all members remember since a time; who did not answer is said. */
export async function timeline(
  context: Context,
  since = 0,
  filter: HistoryFilter = {},
): Promise<readonly TimelineRow[]> {
  const { parts, missing } = await context.client.gather('events', since);
  if (missing.length > 0)
    context.remark(`${missing.join(', ')} did not answer in time; what follows lacks what only they know`);
  return mergeTimelines(applyFilter(filter, parts)).filter(({ level }) => level !== 'debug');
}

/** Words are looked for in the text and in the facts; all must be there. */
export async function events(context: Context, args: readonly string[]): Promise<void> {
  const since = args[0] === undefined ? undefined : readSince(args[0], Date.now());
  const words = since === undefined ? args : args.slice(1);
  const rows = (await timeline(context, since, context.filter)).filter((row) =>
    words.every((word) => concerns(row, word)),
  );
  const all = await memberCount(context);
  context.answer(rows, () =>
    rows.length === 0 ? 'nothing that the nodes remember' : table(rows.map((row) => eventCells(row, all))),
  );
}

/** How many could have told a line. */
export const memberCount = async (context: Context): Promise<number> =>
  (await context.client.status()).nodes.filter(({ state, kind }) => state === 'online' && kind === 'member').length;

/** `all` members: a line that all tell names none of them. */
export const eventCells = (row: TimelineRow, all: number): readonly string[] => [
  formatTime(row.at),
  row.level === 'info' ? '' : row.level === 'warn' ? 'warning' : 'ERROR',
  row.tellers.length >= all && all > 1 ? '' : row.tellers.join(' '),
  row.event,
  row.text,
];

// --- transitions -----------------------------------------------------------------------------------------------

export async function transitions(context: Context): Promise<void> {
  const rows = transitionsIn(await timeline(context, 0, context.filter));
  context.answer(rows, rows.length === 0 ? 'there was no transition yet' : table(rows.map(transitionCells)));
}

const transitionCells = (row: TransitionTold): readonly string[] => [
  row.number,
  formatTime(row.startedAt),
  row.endedAt === undefined ? 'running' : formatSpan(row.endedAt - row.startedAt),
  row.leader,
  `${row.actions} actions`,
  row.outcome ?? '',
  row.cause,
];

// --- summary ---------------------------------------------------------------------------------------------------

/** What the nodes remember: the period, the nodes, how much happened. */
export async function info(context: Context): Promise<void> {
  const [events, configurations, status] = await Promise.all([
    timeline(context, 0, context.filter),
    context.client.configurations(),
    context.client.status(),
  ]);
  const counts = new Map<string, number>();
  const decided = transitionsIn(events);
  for (const { event } of events) counts.set(event, (counts.get(event) ?? 0) + 1);
  const [first, last] = [events[0], events.at(-1)];
  const facts = {
    from: first?.at ?? null,
    to: last?.at ?? null,
    nodes: status.nodes.map(({ name }) => name),
    transitions: decided.length,
    configurations: configurations.map(({ version }) => version.epoch),
    events: Object.fromEntries(counts),
  };
  context.answer(facts, () => {
    const period =
      first === undefined || last === undefined ? 'nothing yet' : `${formatTime(first.at)} to ${formatTime(last.at)}`;
    const rows = [...counts].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([event, count]) => [event, String(count)]);
    return `${period}, nodes ${facts.nodes.join(', ')}\n${decided.length} transitions, configurations ${facts.configurations[0] ?? '-'} to ${facts.configurations.at(-1) ?? '-'}\n${table(rows, '  ')}`;
  });
}
