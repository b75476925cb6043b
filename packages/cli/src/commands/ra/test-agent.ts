/**
 * `systole ra test AGENT`: runs the OCF compliance checks against a local agent. This starts and stops the agent's
 * service.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import { type AgentCommand, checkAgent, type CheckResult, formatAgentName, type Run } from '@systole/ra';
import { table } from '../../render/table.ts';
import { pairArgument } from '../../shell/arguments.ts';
import type { Context } from '../../shell/context.ts';
import { agentPlaces, findAgent } from '../../host/installed-agents.ts';
import { StartedProcesses } from './started-processes.ts';

/** Timeout for each agent action. */
const ACTION_MS = 120_000;
const OUTPUT_LENGTH_MAX = 1024 * 1024;

const marks = { kept: 'ok', broken: 'FAILED', warning: 'warning' } as const;

/**
 * Passes `NAME=VALUE` arguments as parameters; `promotable=true` also tests promote and demote. Exits with 1 if a check
 * fails.
 */
export async function test(context: Context, args: readonly string[]): Promise<number> {
  const [name = '', ...pairs] = args;
  const given = pairs.map(pairArgument);
  const { agent, located } = findAgent(name);
  if (agent.class === 'stonith') {
    throw new SystoleError(
      'refused',
      'fence agents are tested through a configured device: systole stonith test DEVICE',
    );
  }
  // Honour HA_RSCTMP as the daemon does, so that a test can use its own state directory, isolated from earlier runs.
  const { HA_RSCTMP: agentState } = process.env;
  const places = { ...agentPlaces(), ...(agentState === undefined ? {} : { agentState }) };
  const processes = new StartedProcesses();
  const findings: CheckResult[] = [];
  for await (const finding of checkAgent({
    agent,
    located,
    places,
    parameters: Object.fromEntries(given.filter(([key]) => key !== 'promotable')),
    meta: Object.fromEntries(given.filter(([key]) => key === 'promotable')),
    node: hostname(),
    timeoutMs: ACTION_MS,
    run: (command, timeoutMs) => run(command, timeoutMs, processes),
    processesAfter: (delayMs) => sleep(delayMs).then(() => processes.list()),
    script: readFileSync(located.path, 'latin1'),
  })) {
    findings.push(finding);
  }
  const broken = findings.filter(({ verdict }) => verdict === 'broken').length;
  const rows = findings.flatMap(({ check, verdict, text, advice, durationMs }) => [
    [marks[verdict], check, durationMs === undefined ? '' : `${durationMs} ms`, text],
    ...(advice === undefined ? [] : [['', '', '', `→ ${advice}`]]),
  ]);
  const passed = findings.some(({ verdict }) => verdict === 'warning')
    ? 'passed all checks, with warnings'
    : 'passed all checks';
  const verdict = broken === 0 ? passed : `failed ${broken} of ${findings.length} checks`;
  context.answer(findings, () => `${table(rows)}\n\n${formatAgentName(agent)} (${located.path}) ${verdict}.`);
  return broken === 0 ? 0 : 1;
}

/** If the agent's pipes are still open this long after it exits, a process that it left behind is holding them. */
const PIPES_MS = 500;

/**
 * Runs an agent action. Resolves on exit instead of waiting for the pipes to close, because a child process may keep
 * them open.
 */
function run(command: AgentCommand, timeoutMs: number, processes: StartedProcesses): Promise<Run> {
  const [program = '', ...rest] = command.argv;
  const begin = performance.now();
  return new Promise((resolve) => {
    const child = spawn(program, rest, {
      detached: true,
      env: { ...command.environment, ...processes.environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    if (child.pid !== undefined) processes.addSession(child.pid);
    let [stdout, stderr, hasTimedOut] = ['', '', false];
    child.stdout.on('data', (chunk: Buffer) => (stdout = (stdout + chunk.toString()).slice(-OUTPUT_LENGTH_MAX)));
    child.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-OUTPUT_LENGTH_MAX)));
    const deadline = setTimeout(() => {
      hasTimedOut = true;
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    }, timeoutMs);
    const finish = (outcome: Run['outcome'], durationMs: number, keepsOutput = false): void => {
      clearTimeout(deadline);
      child.stdout.destroy();
      child.stderr.destroy();
      resolve({ outcome, stdout, stderr, keepsOutput, durationMs });
    };
    child.once('error', ({ message, code = 'UNKNOWN' }: NodeJS.ErrnoException) => {
      finish({ type: 'notStarted', code, message }, 0);
    });
    child.once('exit', (code, signal) => {
      const durationMs = Math.round(performance.now() - begin);
      const outcome: Run['outcome'] = hasTimedOut
        ? { type: 'timedOut' }
        : signal === null
          ? { type: 'exited', code: code ?? 0 }
          : { type: 'signalled', signal };
      const timer = setTimeout(() => finish(outcome, durationMs, true), PIPES_MS);
      // `close` fires once all output has been read.
      child.once('close', () => {
        clearTimeout(timer);
        finish(outcome, durationMs);
      });
    });
  });
}
