/** Performs one action of a resident agent as an ordinary program, for Pacemaker, operators and wrappers such as `trace`. */
import { readFileSync } from 'node:fs';
import { killPrograms, runLocally } from '../checks/program.ts';
import { reasonLine, type ResidentAgent } from '../src/resident.ts';
import { type Invocation, invoke } from './call.ts';

/**
 * A program without a timeout shares this process's group, and is killed with it. One with a timeout has its own group,
 * so it needs a limit that outlives this process.
 */
export const startLocally =
  (environment: Invocation['environment']): Invocation['start'] =>
  (argv, options) => {
    const { timeoutMs } = options;
    const limit = timeoutMs === undefined ? [] : ['timeout', '-s', 'KILL', String(Math.ceil(timeoutMs / 1000) + 1)];
    return runLocally([...limit, ...argv], { ...options, environment: { ...environment, ...options.environment } });
  };

const write = (stream: NodeJS.WriteStream, text = ''): Promise<unknown> =>
  new Promise((resolve) => void stream.write(text, resolve));

export async function runOnce(agent: ResidentAgent, args: readonly string[]): Promise<never> {
  const environment = { ...process.env } as Invocation['environment'];
  process.once('SIGTERM', () => {
    killPrograms();
    process.kill(process.pid, 'SIGTERM');
  });
  const timeoutMs = Number(environment['OCF_RESKEY_CRM_meta_timeout'] ?? environment['SYSTOLE_TIMEOUT_MS']) || Infinity;
  const answer = await invoke(agent, {
    args,
    environment,
    timeoutMs: timeoutMs - performance.now(),
    input: () => readFileSync(0, 'utf8'),
    signal: new AbortController().signal,
    log: (line) => process.stderr.write(`${line}\n`),
    start: startLocally(environment),
  });
  killPrograms();
  await Promise.all([write(process.stdout, answer.output), write(process.stderr, reasonLine(answer))]);
  process.exit(answer.code);
}
