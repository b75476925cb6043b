/** `systole history limit`, `setnodes` and `exclude`: filters for subsequent history commands. */
import { formatTime } from '@systole/diagnostics/text/time';
import { defined } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import type { HistoryFilter } from '../../shell/history-filter.ts';
import { isCollecting } from '../../editing/editing-session.ts';
import { readSince } from './since.ts';

/** A filter lasts until the interactive shell or script exits, so setting one in a one-shot command is an error. */
function needLater(context: Context, word: string): void {
  if (!isCollecting(context))
    throw new UsageError(`${word} only affects subsequent commands; use it in the interactive shell or a script`);
}

export function limit(context: Context, args: readonly string[]): void {
  needLater(context, 'limit');
  const now = Date.now();
  const [from, to] = args.map((text) => {
    const time = readSince(text, now);
    if (time === undefined)
      throw new UsageError(`expected a duration (2h, 30min) or a date (2026-05-31), found "${text}"`);
    return time;
  });
  if (from !== undefined && to !== undefined && to < from)
    throw new UsageError(`the end of the range (${args[1]}) is before its start (${args[0]})`);
  const { from: _from, to: _to, ...rest } = context.filter;
  context.filter = { ...rest, ...defined({ from, to }) };
  printFilter(context);
}

export async function setNodes(context: Context, args: readonly string[]): Promise<void> {
  needLater(context, 'setnodes');
  const known = new Set((await context.client.status()).nodes.map(({ name }) => name));
  const stranger = args.find((name) => !known.has(name));
  if (stranger !== undefined)
    throw new UsageError(`there is no node "${stranger}"; the nodes are ${[...known].join(', ')}`);
  const { nodes: _, ...rest } = context.filter;
  context.filter = args.length === 0 ? rest : { ...rest, nodes: args };
  printFilter(context);
}

export function exclude(context: Context, [text]: readonly string[]): void {
  const expression = text === undefined || text === 'clear' ? undefined : readExpression(text);
  needLater(context, 'exclude');
  const { exclude: before, ...rest } = context.filter;
  const now = text === undefined ? before : expression;
  context.filter = now === undefined ? rest : { ...rest, exclude: now };
  printFilter(context);
}

function readExpression(text: string): RegExp {
  try {
    return new RegExp(text, 'i');
  } catch (error) {
    throw new UsageError(`invalid regular expression "${text}": ${(error as Error).message}`);
  }
}

function printFilter(context: Context): void {
  const { from, to, nodes, exclude: left } = context.filter;
  const facts = { from: from ?? null, to: to ?? null, nodes: nodes ?? null, exclude: left?.source ?? null };
  context.answer(facts, sentence(context.filter));
}

/** Describes the filter for the user. */
const sentence = ({ from, to, nodes, exclude: left }: HistoryFilter): string =>
  [
    `showing ${from === undefined ? 'the entire history' : `${formatTime(from)} to ${to === undefined ? 'now' : formatTime(to)}`}`,
    nodes === undefined ? 'all nodes' : nodes.join(' '),
    ...(left === undefined ? [] : [`excluding lines that match ${left.source}`]),
  ].join(', ');
