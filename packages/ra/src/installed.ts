/** Looks at the agents of this machine, by listing their directories and running them. Running one blocks: not for a daemon's threads. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { type AgentName, formatAgentName } from './agent-name.ts';
import { type AgentCommand, describeCommand } from './command.ts';
import { describeLsb } from './lsb-info.ts';
import { type AgentDescription, parseDescription } from './metadata.ts';
import type { AgentPlaces, LocatedAgent } from './places.ts';

/** Describing takes this long at most, as for the daemon. */
const DESCRIBE_MS = 30_000;

/** In the folder of fence agents, and none: it is what an administrator types. */
const notAgents: ReadonlySet<string> = new Set(['fence_ack_manual']);

const filesIn = (folder: string): readonly string[] => {
  try {
    return readdirSync(folder).toSorted();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EACCES' || code === 'ENOTDIR') return [];
    throw error;
  }
};

const many = (folders: string | readonly string[]): readonly string[] =>
  typeof folders === 'string' ? [folders] : folders;

export function agentsIn({ own, ocf, lsb, systemdUnits, fence }: AgentPlaces): readonly AgentName[] {
  const agents: AgentName[] = filesIn(own)
    .filter((name) => existsSync(join(own, name, name)))
    .map((type) => ({ class: 'ocf', provider: 'systole', type }));
  for (const folder of ocf) {
    for (const provider of filesIn(folder)) {
      for (const type of filesIn(join(folder, provider)))
        if (!type.startsWith('.') && !type.endsWith('.sh')) agents.push({ class: 'ocf', provider, type });
    }
  }
  for (const folder of many(lsb))
    for (const type of filesIn(folder))
      if (!/^(?:README|skeleton|rc.*|functions)$/.test(type)) agents.push({ class: 'lsb', type });
  for (const folder of systemdUnits) {
    for (const file of filesIn(folder))
      if (file.endsWith('.service')) agents.push({ class: 'systemd', type: file.slice(0, -'.service'.length) });
  }
  for (const folder of fence)
    for (const type of filesIn(folder))
      if (type.startsWith('fence_') && !notAgents.has(type)) agents.push({ class: 'stonith', type });
  const seen = new Set<string>();
  return agents.filter((agent) => {
    const name = formatAgentName(agent);
    return !seen.has(name) && seen.add(name);
  });
}

/** `spawnSync` waits for its child even after the timeout. So the child is a shell, which exits even if the agent cannot. */
const killableParent = ['/bin/sh', '-c', `exec 3<&0; "$@" <&3 3<&- & trap 'kill -KILL $!; exit 1' TERM; wait $!`, 'sh'];

/** @throws SystoleError if it does not describe itself. */
export function describeLocated(
  agent: AgentName,
  located: LocatedAgent,
  places: AgentPlaces,
  timeoutMs = DESCRIBE_MS,
): AgentDescription {
  const command = describeCommand(agent, located, places);
  // An init script says in a comment what it is.
  if (command === undefined) return describeLsb(agent.type, readFileSync(located.path, 'utf8'));
  const { stdout, stderr } = run({ ...command, argv: [...killableParent, ...command.argv] }, timeoutMs);
  const description = parseDescription(stdout);
  if (description.ok) return description.value;
  const last = stderr.trim().split('\n').at(-1) ?? '';
  throw new SystoleError(
    'failed',
    `${formatAgentName(agent)} (${located.path}): ${description.error}${last === '' ? '' : `; it said: ${last}`}`,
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
