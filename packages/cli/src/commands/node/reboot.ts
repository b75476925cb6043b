/**
 * `systole node reboot`: reads the options, and performs this machine's part of the procedure in `procedures/src/reboot`. Nothing is
 * imported lazily, because the update may replace this program's files.
 */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusReport } from '@systole/api';
import { traitsOf } from '@systole/cib';
import { parseDuration, printable, sh, SystoleError } from '@systole/kernel';
import type { Calls } from '@systole/procedures/host';
import { planReboot, rebootNode } from '@systole/procedures/reboot/command';
import { phaseOf } from '@systole/procedures/reboot/phases';
import type { RebootRequest } from '@systole/procedures/reboot/start';
import { rebootOptions } from '../../options/node-reboot.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { needNoKills } from '../../shell/kills.ts';
import { executeOn, type Host, hostOf, startRun } from '../../shell/procedure.ts';
import { drainWarnings } from '../../shell/resilience.ts';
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
import { replicatedDirectories, withScratchDirectories } from './scratch-directories.ts';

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
  /** The replicated directories, which the update sees as empty and writable. */
  readonly directories: readonly string[];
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
  const procedureRun = startRun(context);
  const { runId, user } = procedureRun.options;
  const { node } = report;
  const finish = (result: string, text: string): void =>
    session.send({ type: 'result', facts: { node, result }, text });
  const cib = await context.client.cib();
  const starters = await otherStarters(cib, report);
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
  const directories = replicatedDirectories(cib.configuration, node);
  const run = { ...options, update, directories, context, session, request, say };
  warnOfLockFile(run, report);
  const warnings = [...starters.warnings, ...(isResuming ? [] : await drainWarnings(context, node))];
  for (const warning of warnings) say(`warning: ${warning}`);
  if (isDryRun) return await describe(run, problem);
  if (problem !== undefined) throw new SystoleError('refused', `cannot reboot ${node}: ${problem}`);
  const result = await executeOn(rebootHost(run), rebootNode(procedureRun, request));
  const text =
    result === 'rebooting'
      ? `${node} is rebooting; the cluster checks it when it is back`
      : `${node} is back in service`;
  needNoKills(procedureRun.killed, text);
  finish(result, text);
}

function warnOfLockFile({ say }: Reboot, { node, resources }: StatusReport): void {
  for (const { rsc, agent, role, nodes } of resources)
    if (traitsOf(agent).locksFormerPrimary && role === 'Promoted' && nodes.includes(node))
      say(
        `warning: ${rsc} will not restart on ${node}, because ${agent} locks the data of a former primary; use ocf:systole:pgsql instead`,
      );
}

const isRestartPending = async ({ node, nodes }: StatusReport): Promise<boolean> =>
  nodes.some(
    ({ name, outdatedUnits, pendingRestart }) => name === node && (outdatedUnits ?? pendingRestart) !== undefined,
  ) || (await neededRestart()) !== 'nothing';

function rebootHost({
  context,
  session,
  update = '',
  directories,
  isIfNeeded,
  say,
}: Reboot): Host<Omit<Calls, 'request'>> {
  const { client } = context;
  return {
    ...hostOf(context),
    // Ctrl-C ends the process, and the daemon then fails the procedure.
    sleep: (ms) => sleep(ms),
    progress: say,
    remark: (text) => say(text),
    checkStandbys: async (stoppedNode) => (await client.previewResilience({ stoppedNode })).standbyProblems ?? [],
    isAbandoned: session.isAbandoned,
    update: async () =>
      (await runScript(withScratchDirectories(update, directories), (text) => session.send({ type: 'output', text })))
        .failure,
    probe: async (node) => void (await client.cleanUp({ node, isWhole: true })),
    inspectMachine: async () => {
      const failure = machineProblem() ?? (await otherStarters(await client.cib(), await client.status())).problem;
      return failure === undefined ? { restart: isIfNeeded ? await neededRestart() : 'machine' } : { failure };
    },
    restart: async (what) => {
      if (what === 'machine') return rebootMachine();
      await controlDaemon('restart');
      return undefined;
    },
  };
}

async function describe(run: Reboot, problem: string | undefined): Promise<void> {
  const { context, request, update, isUpgrade, isIfNeeded } = run;
  const { node } = request;
  const plan = await executeOn(rebootHost(run), planReboot(request));
  const obstacle = problem ?? plan.obstacle;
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
  const planned = plan.isResumed ? steps.slice(-1) : steps;
  context.answer(
    { node, steps: planned, ...(obstacle === undefined ? {} : { obstacle }), isDryRun: true },
    [
      ...(obstacle === undefined ? [] : [`could not start now: ${obstacle}`]),
      ...planned.map((text) => `would ${text}`),
    ].join('\n'),
  );
}
