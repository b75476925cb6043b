/** Commits, discards, compares, simulates and verifies pending edits. */
import { type Cib, type Configuration, emptyCib, policyInput } from '@systole/cib';
import { formatDiagnostic } from '@systole/kernel';
import { changedItems } from '@systole/language/draft/select';
import type { Session } from '@systole/language/session';
import { clusterTimeZone, present } from '../host/time-zone.ts';
import { acceptPlan, commit } from '../shell/change.ts';
import type { Context } from '../shell/context.ts';
import { isCollecting, openSession } from './editing-session.ts';

export async function commitEdits(context: Context, args: readonly string[]): Promise<void> {
  const open = context.session;
  if (open?.session.isChanged !== true) {
    context.remark('nothing to commit');
    return;
  }
  const isForced = args.includes('force') || context.options.isForced;
  if (
    context.terminal.isInteractive &&
    !isForced &&
    context.copy === undefined &&
    !(await agreed(context, open.session, open.cib))
  )
    return;
  await commitSession(context, `configure commit: ${summaryOf(open.session)}`, isForced);
}

/** Maximum number of IDs listed in a history entry. */
const MAX_NAMES_SHOWN = 12;

/** Lists the edited IDs for the history, with deleted ones prefixed by a minus: `www, prefer-n1, -old`. */
function summaryOf(session: Session): string {
  const { items } = session.draft;
  const kept = new Set(items.map((item) => item.id));
  const names = [
    ...changedItems(items, session.baseItems).map((item) => item.id),
    ...session.baseItems.filter((item) => !kept.has(item.id)).map((item) => `-${item.id}`),
  ];
  const more = names.length > MAX_NAMES_SHOWN ? ` and ${names.length - MAX_NAMES_SHOWN} more` : '';
  return `${names.slice(0, MAX_NAMES_SHOWN).join(', ')}${more}`;
}

/** If a running resource would stop or move, shows the plan and asks for confirmation. */
async function agreed(context: Context, session: Session, cib: Cib): Promise<boolean> {
  const after: Cib = { ...cib, configuration: session.draft.finish() };
  const { disturbances, renderPlan } = await import('@systole/diagnostics/decision/plan');
  const disturbed = disturbances(cib, after, present());
  if (disturbed.length === 0) return true;
  context.out(renderPlan(cib, after, present()));
  const answer = await context.terminal.ask('This will interrupt running resources. Commit?', ['no', 'yes']);
  if (answer === 'yes') acceptPlan(cib);
  return answer === 'yes';
}

export async function commitSession(context: Context, command: string, isForced = false): Promise<void> {
  const open = context.session;
  if (open === undefined) return;
  const configuration = open.session.draft.finish();
  const after: Cib = { ...open.cib, configuration };
  await printNewFindings(context, open.cib.configuration, configuration);
  const committed = await commit(context, command, open.cib, after, undefined, isForced ? 'force' : undefined);
  if (context.options.isDryRun) return;
  if (committed !== undefined && isCollecting(context)) {
    const { copy } = context;
    const where = copy === undefined ? '' : `, in ${(await import('../shell/working-copy.ts')).titleOf(copy)}`;
    context.remark(`committed as configuration ${committed.version}${where}`);
  }
  context.session = undefined;
}

export async function refresh(context: Context): Promise<void> {
  context.session = undefined;
  await openSession(context);
}

export async function diffEdits(context: Context): Promise<void> {
  const session = await openSession(context);
  const { diffItems } = await import('@systole/diagnostics/decision/diff');
  const text = diffItems(session.baseItems, session.draft.items);
  context.out(text === '' ? 'no uncommitted edits' : text);
}

/** Shows the plan for the pending edits. `scores`, `actions` and `utilization` add the full simulation output. */
export async function simulateEdits(context: Context, args: readonly string[]): Promise<void> {
  const session = await openSession(context);
  const cib = context.session?.cib ?? emptyCib;
  const { renderPlan } = await import('@systole/diagnostics/decision/plan');
  const after: Cib = { ...cib, configuration: session.draft.finish() };
  context.out(renderPlan(cib, after, present()));
  if (!args.some((word) => word === 'scores' || word === 'actions' || word === 'utilization')) return;
  const [{ simulate }, { renderSimulation }] = await Promise.all([
    import('@systole/pe'),
    import('../render/simulation.ts'),
  ]);
  const options = { showsScores: args.includes('scores'), showsUtilization: args.includes('utilization') };
  const question = { now: Date.now(), timeZone: clusterTimeZone(), mayBeMasked: false };
  context.out(renderSimulation(simulate(policyInput(after, 'recorded'), question), options));
}

export async function verifyEdits(context: Context): Promise<number> {
  const session = await openSession(context);
  const { verifyConfiguration } = await import('./verify-findings.ts');
  return await verifyConfiguration(context, session.draft.finish());
}

/** Maximum number of findings printed on commit; `verify` prints all of them. */
const MAX_FINDINGS_SHOWN = 8;

/**
 * Prints the lint findings that this change introduces. They do not block the commit, because a cluster that is built
 * step by step has some temporarily.
 */
export async function printNewFindings(context: Context, before: Configuration, after: Configuration): Promise<void> {
  const [{ newFindings }, { liveQuorumFacts }] = await Promise.all([
    import('@systole/admission/lint/lint'),
    import('../shell/quorum-facts.ts'),
  ]);
  const facts = { ...(await liveQuorumFacts(context)), timeZone: clusterTimeZone() };
  const found = newFindings(before, after, Date.now(), facts);
  // The commit proceeds, so report errors as warnings here; `verify` reports them as errors.
  for (const finding of found.slice(0, MAX_FINDINGS_SHOWN))
    context.remark(formatDiagnostic({ ...finding, level: 'warning' }));
  if (found.length > MAX_FINDINGS_SHOWN)
    context.remark(`and ${found.length - MAX_FINDINGS_SHOWN} more: systole verify`);
}
