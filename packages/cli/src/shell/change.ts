/** Changes to the live configuration: edits a draft, previews or confirms the effect, and commits it atomically. */
import type { Override } from '@systole/api';
import {
  allPrimitives,
  type Cib,
  type Configuration,
  diff,
  isEqual,
  type Json,
  maskCommandLine,
  type ServiceOrigin,
  traitsOf,
  unconditionalValues,
  withQuorum,
} from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { namesWithin, untagged } from '@systole/language/edits/find';
import { type AttributeUpdate, factsOf, namedNodes, withAttributeUpdate } from '@systole/language/edits/operation';
import { present, setTimeZone } from '../host/time-zone.ts';
import { admitLocally, overrideOf, printWarnings } from './admission.ts';
import type { Context } from './context.ts';
import { warnOfRiskyChange } from './resilience.ts';
import { findOut } from './unknown-outcome.ts';
import { type Submitted, waitIfAsked } from './wait.ts';
import { allDeployed, type Subject, subjectsOf, type WantedState } from '@systole/diagnostics/outcome/wanted-state';

/** Maximum length of the command line recorded in the history. The daemon rejects more than 4096 characters. */
const COMMAND_CHARACTERS = 4000;

export interface Committed {
  readonly version: string;
  readonly cib: Cib;
  /** Absent for a copy of the CIB. */
  readonly planned: Submitted | undefined;
}

/** The CIBs for whose change the operator has seen the plan, and confirmed it. */
const accepted = new WeakSet<Cib>();

export const acceptPlan = (before: Cib): void => void accepted.add(before);

/** @throws SystoleError `refused` if the change would stop a service that it does not ask to stop. */
export async function plan(
  context: Context,
  command: string,
  before: Cib,
  after: Cib,
  override: Override | undefined = overrideOf(context),
): Promise<Submitted | undefined> {
  if (context.copy !== undefined) return undefined;
  const { planChange } = await import('./unasked-stops.ts');
  const isForced = override !== undefined || context.options.isForced;
  return { ...(await planChange(context, before, after, isForced || accepted.has(before))), command, isForced };
}

/** A command line for the history, of a command that may change its service's volume. */
interface ServiceCommand {
  readonly command: string;
  readonly origin: ServiceOrigin;
}

export const serviceCommand = (verb: string, service: string, ...args: readonly string[]): ServiceCommand => ({
  command: ['service', verb, service, ...args].map((word) => sh`${word}`).join(' '),
  origin: { type: 'service', verb, service },
});

/** Edits the configuration, and returns any transient attributes that must change with it. */
export type Edit = (draft: Draft, cib: Cib) => readonly AttributeUpdate[] | void;

/** Returns the live CIB as policy engine input, including the quorum state, which only the daemon knows. */
export async function liveCib(context: Context): Promise<Cib> {
  const [cib, { quorate, timeZone }] = await Promise.all([context.client.cib(), context.client.status()]);
  setTimeZone(timeZone);
  return withQuorum(cib, quorate);
}

/**
 * Edits the live configuration and commits the result. An edit that changes nothing is not an error.
 *
 * @param command The command line to record in the history.
 * @param about The resources that the command targets. On a terminal, stopping or moving any others requires
 * confirmation.
 * @param wants The state that the cluster should reach. With `--wait`, the command fails if it does not.
 * @returns undefined if nothing was committed: there was no change, it was a dry run, or the user declined.
 */
export async function changeConfiguration(
  context: Context,
  command: string | ServiceCommand,
  edit: Edit,
  about: readonly string[] = [],
  wants?: (subjects: readonly Subject[]) => WantedState,
): Promise<Committed | undefined> {
  const { isForced, isDryRun } = context.options;
  const shouldConfirm = context.terminal.isInteractive && !isForced && !isDryRun && context.copy === undefined;
  const cib = await (isDryRun || shouldConfirm ? liveCib(context) : context.client.cib());
  const draft = new Draft(cib.configuration);
  const attributes = edit(draft, cib) ?? [];
  const edited: Cib = { ...cib, configuration: draft.finish() };
  const after = attributes.reduce(withAttributeUpdate, edited);
  for (const remark of draft.remarks) context.remark(remark);
  const resources = untagged(draft, about);
  if (shouldConfirm) await warnOfRiskyChange(context, cib, after);
  if (shouldConfirm && !(await isAgreed(context, cib, after, namesWithin(draft, resources)))) return undefined;
  const wanted = wants?.(subjectsOf(draft, resources));
  if (attributes.length === 0 || isDryRun) return await commit(context, command, cib, after, wanted);
  await warnOfRiskyChange(context, cib, after);
  const planned = await plan(
    context,
    maskCommandLine(typeof command === 'string' ? command : command.command),
    cib,
    after,
  );
  for (const update of attributes) await context.client.setAttributes(update);
  if (diff(cib, edited).edits.length > 0) return await commit(context, command, cib, edited, wanted);
  await waitIfAsked(context, wanted, planned);
  return undefined;
}

/** What `--wait` expects of a command that replaces the whole configuration. */
export const wantedOfFile = ({ options }: Context, { configuration }: Cib): WantedState | undefined =>
  options.waitMs === undefined ? undefined : allDeployed(configuration);

/** Asks for confirmation if the change would disturb resources other than `own`. */
async function isAgreed(context: Context, before: Cib, after: Cib, own: readonly string[]): Promise<boolean> {
  const { disturbances } = await import('@systole/diagnostics/decision/plan');
  const others = disturbances(before, after, present()).filter(({ resource = '' }) => !own.includes(resource));
  if (others.length === 0) return true;
  context.terminal.error(
    `${own.length === 0 ? 'This would' : 'This would also'}:\n${others.map(({ text }) => `  ${text}\n`).join('')}`,
  );
  const isConfirmed = (await context.terminal.ask('Continue?', ['no', 'yes'])) === 'yes';
  if (isConfirmed) acceptPlan(before);
  return isConfirmed;
}

/** Sends the difference between `before` and `after`. Returns undefined if there is none, or for a dry run. */
export async function commit(
  context: Context,
  given: string | ServiceCommand,
  before: Cib,
  after: Cib,
  wanted?: WantedState,
  override: Override | undefined = overrideOf(context),
): Promise<Committed | undefined> {
  const { command, origin } = typeof given === 'string' ? { command: given, origin: undefined } : given;
  const change = diff(before, after);
  if (change.edits.length === 0) {
    context.remark('nothing to change');
    if (context.options.isDryRun && context.isJson) await answerDryRun(context, before, after);
    if (!context.options.isDryRun && context.copy === undefined) await waitIfAsked(context, wanted);
    return undefined;
  }
  await checkAddresses(context, before, after, override);
  await warnOfRiskyChange(context, before, after);
  // The daemon masks what it receives, and `findOut` must recognize the result, even if a mask was cut.
  const redacted = maskCommandLine(maskCommandLine(command).slice(0, COMMAND_CHARACTERS));
  const planned = await plan(context, redacted, before, after, override);
  if (context.options.isDryRun && context.isJson) {
    printWarnings(context, await admitLocally(before, after, override, origin ?? { type: 'other' }));
    await answerDryRun(context, before, after);
    return undefined;
  }
  if (context.options.isDryRun) {
    const { renderPlan } = await import('@systole/diagnostics/decision/plan');
    context.out(renderPlan(before, after, present()));
    printWarnings(context, await admitLocally(before, after, override, origin ?? { type: 'other' }));
    return undefined;
  }
  // A copy may be incomplete for a while; the daemon decides when it is committed.
  if (context.copy !== undefined) printWarnings(context, await admitLocally(before, after, 'import'));
  let text: string;
  try {
    const answer = await context.client.change(change, {
      command: redacted,
      ...(context.copy === undefined ? { override, origin } : {}),
    });
    printWarnings(context, answer.warnings);
    text = answer.text;
  } catch (error) {
    if (!(error instanceof SystoleError) || error.code !== 'timedOut') throw error;
    text = await findOut(context, { command: redacted, since: before.version.epoch, cause: error });
  }
  context.committed = text;
  if (context.copy === undefined && after.configuration.constraints.some(({ kind }) => kind === 'ticket'))
    await (await import('./ticket-warnings.ts')).warnOfTickets(context, before);
  if (context.copy === undefined) await waitIfAsked(context, wanted, planned && { ...planned, origin });
  return { version: text, cib: after, planned };
}

/** A copy is checked when it is committed. Most edits change no address, and need not load the check. */
async function checkAddresses(
  context: Context,
  before: Cib,
  after: Cib,
  override: Override | undefined,
): Promise<void> {
  const [old, next] = [before.configuration, after.configuration];
  const parametersOf = ({ resources }: Configuration): Json =>
    allPrimitives(resources)
      .filter(({ agent }) => traitsOf(agent).isAddress)
      .map(({ id, parameters }) => [id, Object.fromEntries(unconditionalValues(parameters))]);
  if (context.copy !== undefined || isEqual(parametersOf(old), parametersOf(next))) return;
  const { checkChangedAddresses } = await import('./changed-addresses.ts');
  await checkChangedAddresses(context, old, next, override !== undefined);
}

async function answerDryRun(context: Context, before: Cib, after: Cib): Promise<void> {
  const { describePlan } = await import('@systole/diagnostics/decision/plan');
  context.answer({ done: true, ...describePlan(before, after, present()) }, '');
}

/** @throws SystoleError `notFound`, suggesting the closest name. */
export async function needNode(context: Context, name: string): Promise<void> {
  namedNodes([name], factsOf(await context.client.status(), Date.now()));
}
