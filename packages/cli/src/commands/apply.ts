/** `systole apply` and `systole diff`: make the cluster match a file, or show how it differs. Stack files are passed on to `stack/`. */
import type { Cib } from '@systole/cib';
import { describePlan, renderPlan } from '@systole/diagnostics/decision/plan';
import { sh, SystoleError } from '@systole/kernel';
import { ignoredText } from '@systole/language/draft/agent-state';
import { keptText } from '@systole/language/draft/protections';
import { needPrune, omittedServices } from '@systole/language/draft/prune';
import { declaredState } from '@systole/language/edits/declared-state';
import { isResource } from '@systole/language/model/items';
import { Session } from '@systole/language/session';
import { printNewFindings } from '../editing/commit.ts';
import { host, isCollecting } from '../editing/editing-session.ts';
import { present } from '../host/time-zone.ts';
import { applyOptions } from '../options/root.ts';
import { admitLocally, overrideOf, printWarnings } from '../shell/admission.ts';
import { acceptPlan, commit, liveCib, wantedOfFile } from '../shell/change.ts';
import { readCommandOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import { exitStatus, UsageError } from '../shell/failure.ts';
import { warnOfRiskyChange } from '../shell/resilience.ts';
import { statement } from './configure/edit.ts';

interface Comparison {
  readonly before: Cib;
  readonly after: Cib;
  readonly preserved: readonly string[];
  /** The protections among `preserved`. */
  readonly protections: readonly string[];
  readonly hasResources: boolean;
}

/** No statement of the configuration language begins like a YAML document. */
const isStack = (file: string, text: string): boolean =>
  /\.(?:ya?ml|json)$/.test(file) ||
  /^(?:---|%YAML|\{|["']?[\w-]+["']? *:)/.test(/^[ \t]*([^#\s].*)/m.exec(text)?.[1] ?? '');

const stack = () => import('./stack/apply.ts');

async function compare(context: Context, file: string, text: string): Promise<Comparison> {
  const before = await liveCib(context);
  const session = new Session(before.configuration, host(context));
  const loaded = session.load(text, file === '-' ? 'standard input' : file, 'replace', /^\s*</.test(text));
  const { items, remarks } = session.draft;
  const { configuration, preserved, ignored } = declaredState(before.configuration, items);
  for (const remark of [...remarks, ...ignored.map(ignoredText)]) context.remark(remark);
  const after = configuration === before.configuration ? before : { ...before, configuration };
  return {
    before,
    after,
    preserved: [...loaded.kept, ...preserved],
    protections: loaded.kept,
    hasResources: loaded.file.some(isResource),
  };
}

const factsOf = ({ before, after, preserved }: Comparison) => ({
  ...describePlan(before, after, present()),
  preserved,
});

function textOf({ before, after, preserved }: Comparison): string {
  const plan = after === before ? 'the cluster matches the file\n' : renderPlan(before, after, present());
  return preserved.length === 0 ? plan : `${plan}not in the file, and left unchanged:\n  ${preserved.join('\n  ')}\n`;
}

async function preview(context: Context, comparison: Comparison): Promise<void> {
  const { before, after } = comparison;
  if (after !== before) {
    printWarnings(context, await admitLocally(before, after, overrideOf(context), { type: 'other' }));
    await printNewFindings(context, before.configuration, after.configuration);
    await warnOfRiskyChange(context.withOptions({ ...context.options, isDryRun: true }), before, after);
  }
  context.answer(factsOf(comparison), () => textOf(comparison));
}

export async function diff(context: Context, [file = '']: readonly string[]): Promise<number> {
  const text = host(context).readFile(file);
  if (isStack(file, text)) return await (await stack()).diffStack(context, { file, text });
  const comparison = await compare(context, file, text);
  await preview(context, comparison);
  return comparison.after === comparison.before ? exitStatus.done : exitStatus.differs;
}

export async function apply(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, applyOptions, { allowPositionals: true });
  const [file, surplus] = positionals;
  if (file === undefined || surplus !== undefined)
    throw new UsageError('apply takes one file', '  usage: systole apply FILE [--prune]');
  const text = host(context).readFile(file);
  if (isStack(file, text)) return await (await stack()).applyStack(context, { file, text }, values.prune === true);
  const comparison = await compare(context, file, text);
  const { before, after, protections, hasResources } = comparison;
  const { isDryRun, isForced } = context.options;
  // An empty file is more likely a failed template or redirection than a request to stop every service.
  if (!hasResources && !isForced && before.configuration.resources.some(({ kind }) => kind !== 'template'))
    throw new SystoleError(
      'refused',
      `${file} defines no resources; to delete all resources of the cluster, use --force and --prune`,
    );
  if (isDryRun) return await preview(context, comparison);
  const facts = factsOf(comparison);
  const isAsked = facts.changed && context.terminal.isInteractive && !isForced;
  needPrune(
    omittedServices(before.configuration, after.configuration),
    values.prune === true || isAsked,
    `To add the file's statements and remove nothing, run: ${sh`systole configure load update ${file}`}`,
  );
  await printNewFindings(context, before.configuration, after.configuration);
  if (isAsked) {
    context.terminal.error(textOf(comparison));
    await warnOfRiskyChange(context, before, after);
    if (!(await context.confirm('Apply these changes?'))) return;
    acceptPlan(before);
  }
  if (protections.length > 0) context.remark(keptText(protections));
  const committed = await commit(context, `apply ${file}`, before, after, wantedOfFile(context, after));
  const summary = facts.changes.map(({ change, kind, id }) => `${change} ${kind} ${id}\n`).join('');
  context.answer(
    { ...facts, ...(committed === undefined ? {} : { version: committed.version }) },
    committed === undefined ? '' : `${summary}committed as configuration ${committed.version}`,
  );
}

/** `configure apply`. In a session, the file only changes the draft, which the operator still has to commit. */
export async function applyInSession(context: Context, args: readonly string[]): Promise<void> {
  if (!isCollecting(context)) return await apply(context, args);
  await statement(context, ['load', 'push', ...args]);
}
