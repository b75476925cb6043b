/**
 * Secrets of fence devices: the configuration says `lrm://` where a value is meant that is kept on each node. The fencer hands
 * that on as it is, and the value takes its place when the agent is started, so that it stands in no message, log or answer.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { epoch, type ProcessEnded, type StartProcess } from '@systole/kernel';
import type { SecretsRead } from '@systole/lrm';

const mark = 'lrm://';
const secretsFolder = '/var/lib/pacemaker/lrm/secrets';

export type ReadSecrets = (resource: string, names: readonly string[]) => SecretsRead['outcome'];

/** The program with its secrets; or how it ended, where they cannot be read. */
export function withSecrets(effect: StartProcess, read: ReadSecrets): StartProcess | ProcessEnded {
  const { secretsOf, stdin, environment } = effect;
  if (secretsOf === undefined) return effect;
  const lines = stdin.split('\n');
  const nameIn = (line: string): string | undefined =>
    line.endsWith(`=${mark}`) ? line.slice(0, -mark.length - 1) : undefined;
  const names = [
    ...lines.flatMap((line) => nameIn(line) ?? []),
    ...Object.entries(environment).flatMap(([name, value]) => (value === mark ? [name] : [])),
  ];
  if (names.length === 0) return effect;
  const secrets = read(secretsOf, names);
  if (secrets.type === 'failed') {
    const message = `the secrets of ${secretsOf} cannot be read on this node: ${secrets.message}`;
    const outcome = { type: 'notStarted', code: 'ENOENT', message } as const;
    const startedAt = epoch(Date.now());
    return { type: 'processEnded', id: effect.id, outcome, stdout: '', stderr: '', startedAt, durationMs: 0 };
  }
  const valueOf = (name: string): string => secrets.values[name] ?? '';
  const told = lines.map((line) => {
    const name = nameIn(line);
    return name === undefined ? line : `${name}=${valueOf(name).replaceAll('\n', ' ')}`;
  });
  const entries = Object.entries(environment).map(([name, value]) => [name, value === mark ? valueOf(name) : value]);
  return { ...effect, stdin: told.join('\n'), environment: Object.fromEntries(entries) as typeof environment };
}

/** Secrets of a resource: a file for each parameter, as Pacemaker keeps them. */
export function readSecrets(resource: string, names: readonly string[]): ReturnType<ReadSecrets> {
  try {
    const values = names.map(
      (name) => [name, readFileSync(join(secretsFolder, resource, name), 'utf8').replace(/\n$/, '')] as const,
    );
    return { type: 'read', values: Object.fromEntries(values) };
  } catch (error) {
    return { type: 'failed', message: (error as Error).message };
  }
}
