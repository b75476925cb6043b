/**
 * Secret parameters. In the configuration, `lrm://` stands for a value that is stored in a file on each node. The
 * placeholder is replaced only when the agent is started, so the value never appears in a message, log or API response.
 */
import { join } from 'node:path';
import { epoch, type ProcessEnded, type StartProcess } from '@systole/kernel';
import type { SecretsRead } from '@systole/lrm';
import { readFileBounded } from '../system/bounded-files.ts';

const mark = 'lrm://';
const secretsDirectory = '/var/lib/pacemaker/lrm/secrets';

export type ReadSecrets = (resource: string, names: readonly string[]) => SecretsRead['outcome'];

/**
 * Substitutes the secrets in a program's input and environment. If they cannot be read, returns a failed result
 * instead.
 */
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
    const message = `cannot read the secrets of ${secretsOf} on this node: ${secrets.message}`;
    const outcome = { type: 'notStarted', code: 'ENOENT', message } as const;
    const startedAt = epoch(Date.now());
    return { type: 'processEnded', id: effect.id, outcome, stdout: '', stderr: '', startedAt, durationMs: 0 };
  }
  const valueOf = (name: string): string => secrets.values[name] ?? '';
  const substituted = lines.map((line) => {
    const name = nameIn(line);
    return name === undefined ? line : `${name}=${valueOf(name).replaceAll('\n', ' ')}`;
  });
  const entries = Object.entries(environment).map(([name, value]) => [name, value === mark ? valueOf(name) : value]);
  return { ...effect, stdin: substituted.join('\n'), environment: Object.fromEntries(entries) as typeof environment };
}

/** Reads a resource's secrets from Pacemaker's layout, which has one file per parameter. */
export function readSecrets(resource: string, names: readonly string[]): ReturnType<ReadSecrets> {
  try {
    const values = names.map(
      (name) =>
        [
          name,
          readFileBounded(join(secretsDirectory, resource, name))
            .toString()
            .replace(/\n$/, ''),
        ] as const,
    );
    return { type: 'read', values: Object.fromEntries(values) };
  } catch (error) {
    return { type: 'failed', message: (error as Error).message };
  }
}
