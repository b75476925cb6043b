/**
 * `systole history transition`: inspects one transition. The command fetches the stored policy engine input and runs
 * the policy engine again locally, which yields complete reasons, unlike the log.
 */
import { gzipSync } from 'node:zlib';
import { type Cib, diff, exportCib, formatPath, formatVersion, maskEdits, withoutFacts } from '@systole/cib';
import { SystoleError, withErrorContext } from '@systole/kernel';
import { summarize } from '@systole/pe';
import { fromConfiguration } from '@systole/language/model/items';
import { diffItems } from '@systole/diagnostics/decision/diff';
import { writePrivateFile } from '../../shell/private-file.ts';
import { graphAsDot } from '../../render/graph.ts';
import { renderDecision } from '../../render/simulation.ts';
import { table } from '../../render/table.ts';
import { formatTime } from '@systole/diagnostics/text/time';
import { type TimelineRow, type TransitionRecord, tagsOf } from '@systole/diagnostics/history/timeline';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { type ReplayedDecision, type StoredDecision, replayDecision } from '../../shell/stored-decision.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { decidedFrom, findTransition, inputFile, inputOf, savedInputs, namesTransition } from './policy-inputs.ts';
import { createShadow } from '../../shell/shadow-copies.ts';
import { eventCells, memberCount, timeline } from './timeline.ts';

const actions = ['show', 'log', 'graph', 'save', 'diff', 'tags'] as const;
type Action = (typeof actions)[number];
/** crmsh aliases. */
const otherNames: Readonly<Record<string, Action>> = { showdot: 'graph' };

const actionOf = (word: string): Action | undefined => actions.find((each) => each === word) ?? otherNames[word];

/** The action may precede the transition, as in crmsh, or follow it. */
function readWords([first, second, ...rest]: readonly string[]): readonly [Action, readonly string[]] {
  const before = first === undefined ? undefined : actionOf(first);
  if (before !== undefined) return [before, second === undefined ? rest : [second, ...rest]];
  const behind = second === undefined ? undefined : actionOf(second);
  if (behind !== undefined && first !== undefined) return [behind, [first, ...rest]];
  return ['show', [first, second, ...rest].filter((word) => word !== undefined)];
}

/** `[show|log|graph|save|diff|tags] [NUMBER|ID|-N|last|FILE] …`; the first two arguments may be swapped. */
export async function transition(context: Context, args: readonly string[]): Promise<number | void> {
  const [action, words] = readWords(args);
  return await { show, log, tags, graph, save, diff: compare }[action](context, words);
}

export const latest = (context: Context): Promise<void> => show(context, []);

/** Rejects more than `count` arguments. */
function few(action: Action, words: readonly string[], count: number): void {
  const tooMuch = words[count];
  if (tooMuch !== undefined) throw new UsageError(`transition ${action}: unexpected argument "${tooMuch}"`);
}

// --- show ------------------------------------------------------------------------------------------------------

const details = ['scores', 'utilization'];
/** crmsh options that are accepted and ignored, because that output is always shown or does not exist here. */
const withoutEffect = /^(?:actions|nograph|v+)$/;

async function show(context: Context, words: readonly string[]): Promise<void> {
  const shown = words.filter((word) => details.includes(word));
  const rest = words.filter((word) => !details.includes(word) && !withoutEffect.test(word));
  few('show', rest, 1);
  const options = { showsScores: shown.includes('scores'), showsUtilization: shown.includes('utilization') };
  const [wanted] = rest;
  if (wanted !== undefined && !namesTransition(wanted)) {
    const input = await inputFile(context, wanted);
    if (input.origin?.failure !== undefined) {
      showFailure(context, input, input.origin.failure);
      return;
    }
    const again = replayDecision(input);
    context.answer(factsOf(input, again), () => `${originOf(input)}\n${renderDecision(again.decision, options)}`);
    warn(context, input, again);
    return;
  }
  const { row, during } = await loadTransitions(context, wanted);
  const input = await inputOf(context, row);
  if (input?.origin?.failure !== undefined) {
    showFailure(context, input, input.origin.failure);
    return;
  }
  const again = input === undefined ? undefined : replayDecision(input);
  const all = await memberCount(context);
  const facts = { ...row, events: during, ...(input && again ? { decided: factsOf(input, again) } : {}) };
  context.answer(facts, () =>
    [
      heading(row),
      ...(input && again ? [originOf(input), renderDecision(again.decision, options).trimEnd()] : []),
      findingIn(during, all, row),
    ].join('\n'),
  );
  if (input && again) warn(context, input, again);
}

/**
 * Shows an input on which the policy engine failed. Runs the policy engine again, because this release may have fixed
 * the bug.
 */
function showFailure(context: Context, input: StoredDecision, failure: string): void {
  const [facts, text] = decidedNow(input);
  context.answer({ ...input.origin, ...facts }, () =>
    [originOf(input), `nothing was planned because the policy engine failed: ${failure}`, text].join('\n'),
  );
}

function decidedNow(input: StoredDecision): readonly [object, string] {
  try {
    const again = replayDecision(input);
    const text = `result of replaying the input with this release:\n${renderDecision(again.decision)}`;
    return [{ decided: factsOf(input, again) }, text];
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return [{ failsAgain: error.message }, error.message];
  }
}

function heading(row: TransitionRecord): string {
  const counts = [`${row.done ?? 0} done`, `${row.failed ?? 0} failed`, `${row.skipped ?? 0} skipped`].join(', ');
  const reason = row.reason === undefined ? '' : `: ${row.reason}`;
  return (
    `transition ${row.number} (${row.id}), DC ${row.leader}, cause: ${row.cause}\n` +
    `${formatTime(row.startedAt)}, ${row.outcome ?? 'running'}${reason}, ${counts}`
  );
}

const originOf = ({ cib, at, origin }: StoredDecision): string => {
  const version = `calculated from CIB ${formatVersion(cib.version)} at ${new Date(at).toISOString()}`;
  return origin === undefined
    ? version
    : `${version} by ${origin.node} (systole ${origin.release}), ${origin.number === 0 ? 'no transition' : `transition ${origin.number}`} (${origin.transition}), cause: ${origin.cause}`;
};

/** Lists the warnings and errors logged during the transition, and points to the full log. */
function findingIn(during: readonly TimelineRow[], all: number, { number }: TransitionRecord): string {
  const rows = during.filter(({ level }) => level !== 'info').map((row) => eventCells(row, all));
  const lines = rows.length === 0 ? '' : `Warnings and errors:\n${table(rows, '  ')}\n`;
  return `${lines}To see all ${during.length} events: systole history transition log ${number}`;
}

const factsOf = ({ cib, at, origin }: StoredDecision, { decision, isSame }: ReplayedDecision) => ({
  ...(origin === undefined ? {} : { origin }),
  version: formatVersion(cib.version),
  at,
  isSame: isSame ?? null,
  changes: summarize(decision),
  transition: decision.transition,
});

function warn(context: Context, { origin, mayBeMasked }: StoredDecision, { isSame }: ReplayedDecision): void {
  if (isSame === false)
    context.remark(
      `this release calculates a different result than the original (systole ${origin?.release ?? '?'}); the output shows what this release would do`,
    );
  if (mayBeMasked && origin !== undefined)
    context.remark('secrets were redacted from this input, so parameter changes cannot be detected');
}

// --- log and tags ----------------------------------------------------------------------------------------------

/**
 * Margin after the end of a transition. It covers clock skew between nodes and results that are logged slightly later.
 */
const clocksMs = 1000;

async function loadTransitions(context: Context, wanted: string | undefined) {
  const rows = await timeline(context, 0, context.filter);
  const row = await findTransition(context, wanted, rows);
  const end = row.endedAt === undefined ? Number.MAX_SAFE_INTEGER : row.endedAt + clocksMs;
  return { row, during: rows.filter(({ at }) => at >= row.startedAt && at <= end) };
}

async function log(context: Context, words: readonly string[]): Promise<void> {
  few('log', words, 1);
  const { during } = await loadTransitions(context, transitionOnly('log', words[0]));
  const all = await memberCount(context);
  context.answer(during, () =>
    during.length === 0 ? 'no events found' : table(during.map((row) => eventCells(row, all))),
  );
}

async function tags(context: Context, words: readonly string[]): Promise<void> {
  few('tags', words, 1);
  const { during } = await loadTransitions(context, transitionOnly('tags', words[0]));
  const found = tagsOf(during);
  context.answer(found, found.join(' '));
}

/** Rejects a file name: a file contains the policy engine input but no events. */
function transitionOnly(action: Action, wanted: string | undefined): string | undefined {
  if (wanted === undefined || namesTransition(wanted)) return wanted;
  throw new SystoleError(
    'notFound',
    `transition ${action} requires a transition number or ID, not a file: "${wanted}"`,
  );
}

// --- graph, save and diff --------------------------------------------------------------------------------------

/** Writes the transition graph in Graphviz format to standard output or a file. */
export async function graph(context: Context, words: readonly string[]): Promise<void> {
  few('graph', words, 2);
  const [wanted, file] = words;
  const input = await decidedFrom(context, wanted);
  const again = replayDecision(input);
  warn(context, input, again);
  const text = graphAsDot(again.decision.transition);
  if (file === undefined || file === '-') context.out(text);
  else write(file, text);
}

/** Saves the input as a shadow copy, as crmsh does, or as a file if the name looks like a path. */
async function save(context: Context, words: readonly string[]): Promise<void> {
  few('save', words, 2);
  const [wanted, given] = words;
  const input = await decidedFrom(context, wanted);
  const name = given ?? `transition-${input.origin?.number ?? 'saved'}`;
  if (/\/|\.(?:xml|json|gz)$/.test(name)) {
    saveFile(name, input);
    context.answer({ file: name }, `wrote ${name}; it contains the configuration's secrets`);
    return;
  }
  await saveShadow(context, name, input.cib);
}

/** Saves the input for replay elsewhere: as Pacemaker XML if the name ends in `.xml`, otherwise as JSON. */
function saveFile(file: string, { cib, at, origin, mayBeMasked }: StoredDecision): void {
  if (file.endsWith('.xml')) {
    write(file, exportCib({ ...cib, header: { ...cib.header, executionDate: Math.floor(at / 1000) } }));
    return;
  }
  if (origin === undefined)
    throw new UsageError(
      'this input is not from a Systole transition and can only be saved as XML; use a name ending in .xml',
    );
  const text = JSON.stringify({ ...origin, ...(mayBeMasked ? { isMasked: true } : {}), cib });
  write(file, file.endsWith('.gz') ? gzipSync(text) : text);
}

function write(file: string, content: string | Uint8Array): void {
  withErrorContext('failed', `cannot write ${file}`, () => writePrivateFile(file, content));
}

/** Saves a past configuration as a shadow copy. Committing the copy restores that configuration. */
export async function saveShadow(context: Context, name: string, cib: Cib): Promise<void> {
  const configuration = withoutFacts(cib.configuration);
  createShadow(name, { ...cib, configuration }, await liveCib(context), context.options.isForced);
  context.answer(
    { shadow: name },
    `saved as shadow copy ${name}; compare it with the live configuration using cib diff ${name}, or switch to it with cib use ${name}`,
  );
}

/**
 * Compares the inputs of two transitions, or one with the live CIB. By default, compares a transition with its
 * predecessor.
 */
async function compare(context: Context, words: readonly string[]): Promise<number> {
  const showsStatus = words.at(-1) === 'status';
  const names = showsStatus ? words.slice(0, -1) : words;
  few('diff', names, 2);
  const [before, after] = await pairOf(context, names);
  const change = diff(before, { ...before, configuration: after.configuration, status: after.status });
  const edits = maskEdits(change.edits, before, after);
  const status = edits.filter(({ path }) => path[0] === 'status');
  const configuration = edits.filter(({ path }) => path[0] === 'configuration');
  const facts = {
    from: formatVersion(before.version),
    to: formatVersion(after.version),
    configuration,
    ...(showsStatus ? { status } : { statusDiffers: status.length }),
  };
  context.answer(facts, () => {
    const text = diffItems(fromConfiguration(before.configuration), fromConfiguration(after.configuration));
    return [
      `CIB ${facts.from} → ${facts.to}`,
      text === '' ? 'the configuration is unchanged' : text.trimEnd(),
      ...(showsStatus
        ? table(status.map(editCells)).split('\n')
        : [
            `the status differs in ${status.length} places${status.length === 0 ? '' : '; append "status" to see them'}`,
          ]),
    ].join('\n');
  });
  return edits.length === 0 ? exitStatus.done : exitStatus.failed;
}

async function pairOf(context: Context, [first, second]: readonly string[]): Promise<readonly [Cib, Cib]> {
  if (second !== undefined) return [await cibOf(context, first), await cibOf(context, second)];
  if (first !== undefined && !namesTransition(first))
    return [await cibOf(context, first), await cibOf(context, 'live')];
  const { id, number } = await findTransition(context, first);
  const saved = await savedInputs(context, context.filter);
  const at = saved.findIndex(({ transition: each }) => each === id);
  const earlier = saved[at - 1];
  if (earlier === undefined) {
    const text =
      at < 0
        ? `no member has the policy engine input of transition ${number}`
        : `no input before transition ${number} is stored`;
    throw new SystoleError('notFound', `there is nothing to compare: ${text}`);
  }
  return [await cibOf(context, earlier.transition), await cibOf(context, id)];
}

async function cibOf(context: Context, name: string | undefined): Promise<Cib> {
  const cib = name === 'live' ? await context.withoutShadow().client.cib() : (await decidedFrom(context, name)).cib;
  return { ...cib, configuration: withoutFacts(cib.configuration) };
}

const textOf = (value: unknown): string => (value === undefined ? '' : JSON.stringify(value));

function editCells(edit: ReturnType<typeof diff>['edits'][number]): readonly string[] {
  const path = formatPath(edit.path);
  if (edit.type === 'set') return ['~', path, `${textOf(edit.before)} → ${textOf(edit.after)}`];
  return [edit.type === 'insert' ? '+' : '-', path, textOf(edit.value)];
}
