/** Lazy sources of completion candidates: the cluster, the local agents and the user's shadow copies. */
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Cib } from '@systole/cib';
import type { Item } from '@systole/language/model/items';
import type { Context } from '../shell/context.ts';

export interface CompletionNames {
  readonly items: () => Promise<readonly Item[]>;
  readonly shadows: () => Promise<readonly string[]>;
  readonly agents: () => Promise<readonly string[]>;
  /** Names of an agent's parameters. */
  readonly parameters: (agent: string) => Promise<readonly string[]>;
  /** Numbers of previous configurations. */
  readonly configurations: () => Promise<readonly string[]>;
}

/** If the daemon is unreachable, the sources that need it return no candidates instead of failing. */
export function namesOf(context: Context): CompletionNames {
  let cib: Promise<Cib | undefined> | undefined;
  return {
    items: async () => {
      if (context.session !== undefined) return context.session.session.draft.items;
      cib ??= context.client.cib().catch(() => undefined);
      const found = await cib;
      // In the interactive shell, fetch the CIB again for the next completion.
      if (context.isShell) cib = undefined;
      if (found === undefined) return [];
      const { fromConfiguration } = await import('@systole/language/model/items');
      return fromConfiguration(found.configuration);
    },
    shadows: async () => (await import('../shell/shadow-copies.ts')).shadowNames(),
    agents: async () => {
      const [{ installedAgents }, { formatAgentName }] = await Promise.all([
        import('../host/installed-agents.ts'),
        import('@systole/ra'),
      ]);
      return installedAgents().map(formatAgentName);
    },
    parameters: parametersOf,
    configurations: async () => {
      const listed = await context.client.listConfigurations().catch(() => undefined);
      return listed?.configurations.map(({ version }) => String(version.epoch)) ?? [];
    },
  };
}

/** Running an agent's meta-data action takes 100 ms or more, so the result is cached until the agent's file changes. */
async function parametersOf(name: string): Promise<readonly string[]> {
  const { agentNamed, describeAgent, pathOf } = await import('../host/installed-agents.ts');
  try {
    const agent = agentNamed(name);
    const path = pathOf(agent);
    if (path === undefined) return [];
    const stamp = `${path} ${statSync(path).mtimeMs}`;
    const cache = join(
      process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
      'systole',
      'agents',
      `${encodeURIComponent(path)}.json`,
    );
    const cached = readCache(cache, stamp);
    if (cached !== undefined) return cached;
    const names = describeAgent(agent).parameters.map((parameter) => parameter.name);
    mkdirSync(dirname(cache), { recursive: true, mode: 0o700 });
    writeFileSync(cache, JSON.stringify({ stamp, names }));
    return names;
  } catch {
    // A missing agent, or one without valid metadata, has no candidates.
    return [];
  }
}

function readCache(file: string, stamp: string): readonly string[] | undefined {
  try {
    const cached = JSON.parse(readFileSync(file, 'utf8')) as {
      readonly stamp?: string;
      readonly names?: readonly string[];
    };
    return cached.stamp === stamp ? cached.names : undefined;
  } catch {
    return undefined; // missing or truncated
  }
}
