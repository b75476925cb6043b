/**
 * Lists the agents that are installed on this machine, and reads their metadata. These calls block, so the daemon's
 * threads must not use them.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type LaunchProblem, launchProblem, SystoleError } from '@systole/kernel';
import { type AgentName, formatAgentName } from './agent-name.ts';
import { type AgentCommand, describeCommand } from './command.ts';
import { describeLsb } from './lsb-info.ts';
import { type AgentDescription, parseDescription } from './metadata.ts';
import type { AgentPlaces, LocatedAgent } from './places.ts';
import { type Validation, validationCommand, validationTimeoutMs, type Verdict, verdictOf } from './validation.ts';

/** The timeout of the meta-data action, as in the daemon. */
const DESCRIBE_MS = 30_000;

/** Commands for administrators that are installed among the fence agents. */
const notAgents: ReadonlySet<string> = new Set(['fence_ack_manual']);

type ReadDirectory = (path: string) => readonly string[];

const listed = (directory: string, read: ReadDirectory): readonly string[] => {
  try {
    return read(directory).toSorted();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EACCES' || code === 'ENOTDIR' || code === 'ETIMEDOUT') return [];
    throw error;
  }
};

const many = (directories: string | readonly string[]): readonly string[] =>
  typeof directories === 'string' ? [directories] : directories;

export function agentsIn(
  { own, ocf, lsb, systemdUnits, fence }: AgentPlaces,
  read: ReadDirectory = (path) => readdirSync(path),
): readonly AgentName[] {
  const filesIn = (directory: string): readonly string[] => listed(directory, read);
  const agents: AgentName[] = filesIn(own)
    .filter((name) => existsSync(join(own, name, name)))
    .map((type) => ({ class: 'ocf', provider: 'systole', type }));
  for (const directory of ocf) {
    for (const provider of filesIn(directory)) {
      for (const type of filesIn(join(directory, provider)))
        if (!type.startsWith('.') && !type.endsWith('.sh')) agents.push({ class: 'ocf', provider, type });
    }
  }
  for (const directory of many(lsb))
    for (const type of filesIn(directory))
      if (!/^(?:README|skeleton|rc.*|functions)$/.test(type)) agents.push({ class: 'lsb', type });
  for (const directory of systemdUnits) {
    for (const file of filesIn(directory))
      if (file.endsWith('.service')) agents.push({ class: 'systemd', type: file.slice(0, -'.service'.length) });
  }
  for (const directory of fence)
    for (const type of filesIn(directory))
      if (type.startsWith('fence_') && !notAgents.has(type)) agents.push({ class: 'stonith', type });
  const seen = new Set<string>();
  return agents.filter((agent) => {
    const name = formatAgentName(agent);
    return !seen.has(name) && seen.add(name);
  });
}

/** `spawnSync` waits for its child even after the timeout. So the child is a shell, which exits even if the agent cannot. */
const killableParent = ['/bin/sh', '-c', `exec 3<&0; "$@" <&3 3<&- & trap 'kill -KILL $!; exit 1' TERM; wait $!`, 'sh'];

/** Why an installed agent cannot be executed, as far as its file shows. */
export function fileProblem(path: string): LaunchProblem | undefined {
  try {
    const isExecutable = (statSync(path).mode & 0o111) !== 0;
    return launchProblem(path, readFileSync(path, 'latin1'), isExecutable ? undefined : 'EACCES');
  } catch {
    return undefined; // this user cannot read it, but the daemon may
  }
}

/** @throws SystoleError if the agent has no valid metadata. */
export function describeLocated(
  agent: AgentName,
  located: LocatedAgent,
  places: AgentPlaces,
  timeoutMs = DESCRIBE_MS,
): AgentDescription {
  const command = describeCommand(agent, located, places);
  // An init script's metadata comes from its header comment.
  if (command === undefined) return describeLsb(agent.type, readFileSync(located.path, 'utf8'));
  const { stdout, stderr } = run({ ...command, argv: [...killableParent, ...command.argv] }, timeoutMs);
  const description = parseDescription(stdout);
  if (description.ok) return description.value;
  const problem = fileProblem(located.path);
  if (problem !== undefined) throw new SystoleError('failed', `${problem.text}; to fix it: ${problem.advice}`);
  const last = stderr.trim().split('\n').at(-1) ?? '';
  throw new SystoleError(
    'failed',
    `${formatAgentName(agent)} (${located.path}): ${description.error}${last === '' ? '' : `; its last output: ${last}`}`,
  );
}

export function run(
  command: AgentCommand,
  timeoutMs: number,
): { readonly code: number; readonly stdout: string; readonly stderr: string } {
  const [program = '', ...args] = command.argv;
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    env: { ...command.environment },
    input: command.stdin,
    encoding: 'utf8',
    timeout: timeoutMs,
    maxBuffer: 4 * 1024 * 1024,
  });
  if (error !== undefined)
    throw new SystoleError('failed', `cannot run ${program}: ${error.message}`, { cause: error });
  return { code: status ?? 1, stdout, stderr };
}

/** Returns a function that validates the parameters of one change. All its calls together have one timeout. */
export function parameterValidator(
  places: AgentPlaces,
  now: () => number,
  timeoutMs = validationTimeoutMs,
): (validation: Validation) => Verdict {
  const verdicts = new Map<string, Verdict>();
  let leftMs = timeoutMs;
  const validate = (validation: Validation): Verdict => {
    const command = validationCommand(validation, places, (paths) => paths.find((path) => existsSync(path)));
    if (command === undefined || leftMs <= 0) return { type: command === undefined ? 'accepted' : 'unknown' };
    const began = now();
    try {
      const { code, stderr } = run(command, Math.ceil(leftMs));
      return verdictOf(code, stderr);
    } catch (error) {
      if (error instanceof SystoleError) return { type: 'unknown' };
      throw error;
    } finally {
      leftMs -= now() - began;
    }
  };
  return (validation) => {
    const key = JSON.stringify(validation);
    const verdict = verdicts.get(key) ?? validate(validation);
    verdicts.set(key, verdict);
    return verdict;
  };
}
