/**
 * Executes a `service` command: waits for its turn, has the daemon plan it, starts the plan's work, and reports the result. It decides
 * nothing, and does not load the policy engine, so the daemon can run it on its main thread.
 */
import type { Cib } from '@systole/cib';
import { defined, invariant, SystoleError } from '@systole/kernel';
import { call } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { type SeenService, seenIn } from '../definition/concurrent-edit.ts';
import { flagOf, optionKeys, serviceOptions, withOptions } from '../definition/options.ts';
import { type ServiceCommand, turnKindOf } from '../planning/command.ts';
import type { Answer, Planned, Refusal, ServicePlan, Work } from '../planning/plan.ts';
import { ask } from '../planning/planner.ts';
import { awaitNeededServices } from '../steps/needed-services.ts';
import { ServiceTurn } from '../steps/turn.ts';
import { runBackup } from './backups.ts';
import { deploy } from './deploy.ts';
import { type Execution, forward, host, intercepted } from './host.ts';
import { runJob } from './job.ts';
import { observe } from './observe.ts';
import { runProcedure } from './procedure.ts';
import { installRelease, publish } from './rollout.ts';
import { grow, protect } from './volume.ts';
import type { Session } from './watch.ts';

export interface CommandResult extends Answer {
  /** The first one, which has the differences of all parts of the change. */
  readonly plan: ServicePlan;
}

export interface CommandOptions {
  /** Each procedure needs a run ID of its own. */
  readonly newRun: () => Run;
  /** The resource of the job whose run has started the command. */
  readonly callerIn?: (cib: Cib) => string | undefined;
}

/** @returns undefined if the author has declined. @throws SystoleError */
export function* executeCommand(given: ServiceCommand, options: CommandOptions): Execution<CommandResult | undefined> {
  const { name, verb } = given;
  const isChange = verb === 'set' || verb === 'match';
  const seen = given.seen ?? (isChange ? seenIn((yield* observe()).cib.configuration, name) : undefined);
  const dialog: Dialog = { command: { ...given, ...(seen && { seen }) }, said: new Set() };
  let result = yield* executePart(dialog, options);
  const parts: CommandResult[] = [];
  while (result?.plan.hasMore === true && given.isDryRun !== true) {
    parts.push(result);
    dialog.first ??= result.plan;
    yield* call('remark', result.text);
    dialog.command = { ...dialog.command, ...defined({ seen: yield* seenAfter(dialog.command, result.plan) }) };
    result = yield* afterParts(parts, executePart(dialog, options));
  }
  const [first] = parts;
  if (first === undefined || result === undefined) return result;
  return { plan: first.plan, facts: { ...first.facts, ...result.facts, changed: true }, text: result.text };
}

/** The next part expects what this one has changed, but nothing that others have changed meanwhile. */
function* seenAfter({ name, seen }: ServiceCommand, { differences }: ServicePlan): Execution<SeenService | undefined> {
  if (seen === undefined) return undefined;
  const now = seenIn((yield* observe()).cib.configuration, name);
  if (seen.definition === undefined || now.definition === undefined) return now;
  const keys = optionKeys.filter(
    (key) => serviceOptions[key].isRecord && differences.some(({ option }) => option === flagOf(key)),
  );
  return { definition: withOptions(seen.definition, now.definition, keys) };
}

/** The message of a failure speaks only of its own part. */
function* afterParts<Result>(done: readonly Answer[], rest: Execution<Result>): Execution<Result> {
  try {
    return yield* rest;
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const message = `${error.message}\nThat excludes the first part of this command, which was applied: ${done.map(({ text }) => text).join(' ')}`;
    throw new SystoleError(error.code, message, { details: error.details, cause: error });
  }
}

/** What lasts while a command is planned again. */
interface Dialog {
  /** It includes the author's answers. */
  command: ServiceCommand;
  /** The warnings and questions that the author has seen. */
  readonly said: Set<string>;
  /** The plan of the first part, once that has been applied. */
  first?: ServicePlan;
}

/** Plans when no other procedure is in the way, and again if one was faster. The plan's checks are then current. */
function* executePart(dialog: Dialog, { newRun, callerIn }: CommandOptions): Execution<CommandResult | undefined> {
  const { name, isDryRun } = dialog.command;
  const kind = isDryRun === true ? undefined : turnKindOf(dialog.command, (yield* observe()).cib.configuration);
  if (kind !== undefined) yield* needPermissionToWait(kind, name);
  for (let turn = kind === undefined ? undefined : new ServiceTurn(kind, name); ;) {
    const run = newRun();
    const holder =
      turn &&
      (yield* intercepted(turn.wait(run), (one) =>
        forward(one.name === 'progress' ? { ...one, name: 'waiting' } : one),
      ));
    if (dialog.command.verb === 'restart') yield* awaitNeededServices(run, [name]);
    if (dialog.command.verb === 'deploy') yield* awaitNeededServices(run, [name, ...(dialog.command.others ?? [])]);
    const before = yield* observe();
    const plan = yield* planned(dialog);
    const { work, preview } = plan;
    if (work === undefined || isDryRun === true) return { plan, ...preview };
    if (!(yield* isConfirmed(plan, dialog))) return undefined;
    if (plan.announcement !== undefined) yield* host('announce', plan.announcement);
    try {
      const answer = yield* perform(work, {
        run,
        plan: dialog.first ?? plan,
        before,
        command: dialog.command,
        callerIn,
      });
      return { plan, ...answer };
    } catch (error) {
      if (holder !== undefined || !('claim' in work)) throw error;
      turn ??= new ServiceTurn(work.claim.kind, name);
      if (!turn.noteRefusal(error, work.claim.kind)) throw error;
    }
  }
}

/** Every procedure but a removal requires `write cib`, as a survey does. @throws SystoleError `permission` */
function* needPermissionToWait(kind: string, name: string): Execution {
  if (kind === 'service-remove') return;
  const { quorate, procedure } = (yield* observe()).status;
  if (quorate && procedure !== undefined) yield* ask('surveyService', { name });
}

/** One request, whose commands share their survey of the nodes. */
export function* requestPlans(commands: readonly ServiceCommand[]): Execution<readonly Planned[]> {
  return (yield* ask('planServices', { commands })).results as readonly Planned[];
}

export const errorOf = ({ code, message, details }: Refusal): SystoleError =>
  new SystoleError(code, message, { details });

function* planned(dialog: Dialog): Execution<ServicePlan> {
  for (;;) {
    const { command, said } = dialog;
    const [result] = yield* requestPlans([command]);
    invariant(result !== undefined, 'each command gets a plan or a refusal');
    for (const { text, isProgress } of result.messages) {
      if (!said.has(text)) yield* isProgress ? host('announce', text) : call('remark', text);
      said.add(text);
    }
    if ('plan' in result) return result.plan;
    const { question, answers = [] } = result.refusal.choice ?? {};
    const words = answers.map(({ word }) => word);
    const chosen = question === undefined ? undefined : yield* host('choose', question, words);
    const { options } = answers.find(({ word }) => word === chosen) ?? {};
    if (options === undefined || !('definition' in command)) throw errorOf(result.refusal);
    dialog.command = { ...command, definition: { ...command.definition, ...options } };
  }
}

function* isConfirmed({ confirmations = [] }: ServicePlan, { said }: Dialog): Execution<boolean> {
  for (const question of confirmations.filter((one) => !said.has(one))) {
    if ((yield* host('choose', question, ['no', 'yes'])) !== 'yes') return false;
    said.add(question);
  }
  return true;
}

function perform(work: Work, session: Session): Execution<Answer> {
  switch (work.type) {
    case 'procedure':
      return runProcedure(work, session);
    case 'deploy':
      return deploy(work.claim, session);
    case 'release':
      return installRelease(work, session);
    case 'publish':
      return publish(work, session);
    case 'protect':
      return protect(work, session);
    case 'grow':
      return grow(work, session);
    case 'backup':
      return runBackup(work.duty, session);
    case 'run':
      return runJob(session);
  }
}
