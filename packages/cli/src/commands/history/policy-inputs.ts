/**
 * Lists the policy engine inputs that the nodes have stored (`systole history peinputs`), and loads one by transition
 * or file.
 */
import { existsSync } from 'node:fs';
import type { GatheredPart, InputRow } from '@systole/api';
import { formatBytes, SystoleError } from '@systole/kernel';
import { table } from '../../render/table.ts';
import { formatTime } from '@systole/diagnostics/text/time';
import {
  chooseTransition,
  type TimelineRow,
  type TransitionRecord,
  transitionsIn,
} from '@systole/diagnostics/history/timeline';
import type { Context } from '../../shell/context.ts';
import { type StoredDecision, readStoredDecision, readStoredInput } from '../../shell/stored-decision.ts';
import { UsageError } from '../../shell/failure.ts';
import type { HistoryFilter } from '../../shell/history-filter.ts';
import { readFileOrInput } from '../../shell/compressed-file.ts';
import { readSince } from './since.ts';
import { timeline } from './timeline.ts';

/** A policy engine input and the node that stores it. */
export interface SavedInput extends InputRow {
  readonly node: string;
}

/** Returns the inputs stored on all members, oldest first. */
export async function savedInputs(context: Context, filter: HistoryFilter = {}): Promise<readonly SavedInput[]> {
  const { parts, missing } = await context.client.gather('inputs', filter.from ?? 0);
  if (missing.length > 0)
    context.remark(`no response from ${missing.join(', ')}; inputs stored only there are not listed`);
  return savedInputsIn(parts, filter);
}

export const savedInputsIn = (
  parts: readonly GatheredPart[],
  { from = 0, to, nodes }: HistoryFilter = {},
): readonly SavedInput[] =>
  parts
    .filter(({ node }) => nodes === undefined || nodes.includes(node))
    .flatMap(({ node, inputs = [] }) => inputs.map((row) => ({ ...row, node })))
    .filter(({ at }) => at >= from && (to === undefined || at <= to))
    .toSorted((a, b) => a.at - b.at || a.serial - b.serial);

/** `[SINCE] [NUMBER|FROM:TO …] [v]` */
export async function peinputs(context: Context, args: readonly string[]): Promise<void> {
  const isVerbose = args.at(-1) === 'v';
  const words = isVerbose ? args.slice(0, -1) : args;
  const first = words[0] ?? '';
  const since = /^\d+(?::\d+)?$/.test(first) ? undefined : readSince(first, Date.now());
  const ranges = (since === undefined ? words : words.slice(1)).map(readRange);
  const filter = since === undefined ? context.filter : { ...context.filter, from: since };
  const isAsked = ({ number }: InputRow): boolean =>
    ranges.length === 0 || ranges.some(([from, to]) => number >= from && number <= to);
  const rows = (await savedInputs(context, filter)).filter(isAsked);
  const recorded = isVerbose ? transitionsIn(await timeline(context, 0, {}, 'transitions')) : [];
  const facts = rows.map((row) => ({ ...row, ...whyOf(recorded, row) }));
  context.answer(facts, () =>
    rows.length === 0
      ? 'no stored policy engine inputs match'
      : table(facts.map((row) => [...inputCells(row), ...(isVerbose ? [row.outcome ?? '', row.cause ?? ''] : [])])),
  );
}

function whyOf(
  recorded: readonly TransitionRecord[],
  { transition }: InputRow,
): Pick<Partial<TransitionRecord>, 'outcome' | 'cause'> {
  const found = recorded.find(({ id }) => id === transition);
  if (found === undefined) return {};
  return { cause: found.cause, ...(found.outcome === undefined ? {} : { outcome: found.outcome }) };
}

const inputCells = ({ number, at, node, transition, bytes }: SavedInput): readonly string[] => [
  number === 0 ? 'failed' : String(number),
  formatTime(at),
  node,
  transition,
  formatBytes(bytes),
];

function readRange(text: string): readonly [number, number] {
  const [, from, to = from] = /^(\d+)(?::(\d+))?$/.exec(text) ?? [];
  if (from === undefined)
    throw new UsageError(
      `expected a number or a range such as 12:15, found "${text}"; usage: peinputs [SINCE] [RANGE …] [v]`,
    );
  return [Number(from), Number(to)];
}

/** Whether the text refers to a transition (`7`, `-1`, `last`, `tr_V1StGXR8`). Anything else is a file name. */
export const namesTransition = (text: string): boolean => /^(?:-?\d+|last|tr_[\w-]+)$/.test(text);

/** Finds a transition in the nodes' history. @throws SystoleError `notFound` */
export async function findTransition(
  context: Context,
  wanted = 'last',
  given?: readonly TimelineRow[],
): Promise<TransitionRecord> {
  const word = wanted === 'last' ? '0' : wanted;
  const events = given ?? (await timeline(context, 0, context.filter));
  const recorded = chooseTransition(transitionsIn(events), word);
  if (recorded !== undefined) return recorded;
  // The transition's events may have been rotated out while its input is still stored.
  const saved = chooseTransition((await savedInputs(context, context.filter)).map(recordOf), word);
  if (saved !== undefined) return saved;
  const text = word === '0' ? 'there have been no transitions yet' : `there is no transition ${wanted}`;
  throw new SystoleError('notFound', text);
}

const recordOf = ({ transition, number, node, at }: SavedInput): TransitionRecord => ({
  id: transition,
  number: String(number),
  leader: node,
  startedAt: at,
  actions: 0,
  cause: 'no longer known',
});

/** Fetches a transition's policy engine input. If no member has it, prints the reason and returns undefined. */
export async function inputOf(
  context: Context,
  { id, number, leader }: TransitionRecord,
): Promise<StoredDecision | undefined> {
  const { parts, missing } = await context.client.gatherInput(id);
  const found = parts.find(({ input }) => input !== undefined)?.input;
  if (found !== undefined) return await readStoredInput(found, `the input of ${id}`);
  const problems = parts.flatMap(({ node, problem }) => (problem === undefined ? [] : [`${node}: ${problem}`]));
  const why = [...problems, ...missing.map((node) => `no response from ${node}`)];
  const text = `no member has the policy engine input of transition ${number} (DC: ${leader})`;
  context.remark(why.length === 0 ? text : `${text}: ${why.join('; ')}`);
  return undefined;
}

/** Loads a policy engine input by transition or file name. @throws SystoleError `notFound` */
export async function decidedFrom(context: Context, wanted: string | undefined): Promise<StoredDecision> {
  if (wanted !== undefined && !namesTransition(wanted)) return await inputFile(context, wanted);
  const recorded = await findTransition(context, wanted);
  const input = await inputOf(context, recorded);
  if (input === undefined)
    throw new SystoleError('notFound', `the policy engine input of transition ${recorded.number} is not available`);
  return input;
}

/** Reads a policy engine input from a file, or from standard input for `-`. @throws SystoleError `notFound` */
export async function inputFile(context: Context, path: string): Promise<StoredDecision> {
  if (path !== '-' && !existsSync(path))
    throw new SystoleError('notFound', `there is no transition or file named "${path}"`);
  return await readStoredDecision(readFileOrInput(context.terminal, path), path, Date.now());
}
