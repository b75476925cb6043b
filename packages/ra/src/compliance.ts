/**
 * Tests whether an agent follows the OCF contract. Used by `systole ra test AGENT` and by the tests of the bundled
 * agents.
 *
 * The cluster relies on these rules: start and stop are idempotent, a probe distinguishes stopped from started, and the
 * service is up when start returns. Each finding states the check, its result, and why a failure matters. The suite
 * starts and stops the resource, so it must not be run on one that is in service.
 *
 * The caller supplies the function that runs commands.
 */
import { exitCodeWord, launchProblem, printable, type ProcessEnded } from '@systole/kernel';
import { type AgentName, formatAgentName } from './agent-name.ts';
import { type AgentCommand, agentCommand, describeCommand } from './command.ts';
import { baseEnvironment, type OperationContext } from './environment.ts';
import { exitCode } from './exit-code.ts';
import { parseLsbInfo } from './lsb-info.ts';
import { type AgentDescription, parseDescription } from './metadata.ts';
import type { AgentPlaces, LocatedAgent } from './places.ts';
import { operationResult } from './result.ts';

export interface CheckResult {
  /** A description of the check. */
  readonly check: string;
  /** A `warning` means that the agent works, but not in every situation. */
  readonly verdict: 'kept' | 'broken' | 'warning';
  /** The result, and why it matters. */
  readonly text: string;
  /** How the agent's author can fix it. */
  readonly advice?: string;
  readonly durationMs?: number;
}

/** A finished run of the agent. */
export interface Run extends Pick<ProcessEnded, 'outcome' | 'stdout' | 'stderr' | 'durationMs'> {
  /** A process that the agent left running still holds its output open. */
  readonly keepsOutput?: boolean;
}

export interface StartedProcess {
  readonly pid: number;
  readonly name: string;
}

export interface Trial {
  readonly agent: AgentName;
  readonly located: LocatedAgent;
  readonly places: AgentPlaces;
  readonly parameters: Readonly<Record<string, string>>;
  /** Additional meta attributes. `promotable` enables the promote and demote checks. */
  readonly meta: Readonly<Record<string, string>>;
  readonly node: string;
  /** The timeout of actions for which the metadata suggests none. */
  readonly timeoutMs: number;
  readonly run: (command: AgentCommand, timeoutMs: number) => Promise<Run>;
  /** Waits, and then lists the live processes that the agent has started. */
  readonly processesAfter?: (delayMs: number) => Promise<readonly StartedProcess[]>;
  /** The source of the agent, if it is a script. */
  readonly script?: string;
}

interface Tried {
  readonly action: string;
  /** The exit code of an init script's `status`, which differs from the OCF code. */
  readonly statusCode: number | undefined;
  readonly exitCode: number;
  readonly reason: string;
  readonly durationMs: number;
  readonly timeoutMs: number;
  readonly hasTimedOut: boolean;
  readonly keepsOutput: boolean;
}

type Step = (action: string, intervalMs?: number) => Promise<Tried>;

/** The minimum timeout, whatever the metadata suggests, because the machine may be busy. */
const timeoutMinMs = 20_000;

/** How long a started service must stay up, and how long an agent's helpers, such as arping, may outlive a stop. */
const settleMs = 2500;
const lingerMs = 3000;

const fences = 'a failed stop causes the node to be fenced';

const setsScore = /crm_master|crm_attribute|promotion_score/i;

/** Yields the findings in the order of the checks. Stops early only if the remaining checks would be meaningless. */
export async function* checkAgent(trial: Trial): AsyncGenerator<CheckResult> {
  const unfit = await checkExecutable(trial);
  if (unfit !== undefined) {
    yield unfit;
    return;
  }
  const description = yield* checkDescription(trial);
  const offers = (action: string): boolean => description?.actions.some(({ name }) => name === action) === true;
  const advisedMs = (action: string): number => {
    const times =
      description?.actions.flatMap(({ name, timeoutMs }) => (name === action ? (timeoutMs ?? []) : [])) ?? [];
    return times.length === 0 ? trial.timeoutMs : Math.max(timeoutMinMs, ...times);
  };
  const step: Step = (action, intervalMs = 0) => attempt(trial, action, intervalMs, advisedMs(action));
  const missing = (description?.parameters ?? []).filter(
    ({ name, isRequired, default: value = '' }) => isRequired && value === '' && !(name in trial.parameters),
  );
  if (missing.length > 0) {
    const names = missing.map(({ name }) => name);
    yield {
      check: 'required parameters',
      verdict: 'broken',
      text: `missing ${names.join(', ')}; the remaining checks were skipped`,
      advice: `systole ra test ${formatAgentName(trial.agent)} ${names.map((name) => `${name}=…`).join(' ')}`,
    };
    return;
  }

  if (trial.located.kind === 'ocf') {
    yield judge('an unknown action', await step('no-such-action'), [exitCode.unimplemented], {
      tolerated: [exitCode.arguments],
      why: 'the cluster uses this code to distinguish unsupported actions from failures',
      advice: 'exit with 3 for every action that the agent does not support',
    });
    if (offers('validate-all')) {
      const validated = await step('validate-all');
      if (validated.exitCode === exitCode.installed) {
        yield* checkAbsence(step, validated.reason);
        return;
      }
      yield judge('validate-all with these parameters', validated, [exitCode.ok], {
        why: 'no other action can work with invalid parameters',
        advice: 'pass the required parameters as NAME=VALUE',
      });
    }
  }

  const before = await step('monitor');
  const isActive = before.exitCode === exitCode.ok || before.exitCode === exitCode.promoted;
  yield judge('probe before the start', before, [exitCode.notRunning], {
    why: isActive
      ? 'the cluster probes every node, and treats the resource as running wherever the probe succeeds'
      : 'the cluster probes every node, and recovers a resource that is not cleanly stopped',
  });
  if (isActive) {
    yield {
      check: 'initial state',
      verdict: 'broken',
      text: 'the resource is already running, or the agent always reports that it is; the remaining checks were skipped',
      advice: `stop the resource; if it is not running, make ${before.action} check the service and exit with ${stoppedCode(before)} when it is absent`,
    };
    return;
  }
  const stopAdvice = 'make stop exit with 0 when there is nothing to stop';
  yield judge('stop when stopped', await step('stop'), [exitCode.ok], { why: fences, advice: stopAdvice });

  const started = await step('start');
  yield judge('start', started, [exitCode.ok]);
  if (started.exitCode !== exitCode.ok) {
    yield judge('stop after the failed start', await step('stop'), [exitCode.ok], {
      why: fences,
      advice: 'make stop clean up after an incomplete start',
    });
    yield* checkSurvivors(trial);
    return;
  }
  if (started.keepsOutput) {
    yield {
      check: 'background processes',
      verdict: 'warning',
      text: 'a process inherited the output of start, which closes when the daemon restarts; its next write would then kill it',
      advice: 'start it with >/dev/null 2>&1, or redirect its output to a log file',
    };
  }
  const running = [exitCode.ok] as const;
  yield judge('monitor right after start', await step('monitor', 10_000), running, {
    why: 'start must not return until the service is ready',
    advice: `make start call ${before.action} until it returns 0; the cluster enforces the timeout`,
  });
  // systemd starts a unit's processes, so they are not among the agent's.
  if (
    trial.processesAfter !== undefined &&
    (trial.located.kind !== 'ocf' || (await trial.processesAfter(0)).length > 0)
  ) {
    await trial.processesAfter(settleMs);
    yield judge(`monitor after ${settleMs / 1000} s`, await step('monitor', 10_000), running, {
      why: 'the service exited soon after start had reported success',
      advice: "look for the cause in the service's log, and make start wait until the service is ready",
    });
  }
  yield judge('probe while running', await step('monitor'), running, {
    why: 'a node that rejoins the cluster uses probes to find its resources',
  });
  yield judge('start when started', await step('start'), [exitCode.ok], {
    why: 'the cluster repeats a start whose result was lost',
    advice: 'make start exit with 0 when the resource is already running',
  });
  yield judge('monitor after the second start', await step('monitor', 10_000), running);

  if (offers('reload-agent') || offers('reload')) {
    const action = offers('reload-agent') ? 'reload-agent' : 'reload';
    yield judge(action, await step(action), [exitCode.ok]);
    yield judge(`monitor after ${action}`, await step('monitor', 10_000), running);
  }
  if (offers('notify')) {
    yield judge('notify', await step('notify'), [exitCode.ok], { tolerated: [exitCode.unimplemented] });
  }
  if (trial.meta['promotable'] === 'true') yield* checkPromotion(step);
  if (offers('promote') && trial.script?.startsWith('#!') === true && !setsScore.test(trial.script)) {
    yield {
      check: 'promotion score',
      verdict: 'warning',
      text: 'the agent does not appear to set a promotion score, without which no instance is promoted',
      advice:
        'run "crm_attribute --promotion --update 10" in start and monitor, as "systole ra new --promotable" shows',
    };
  }

  yield judge('stop', await step('stop'), [exitCode.ok], { why: fences });
  const after = await step('monitor');
  yield judge('probe after the stop', after, [exitCode.notRunning], {
    why: 'stop must not return until the service has stopped, because it may be started on another node next',
    ...(after.exitCode === exitCode.ok
      ? { advice: `make stop call ${after.action} until it returns ${stoppedCode(after)}` }
      : {}),
  });
  yield* checkSurvivors(trial);
  yield judge('second stop', await step('stop'), [exitCode.ok], { why: fences, advice: stopAdvice });
}

/** A probe must work even if the service is not installed, because nodes that never run the resource are probed too. */
async function* checkAbsence(step: Step, reason: string): AsyncGenerator<CheckResult> {
  yield {
    check: 'the managed software',
    verdict: 'broken',
    text: `is not installed on this node${reason === '' ? '' : `: ${reason}`}`,
    advice: 'install it, and try again',
  };
  yield judge('probe without the software', await step('monitor'), [exitCode.notRunning, exitCode.installed], {
    why: 'the cluster probes every node, and would try to recover the resource where it cannot run',
  });
}

async function* checkPromotion(step: Step): AsyncGenerator<CheckResult> {
  yield judge('promote', await step('promote'), [exitCode.ok]);
  yield judge('monitor when promoted', await step('monitor', 10_000), [exitCode.promoted], {
    why: 'the cluster uses this code to identify the promoted instance',
  });
  yield judge('promote when promoted', await step('promote'), [exitCode.ok]);
  yield judge('demote', await step('demote'), [exitCode.ok]);
  yield judge('monitor when demoted', await step('monitor', 10_000), [exitCode.ok]);
  yield judge('demote when demoted', await step('demote'), [exitCode.ok]);
}

/** Reports an agent that cannot be executed at all once, instead of once for each action. */
async function checkExecutable(trial: Trial): Promise<CheckResult | undefined> {
  if (trial.located.kind === 'systemd') return undefined;
  const { path } = trial.located;
  const status = { argv: [path, 'status'], environment: baseEnvironment(trial.places), stdin: '' };
  const { outcome } = await trial.run(
    describeCommand(trial.agent, trial.located, trial.places) ?? status,
    trial.timeoutMs,
  );
  if (outcome.type === 'exited' && outcome.code === 0) return undefined;
  const failure = outcome.type === 'notStarted' ? outcome : undefined;
  const problem =
    launchProblem(path, trial.script ?? '', failure?.code) ??
    (failure && { text: `${path} cannot be run: ${failure.message}`, advice: 'run it by hand to see what is wrong' });
  return problem && { check: 'the program', verdict: 'broken', ...problem };
}

/** A process that outlives the stop becomes a second copy when the resource starts on another node. */
async function* checkSurvivors({ processesAfter }: Trial): AsyncGenerator<CheckResult> {
  if (processesAfter === undefined) return;
  const check = 'processes after the stop';
  const atFirst = await processesAfter(0);
  if (atFirst.length === 0) {
    yield { check, verdict: 'kept', text: 'none is left' };
    return;
  }
  const survivors = await processesAfter(lingerMs);
  const list = (all: readonly StartedProcess[]): string =>
    all.map(({ name, pid }) => `${printable(name)} (${pid})`).join(', ');
  yield survivors.length === 0
    ? {
        check,
        verdict: 'warning',
        text: `${list(atFirst)} exited only after stop had returned`,
        advice: 'make stop wait for all processes of the service',
      }
    : {
        check,
        verdict: 'broken',
        text: `still running: ${list(survivors)}; after a move, the service would run on two nodes`,
        advice: `make stop kill the whole process group, as "systole ra new" shows; to clean up: kill ${survivors.map(({ pid }) => pid).join(' ')}`,
      };
}

async function attempt(trial: Trial, operation: string, intervalMs: number, timeoutMs: number): Promise<Tried> {
  const context: OperationContext = {
    agent: trial.agent,
    resource: 'systole-ra-test',
    operation,
    intervalMs,
    timeoutMs,
    parameters: trial.parameters,
    meta: trial.meta,
    node: trial.node,
    nodeId: '1',
  };
  const ended = await trial.run(agentCommand(context, trial.located, trial.places), timeoutMs);
  const result = operationResult(trial.located.kind, operation, ended, timeoutMs);
  const isStatus = trial.located.kind === 'lsb' && operation === 'monitor';
  const last = ended.stderr.trim().split('\n').at(-1) ?? '';
  return {
    action: isStatus ? 'status' : operation,
    statusCode: isStatus && ended.outcome.type === 'exited' ? ended.outcome.code : undefined,
    exitCode: result.exitCode,
    reason: result.exitReason ?? last,
    durationMs: ended.durationMs,
    timeoutMs,
    hasTimedOut: ended.outcome.type === 'timedOut',
    keepsOutput: ended.keepsOutput === true,
  };
}

/** The exit code with which this action reports a stopped service. */
const stoppedCode = ({ action }: Tried): number => (action === 'status' ? 3 : exitCode.notRunning);

/** The default advice for an unexpected result. */
function usualAdvice(tried: Tried, wanted: readonly number[]): string | undefined {
  if (tried.hasTimedOut) {
    return `run ${tried.action} by hand to see what it waits for; if it needs the time, suggest a longer timeout in the metadata`;
  }
  if (wanted.includes(exitCode.notRunning) && tried.exitCode !== exitCode.ok) {
    return `make ${tried.action} exit with ${stoppedCode(tried)} when the resource is cleanly stopped; other codes indicate a failure`;
  }
  return undefined;
}

function judge(
  check: string,
  tried: Tried,
  wanted: readonly number[],
  more: { readonly tolerated?: readonly number[]; readonly why?: string; readonly advice?: string } = {},
): CheckResult {
  const said = tried.hasTimedOut
    ? `${tried.action} timed out after ${tried.timeoutMs / 1000} s`
    : `${exitCodeWord(tried.exitCode)} (${tried.statusCode ?? tried.exitCode})`;
  const { durationMs } = tried;
  if (!tried.hasTimedOut && wanted.includes(tried.exitCode)) return { check, verdict: 'kept', text: said, durationMs };
  const expected = wanted
    .map((code) => `${exitCodeWord(code)} (${code === exitCode.notRunning ? stoppedCode(tried) : code})`)
    .join(' or ');
  const reason = tried.hasTimedOut ? '' : tried.reason;
  const parts = [said, `expected ${expected}`, reason, more.why ?? ''].filter((part) => part !== '');
  const isTolerated = !tried.hasTimedOut && more.tolerated?.includes(tried.exitCode) === true;
  const advice = tried.hasTimedOut ? usualAdvice(tried, wanted) : (more.advice ?? usualAdvice(tried, wanted));
  return {
    check,
    verdict: isTolerated ? 'warning' : 'broken',
    text: parts.join('; '),
    ...(advice === undefined ? {} : { advice }),
    durationMs,
  };
}

/** Checks the metadata. Its findings do not stop the suite, because an agent with bad metadata may still work. */
async function* checkDescription(trial: Trial): AsyncGenerator<CheckResult, AgentDescription | undefined> {
  const check = 'metadata';
  if (trial.located.kind === 'lsb') {
    const info = trial.script === undefined ? undefined : parseLsbInfo(trial.script);
    const verdict = info === undefined ? 'warning' : 'kept';
    yield {
      check,
      verdict,
      text: info === undefined ? 'the script has no INIT INFO block' : 'the script has an INIT INFO block',
    };
    return undefined;
  }
  const command = describeCommand(trial.agent, trial.located, trial.places);
  if (command === undefined) return undefined;
  const ended = await trial.run(command, trial.timeoutMs);
  const { durationMs, outcome } = ended;
  const why = 'without metadata the parameters are unknown, and every parameter change causes a restart';
  if (outcome.type !== 'exited' || outcome.code !== 0) {
    const { exitReason: said = `exit code ${outcome.type === 'exited' ? outcome.code : ''}` } =
      outcome.type === 'exited' ? {} : operationResult(trial.located.kind, 'meta-data', ended, trial.timeoutMs);
    const advice = 'make the meta-data action print the metadata and exit with 0 in any environment';
    yield { check, verdict: 'broken', text: `meta-data failed: ${said}; ${why}`, advice, durationMs };
    return undefined;
  }
  const parsed = parseDescription(ended.stdout);
  if (!parsed.ok) {
    const advice = `check the output of ${trial.located.path} meta-data with xmllint`;
    yield { check, verdict: 'broken', text: `${parsed.error}; ${why}`, advice, durationMs };
    return undefined;
  }
  const problems = descriptionProblems(trial.agent, parsed.value);
  yield problems.length === 0
    ? { check, verdict: 'kept', text: `${formatAgentName(trial.agent)} has valid metadata`, durationMs }
    : { check, verdict: 'warning', text: problems.join('; '), durationMs };
  return parsed.value;
}

function descriptionProblems(agent: AgentName, description: AgentDescription): readonly string[] {
  const needed = agent.class === 'ocf' ? ['start', 'stop', 'monitor', 'meta-data'] : [];
  const missing = needed.filter((name) => !description.actions.some((action) => action.name === name));
  const untimed = description.actions.filter(({ name, timeoutMs }) => needed.includes(name) && timeoutMs === undefined);
  const silent = description.parameters.filter((one) => one.longDescription === '' && one.shortDescription === '');
  const unknownTypes = description.parameters.filter(
    ({ type }) =>
      ![
        'string',
        'integer',
        'boolean',
        'select',
        'time',
        'duration',
        'timeout',
        'percentage',
        'port',
        'version',
        'epoch_time',
        'score',
        'second',
        'nonnegative_integer',
      ].includes(type),
  );
  const list = (all: readonly { readonly name: string }[]): string => all.map(({ name }) => name).join(', ');
  return [
    ...(description.name === agent.type ? [] : [`the metadata names the agent "${description.name}"`]),
    ...(missing.length === 0 ? [] : [`missing actions: ${missing.join(', ')}`]),
    ...(untimed.length === 0 ? [] : [`no suggested timeout for ${list(untimed)}`]),
    ...(silent.length === 0 ? [] : [`no description of ${list(silent)}`]),
    ...(unknownTypes.length === 0
      ? []
      : [`unknown parameter types: ${unknownTypes.map(({ name, type }) => `${name} ${type}`).join(', ')}`]),
    ...(description.shortDescription === '' ? ['no short description'] : []),
  ];
}
