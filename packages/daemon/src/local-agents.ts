/** Runs the agents of this machine in the caller's process, for `crm_resource --validate`, `--force-start` and similar commands. */
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import type { LocalAgents, ManualOperation } from '@systole/compat/call/local-agents';
import { ignoringCodes, type ProcessEnded } from '@systole/kernel';
import { type Ran, runFileSync } from '@systole/machine/system/run-file';
import {
  agentCommand,
  type AgentPlaces,
  locateAgent,
  operationResult,
  searchedFirst,
  standardPlaces,
} from '@systole/ra';
import { parse } from 'yaml';

/** The `agents` setting of the configuration file. Only root can read that file; other users get the system's directories. */
function configuredDirectories(): readonly string[] {
  const file = process.env['SYSTOLE_CONFIG'] ?? '/etc/systole/systole.yaml';
  const text = ignoringCodes(['ENOENT', 'EACCES'], () => readFileSync(file, 'utf8')) ?? '';
  const settings = parse(text) as { readonly agents?: readonly string[] } | null;
  return (settings?.agents ?? []).map((path) => resolve(dirname(file), path));
}

function outcomeOf({ error, signal, status }: Ran): ProcessEnded['outcome'] {
  const code = error !== undefined && 'code' in error ? String(error.code) : '';
  if (code === 'ETIMEDOUT') return { type: 'timedOut' };
  // An agent need not read its standard input.
  if (error !== undefined && code !== 'EPIPE') return { type: 'notStarted', code, message: error.message };
  return signal === null ? { type: 'exited', code: status ?? 1 } : { type: 'signalled', signal };
}

function run(places: AgentPlaces, { environment, ...operation }: ManualOperation): ReturnType<LocalAgents['run']> {
  const located = locateAgent(operation.agent, places, (paths) => paths.find((path) => existsSync(path)));
  if (located === undefined) return undefined;
  const command = agentCommand({ ...operation, intervalMs: 0, nodeId: operation.node }, located, places);
  const [program = '', ...argv] = command.argv;
  // Files instead of pipes: a service that the agent starts may keep them open.
  const directory = mkdtempSync(join(tmpdir(), 'systole-agent-'));
  const paths = ['stdout', 'stderr'].map((name) => join(directory, name));
  const descriptors = paths.map((path) => openSync(path, 'a'));
  try {
    const result = runFileSync(program, argv, {
      env: { ...command.environment, ...environment },
      input: command.stdin,
      stdio: ['pipe', ...descriptors],
      timeout: operation.timeoutMs,
      killSignal: 'SIGKILL',
    });
    const [stdout = '', stderr = ''] = paths.map((path) => readFileSync(path, 'utf8'));
    return {
      ...operationResult(
        located.kind,
        operation.operation,
        { outcome: outcomeOf(result), stderr },
        operation.timeoutMs,
      ),
      stdout,
      stderr,
    };
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
    rmSync(directory, { recursive: true });
  }
}

/** `packages` is the directory that contains `ra` and `stonith`. */
export function localAgents(packages: string): LocalAgents {
  const standard = standardPlaces({ ra: join(packages, 'ra'), stonith: join(packages, 'stonith') });
  const lines = (text: string): readonly string[] => (text === '' ? [] : text.trimEnd().split('\n'));
  return {
    // The helper script answers the plain form of these itself, because pcs asks for hundreds of agents in a row.
    query(option, value) {
      const argument = value === undefined ? option : `${option}=${value}`;
      const { status, stdout, stderr } = runFileSync(join(standard.helpers, 'crm_resource'), [argument]);
      return { code: status ?? 1, out: lines(stdout), errors: lines(stderr) };
    },
    run(operation) {
      const ocfRoot = process.env['OCF_ROOT'];
      const directories = [...configuredDirectories(), ...(ocfRoot === undefined ? [] : [ocfRoot])];
      return run(
        { ...searchedFirst(directories, standard), inherited: process.env as Record<string, string> },
        operation,
      );
    },
  };
}
