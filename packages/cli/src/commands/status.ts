/** `systole status` and its views. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Resilience, StatusReport } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { rowsNamed } from '@systole/diagnostics/findings/names';
import { didYouMean, noSuch } from '@systole/language/text/suggest';
import { healthOf, simpleStatus } from '@systole/diagnostics/incidents/simple-status';
import { renderStatus, type StatusView } from '../render/status.ts';
import { statusFindings } from '@systole/diagnostics/findings/findings';
import { durationArgument } from '../shell/arguments.ts';
import type { Context } from '../shell/context.ts';
import { exitStatus, UsageError } from '../shell/failure.ts';
import { knownResilience } from '../shell/resilience.ts';
import { wantsColours } from '../shell/settings.ts';
import { statusOptions } from '../options/root.ts';
import { extractOptions } from '../shell/command-options.ts';

const views = [
  'full',
  'brief',
  'resources',
  'bynode',
  'inactive',
  'ops',
  'timing',
  'failcounts',
  'verbose',
  'quiet',
  'noheaders',
  'detail',
  'simple',
  'xml',
  'html',
];

/** Refresh interval of `--watch` when no events arrive. */
const WATCH_MS = 2000;

export async function status(context: Context, args: readonly string[]): Promise<number | void> {
  const [first, ...rest] = args;
  if (first === 'wait') {
    const { waitUntilIdle } = await import('../shell/wait.ts');
    return await waitUntilIdle(context, rest[0] === undefined ? 3_600_000 : durationArgument(rest[0]));
  }
  if (first === 'query') return await query(context, rest);
  const { values, positionals: words } = extractOptions(args, statusOptions);
  for (const word of words) {
    if (!views.includes(word))
      throw new UsageError(`status: unknown view "${word}"${didYouMean(word, views)}`, `  views: ${views.join(', ')}`);
  }
  if (values.watch === true) return await watch(context, words);
  const report = await context.client.status();
  const resilience = ['simple', 'xml'].some((view) => words.includes(view))
    ? undefined
    : await knownResilience(context);
  if (context.isJson) context.out(JSON.stringify({ ...withFindings(report), resilience }));
  else await show(context, report, words, resilience);
  return words.includes('simple') ? pluginExit[healthOf(report, Date.now())] : undefined;
}

/** The JSON output: the status report plus the findings that the text output shows at the top. */
const withFindings = (report: StatusReport): object => ({ ...report, troubles: statusFindings(report, Date.now()) });

/** Exit status by the monitoring plugin convention. */
const pluginExit = { OK: 0, WARNING: 1, CRITICAL: 2 };

async function show(
  context: Context,
  report: StatusReport,
  words: readonly string[],
  resilience: Resilience | undefined,
): Promise<void> {
  if (words.includes('simple')) context.out(simpleStatus(report, Date.now()));
  else if (words.includes('xml')) {
    const { statusXml } = await import('../render/status-xml.ts');
    context.out(statusXml(report));
  } else if (words.includes('html')) {
    const { statusHtml } = await import('../render/status-html.ts');
    context.out(statusHtml(report, renderStatus(report, { ...viewOf(context, words), hasColours: false }, resilience)));
  } else {
    context.out(renderStatus(report, viewOf(context, words), resilience), true);
    if (words.includes('ops') || words.includes('timing') || words.includes('full')) {
      const { operations } = await import('./resource/resource.ts');
      await operations(context, []);
    }
  }
}

function viewOf(context: Context, words: readonly string[]): StatusView {
  return {
    hasColours: wantsColours(context.terminal.isTerminal),
    showsInactive: words.includes('full') || words.includes('inactive'),
    showsResources: words.includes('resources'),
    isByNode: words.includes('bynode'),
    showsFailures: words.includes('failcounts') || words.includes('full'),
    showsFindings: words.some((word) => ['full', 'verbose', 'detail'].includes(word)),
    columns: context.terminal.isTerminal ? process.stdout.columns : undefined,
    isBrief: words.includes('brief') || words.includes('quiet'),
    now: Date.now(),
  };
}

/** Redraws the status after every event, until interrupted. */
async function watch(context: Context, words: readonly string[]): Promise<void> {
  const isScreen = context.terminal.isTerminal && !context.isJson;
  const changes = watchChanges(context);
  const { onInterrupt } = await import('../shell/interrupt.ts');
  // In the interactive shell, Ctrl-C returns to the prompt; otherwise it exits the program.
  let isOver = false;
  const ended = Promise.withResolvers<void>();
  const stop = context.isShell
    ? onInterrupt(() => {
        isOver = true;
        ended.resolve();
      })
    : () => undefined;
  while (!isOver) {
    const text = await renderOnce(context, words);
    if (isScreen) context.terminal.redraw(text);
    else context.out(text);
    await Promise.race([sleep(WATCH_MS), changes.next(), ended.promise]);
  }
  stop();
}

async function renderOnce(context: Context, words: readonly string[]): Promise<string> {
  try {
    const report = await context.client.status();
    const resilience = await knownResilience(context);
    if (context.isJson) return `${JSON.stringify({ ...withFindings(report), resilience })}\n`;
    return renderStatus(report, viewOf(context, words), resilience);
  } catch (error) {
    // The daemon may be restarting, so keep watching.
    if (!(error instanceof SystoleError) || error.code !== 'unavailable') throw error;
    return `${error.message}\n`;
  }
}

/**
 * `next()` resolves once an event has arrived since the previous call. It never resolves after the event stream has
 * ended.
 */
function watchChanges(context: Context): { next(): Promise<void> } {
  let waiting = Promise.withResolvers<void>();
  const listen = async (): Promise<void> => {
    for await (const row of context.client.eventStream()) {
      if (row.level !== 'debug') waiting.resolve();
    }
  };
  // If the stream fails, the periodic refresh is sufficient.
  listen().catch(() => undefined);
  return {
    next: async () => {
      await waiting.promise;
      waiting = Promise.withResolvers<void>();
    },
  };
}

/** `status query`, for scripts. Exit status: 0 yes, 1 no, 3 no such resource. */
async function query(context: Context, args: readonly string[]): Promise<number> {
  const [id, question, wanted] = args;
  const usage =
    '  usage: status query RESOURCE is-state started|stopped|promoted|unpromoted|failed|managed|blocked | is-type KIND | get-nodes';
  if (id === undefined || question === undefined)
    throw new UsageError('status query requires a resource and a query', usage);
  const { resources } = await context.client.status();
  const rows = rowsNamed(resources, id);
  const ids = resources.map((row) => row.id);
  if (rows.length === 0) throw noSuch('resource', id, ids);
  if (question === 'get-nodes') {
    const nodes = [...new Set(rows.flatMap((row) => row.nodes))];
    context.answer({ resource: id, nodes }, nodes.join('\n'));
    return exitStatus.done;
  }
  if (question === 'is-type' && wanted !== undefined) {
    const kind = await kindOf(context, id);
    const is = kind === wanted.toLowerCase();
    context.answer({ resource: id, type: kind, is }, is ? 'yes' : 'no');
    return is ? exitStatus.done : exitStatus.failed;
  }
  if (question !== 'is-state' || wanted === undefined)
    throw new UsageError(`status query: unknown or incomplete query "${question}"`, usage);
  const isSo = rows.some((row) => hasState(row, wanted.toLowerCase()));
  context.answer({ resource: id, state: wanted, is: isSo }, isSo ? 'yes' : 'no');
  return isSo ? exitStatus.done : exitStatus.failed;
}

async function kindOf(context: Context, id: string): Promise<string> {
  const { fromConfiguration } = await import('@systole/language/model/items');
  const { configuration } = await context.client.cib();
  return fromConfiguration(configuration).find((item) => item.id === id)?.kind ?? 'instance';
}

function hasState(row: StatusReport['resources'][number], state: string): boolean {
  if (state === 'started') return row.nodes.length > 0 && row.role !== 'Stopped';
  if (state === 'managed') return row.managed;
  if (state === 'failed') return row.failed;
  return row.role.toLowerCase() === state || row.flags.includes(state);
}
