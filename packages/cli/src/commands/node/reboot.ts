/**
 * `systole node reboot`: waits for the turn, runs the update and reboots this machine. The decisions are in
 * `procedures/src/reboot`. Nothing is imported lazily, because the update may replace this program's files.
 */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusReport } from '@systole/api';
import { type Cib, diff, type Procedure, withQuorum } from '@systole/cib';
import type { ClusterFacts } from '@systole/procedures/obstacles';
import { finishPhase, phaseOf, postponement, type Restart } from '@systole/procedures/reboot/phases';
import { obstacleTo, type RebootRequest } from '@systole/procedures/reboot/start';
import { failProcedure } from '@systole/procedures/record';
import { TurnWaiter } from '@systole/procedures/reboot/turn-waiter';
import { parseDuration, printable, sh, SystoleError } from '@systole/kernel';
import { testWitness } from '@systole/procedures/take-out';
import { isOnlyRetrying } from '@systole/procedures/retries';
import { rebootOptions } from '../../options/node-reboot.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { newRun } from '../../shell/turn.ts';
import { controlDaemon } from '../cluster/daemon-service.ts';
import { bootId, machineProblem, neededRestart, otherStarters, rebootMachine } from './reboot-machine.ts';
import {
  directSession,
  followWorker,
  isService,
  runAsWorker,
  type Session,
  takeWorkerArguments,
} from './reboot-session.ts';
import { downloadUpdates, runScript } from './reboot-update.ts';
import { clusterSettings, execute, startRun } from '../../shell/procedure.ts';

const POLL_MS = 500;
/** The analysis runs the standby checks on all nodes. */
const ANALYSIS_POLL_MS = 2000;
const COMMAND_CHARACTERS_MAX = 2000;

interface Options {
  /** The script to run on the drained node. */
  readonly update: string | undefined;
  readonly isUpgrade: boolean;
  readonly isIfNeeded: boolean;
  readonly timeoutMs: number;
}

interface Reboot extends Options {
  readonly context: Context;
  readonly session: Session;
  readonly request: RebootRequest;
  /** Prints a line of progress, unless it is the same as the last. */
  readonly say: (text: string) => void;
}

export async function reboot(context: Context, args: readonly string[]): Promise<void> {
  const workerArgs = takeWorkerArguments();
  const options = readOptions(workerArgs ?? args);
  if (context.copy !== undefined && !context.options.isDryRun)
    throw new SystoleError(
      'refused',
      'node reboot acts on the live cluster, and cannot be used with a copy of the CIB',
    );
  if (workerArgs !== undefined) await runAsWorker((session) => perform(context, options, session));
  else if (context.options.isDryRun || isService() || machineProblem() !== undefined)
    await perform(context, options, directSession(context));
  else await followWorker(context, args);
}

function readOptions(args: readonly string[]): Options {
  const { values } = readCommandOptions(args, rebootOptions);
  const { run: update, upgrade: isUpgrade = false, 'if-needed': isIfNeeded = false } = values;
  const timeout = parseDuration(values.timeout ?? '30m');
  if (!timeout.ok || timeout.value < 1000)
    throw new UsageError(`--timeout: ${timeout.ok ? 'use at least 1s' : timeout.error}`);
  if (update !== undefined && isUpgrade) throw new UsageError('use either --upgrade or --run');
  if (update !== undefined && (update.trim() === '' || update.length > COMMAND_CHARACTERS_MAX))
    throw new UsageError(
      `--run needs a command of at most ${COMMAND_CHARACTERS_MAX} characters; put a longer one in a script`,
    );
  return { update, isUpgrade, isIfNeeded, timeoutMs: timeout.value };
}

const commandOf = ({ update, isUpgrade, isIfNeeded }: Options): string =>
  `node reboot${isIfNeeded ? ' --if-needed' : ''}${isUpgrade ? ' --upgrade' : ''}${update === undefined ? '' : sh` --run ${update}`}`;

async function perform(context: Context, options: Options, session: Session): Promise<void> {
  const { isUpgrade, isIfNeeded, timeoutMs } = options;
  const { isForced, isDryRun } = context.options;
  const report = await context.client.status();
  // An earlier daemon would never advance the procedure.
  if (report.version === undefined)
    throw new SystoleError('refused', 'node reboot needs a daemon of version 0.4.0 or later; restart the daemon first');
  const { runId, holder: node, user } = await newRun(context);
  const finish = (result: string, text: string): void =>
    session.send({ type: 'result', facts: { node, result }, text });
  const starters = await otherStarters(await context.client.cib(), report);
  const problem = machineProblem() ?? starters.problem;
  const downloads = isUpgrade && !isDryRun && problem === undefined;
  const update = downloads ? await downloadUpdates((text) => session.send({ type: 'output', text })) : options.update;
  const isKnown = isIfNeeded && options.update === undefined && downloads === isUpgrade;
  const isNeeded = isKnown ? update !== undefined || (await isRestartPending(report)) : undefined;
  const isResuming = phaseOf(report.procedure) !== undefined && report.procedure?.node === node;
  if (isNeeded === false && !isResuming) return finish('unchanged', `${node} needs no restart`);
  const request = {
    runId,
    node,
    user,
    command: commandOf(options),
    timeoutMs,
    bootId: bootId(),
    client: String(process.pid),
    isForced,
    hasUpdate: update !== undefined,
    isNeeded,
    isScheduled: isService(),
  };
  let last = '';
  const say = (text: string): void => {
    if (text !== last) session.send({ type: 'progress', text: printable((last = text)) });
  };
  const run = { ...options, update, context, session, request, say };
  warnOfLockFile(run, report);
  for (const warning of starters.warnings) say(`warning: ${warning}`);
  if (isDryRun) return await describe(run, problem);
  if (problem !== undefined) throw new SystoleError('refused', `cannot reboot ${node}: ${problem}`);
  await waitForTurn(run);
  const result = await follow(run);
  finish(
    result,
    result === 'rebooting'
      ? `${node} is rebooting; the cluster checks it when it is back`
      : `${node} is back in service`,
  );
}

function warnOfLockFile({ say }: Reboot, { node, resources }: StatusReport): void {
  for (const { rsc, agent, role, nodes } of resources)
    if (agent === 'ocf:heartbeat:pgsql' && role === 'Promoted' && nodes.includes(node))
      say(
        `warning: ${rsc} will not restart on ${node}, because ${agent} locks the data of a former primary; use ocf:systole:pgsql instead`,
      );
}

const isRestartPending = async ({ node, nodes }: StatusReport): Promise<boolean> =>
  nodes.some(
    ({ name, outdatedUnits, pendingRestart }) => name === node && (outdatedUnits ?? pendingRestart) !== undefined,
  ) || (await neededRestart()) !== 'nothing';

async function factsOf({ context, request }: Reboot, needsAnalysis: (cib: Cib) => boolean): Promise<ClusterFacts> {
  const { client } = context;
  const [stored, { quorate, transition, timeZone = 'UTC' }] = await Promise.all([client.cib(), client.status()]);
  const cib = withQuorum(stored, quorate);
  const isIdle = quorate && (transition.state === 'idle' || isOnlyRetrying(cib, transition.remaining));
  const facts = { cib, present: { now: Date.now(), timeZone }, isIdle };
  if (!facts.isIdle || !needsAnalysis(cib)) return facts;
  const { standbyProblems = [] } = await client.previewResilience({ stoppedNode: request.node });
  const { losses } = await client.resilience({ wait: true });
  // Another node may have taken the turn meanwhile, and the analysis would then advise ending its standby.
  if ((await client.cib()).status.procedure?.runId !== cib.status.procedure?.runId) return facts;
  const loss = losses.find(({ kind, name }) => kind === 'node' && name === request.node)?.problems;
  return { ...facts, loss, standbyProblems };
}

async function describe(run: Reboot, problem: string | undefined): Promise<void> {
  const { context, request, update, isUpgrade, isIfNeeded } = run;
  const { node } = request;
  const facts = await factsOf(run, () => true);
  const decision = new TurnWaiter(request, facts.present.now).decide(facts);
  const isBehind = facts.cib.status.procedure !== undefined && decision.type !== 'commit';
  const obstacle = problem ?? (isBehind ? decision.reason : obstacleTo(request, facts));
  const { resources: rows } = await context.client.status();
  const resources = [...new Set(rows.filter(({ nodes }) => nodes.includes(node)).map(({ id }) => id))];
  const steps = [
    ...(isUpgrade
      ? [`download package updates${isIfNeeded ? ', and stop if there is nothing to install or restart' : ''}`]
      : []),
    `put ${node} in standby${resources.length === 0 ? '' : `, which moves or stops ${resources.join(', ')}`}`,
    ...(update === undefined ? [] : [`run: ${update}`]),
    ...(isUpgrade ? ['install the updates'] : []),
    isIfNeeded ? `reboot ${node} or restart its daemon, if an update requires it` : `reboot ${node}`,
    'run its standby checks, restore its earlier state, and wait for its replicas',
  ];
  const isResumed = decision.type === 'commit' && phaseOf(decision.cib.status.procedure) === 'checking';
  const planned = isResumed ? steps.slice(-1) : steps;
  warnOfDrift(run, facts);
  context.answer(
    { node, steps: planned, ...(obstacle === undefined ? {} : { obstacle }), isDryRun: true },
    [
      ...(obstacle === undefined ? [] : [`could not start now: ${obstacle}`]),
      ...planned.map((text) => `would ${text}`),
    ].join('\n'),
  );
}

function warnOfDrift({ say }: Reboot, { standbyProblems = [] }: ClusterFacts): void {
  for (const { resource, node, text } of standbyProblems)
    say(`warning: ${resource} would move to ${node}, but ${text}`);
}

async function waitForTurn(run: Reboot): Promise<void> {
  const { request, session, say } = run;
  const waiter = new TurnWaiter(request, Date.now());
  for (;;) {
    const facts = await patiently(run, () => factsOf(run, (cib) => waiter.needsAnalysis(cib)));
    // The reply to an earlier attempt may have been lost.
    if (facts.cib.status.procedure?.runId === request.runId) return;
    if (session.isAbandoned())
      throw new SystoleError('refused', `${request.node} was not changed: the command ended before its turn`);
    const decision = waiter.decide(facts);
    if (decision.type === 'giveUp')
      throw new SystoleError(decision.code, `${request.node} was not changed: ${decision.reason}`);
    if (decision.type === 'wait') say(`waiting: ${decision.reason}`);
    else if (await tryCommit(run, facts.cib, decision.cib)) return warnOfDrift(run, facts);
    await sleep(decision.type === 'wait' && facts.loss !== undefined ? ANALYSIS_POLL_MS : POLL_MS);
  }
}

/** Does this machine's part of each phase, until the machine reboots or the turn is released. */
async function follow(run: Reboot): Promise<'rebooting' | 'finished'> {
  const { context, request, say } = run;
  let seen: Procedure | undefined;
  let done: { readonly step: string; readonly outcome: Outcome } | undefined;
  for (; ; await sleep(POLL_MS)) {
    const cib = await patiently(run, () => context.client.cib());
    const { procedure } = cib.status;
    if (procedure?.runId !== request.runId) {
      if (phaseOf(seen) === 'syncing') return 'finished';
      throw new SystoleError('conflict', `the reboot of ${request.node} was cancelled`);
    }
    const { step, failure } = (seen = procedure);
    if (failure !== undefined) {
      const advice =
        'The other nodes will not be rebooted. To resume, repeat this command; to cancel, run: systole cluster cancel';
      throw new SystoleError('failed', `the reboot of ${request.node} failed while ${step}: ${failure}. ${advice}`);
    }
    const postponed = postponement(procedure);
    say(`${request.node}: ${step}${postponed === undefined ? '' : ` (postponed: ${postponed})`}`);
    if (done?.step !== step) {
      done = { step, outcome: await act(run, procedure) };
      if (phaseOf(procedure) === 'rebooting' && done.outcome === undefined) return 'rebooting';
    } else if (done.outcome !== undefined) {
      const { outcome } = done;
      await tryCommit(
        run,
        cib,
        'failure' in outcome
          ? failProcedure(cib, procedure, outcome.failure)
          : finishPhase(cib, procedure, outcome.restart, Date.now()),
      );
    }
  }
}

/** Undefined if the next step is the daemon's. */
type Outcome = { readonly restart: Restart } | { readonly failure: string } | undefined;

async function act(run: Reboot, procedure: Procedure): Promise<Outcome> {
  const { context, session, update, isIfNeeded } = run;
  const phase = phaseOf(procedure);
  if (phase === 'updating') {
    const postponed = postponement(procedure);
    if (postponed !== undefined && update !== undefined) return { failure: postponed };
    const report = await patiently(run, () => context.client.status());
    const cib = await patiently(run, () => context.client.cib());
    const ran = update === undefined ? {} : await runScript(update, (text) => session.send({ type: 'output', text }));
    // Package scripts sometimes start or enable their units, even if the update then fails.
    if (update !== undefined)
      await patiently(run, () => context.client.cleanUp({ node: procedure.node, isWhole: true }));
    const failure = ran.failure ?? machineProblem() ?? (await otherStarters(cib, report)).problem;
    if (failure !== undefined) return { failure };
    const restart = isIfNeeded ? await neededRestart() : 'machine';
    if (restart === 'nothing') return { restart };
    const [obstacle] = await patiently(run, async () =>
      execute(context, testWitness(startRun(context), await clusterSettings(context), procedure.node)),
    );
    return obstacle === undefined ? { restart } : { failure: obstacle.text };
  }
  if (phase === 'restarting') {
    controlDaemon('restart');
    return { restart: 'nothing' };
  }
  const failure = phase === 'rebooting' ? rebootMachine() : undefined;
  return failure === undefined ? undefined : { failure };
}

const isTransient = (error: unknown): boolean =>
  error instanceof SystoleError && ['conflict', 'unavailable', 'noQuorum', 'timedOut'].includes(error.code);

/** Retries a query while the daemon restarts. */
async function patiently<T>({ request }: Reboot, query: () => Promise<T>): Promise<T> {
  for (const end = performance.now() + request.timeoutMs; ; await sleep(POLL_MS)) {
    try {
      return await query();
    } catch (error) {
      if (!isTransient(error) || performance.now() > end) throw error;
    }
  }
}

/** Returns false if the caller has to read the CIB again to learn what happened. */
async function tryCommit({ context, request }: Reboot, before: Cib, after: Cib): Promise<boolean> {
  const { step = '', failure = step } = after.status.procedure ?? {};
  try {
    await context.client.change(diff(before, after), { command: `${request.command}: ${failure}` });
    return true;
  } catch (error) {
    if (isTransient(error)) return false;
    throw error;
  }
}
