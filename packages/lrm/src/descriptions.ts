/**
 * A cache of agent metadata, obtained by running each agent's `meta-data` action once for each version of its file. If
 * an updated agent prints none, for example in the middle of a package update, the previous metadata stays in use.
 * By default only OCF agents are queried: the metadata is needed to tell which parameters are
 * reloadable, and other classes cannot reload.
 */
import type { AgentName } from '@systole/cib';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import {
  type AgentCommand,
  type AgentDescription,
  describeCommand,
  describeProcessEnd,
  formatAgentName,
  locateAgent,
  parseDescription,
} from '@systole/ra';
import type { LrmOptions } from './contract.ts';

/** Agents normally answer in 20 to 900 ms. One that exceeds this timeout is used without metadata. */
const describeTimeoutMs = 30_000;
const describeOutputLimitBytes = 1024 * 1024;
const prefix = 'lrm/describe/';

/** Whether a process only reads agent metadata. It changes nothing, so no recovery is needed if it is interrupted. */
export const readsDescription = (processId: string): boolean => processId.startsWith(prefix);

interface Entry {
  /** The version of the agent's file when the last read began. */
  readonly version: string | undefined;
  readonly isBeingRead: boolean;
  readonly description: AgentDescription | undefined;
  /** Why the last read failed. */
  readonly problem?: string;
}

type AgentFiles = Pick<LrmOptions, 'places' | 'firstExisting' | 'fileVersion'>;

interface Scope {
  /** The prefix of the process ids, which must be unique on a node. */
  readonly prefix: string;
  /** The agent classes whose descriptions are read. */
  readonly classes: readonly string[];
}

export class Descriptions {
  readonly #scope: Scope;
  readonly #entries = new Map<string, Entry>();
  readonly #files: AgentFiles;

  constructor(files: AgentFiles, scope: Scope = { prefix, classes: ['ocf'] }) {
    this.#scope = scope;
    this.#files = files;
  }

  /** Returns the process that reads an agent's metadata, unless the cached metadata is current or being read. */
  wanted(agent: AgentName): StartProcess | undefined {
    const name = formatAgentName(agent);
    const due = this.#dueRead(agent);
    if (due === undefined) return undefined;
    const { command, version } = due;
    this.#entries.set(name, { version, isBeingRead: true, description: this.of(agent) });
    return {
      type: 'startProcess',
      id: `${this.#scope.prefix}${name}`,
      ...command,
      timeoutMs: describeTimeoutMs,
      killAfterMs: 0,
      outputLimitBytes: describeOutputLimitBytes,
    };
  }

  /** Whether `wanted` would return a process. */
  isWanted(agent: AgentName): boolean {
    return this.#dueRead(agent) !== undefined;
  }

  #dueRead(agent: AgentName): { readonly command: AgentCommand; readonly version: string | undefined } | undefined {
    const { places, firstExisting, fileVersion } = this.#files;
    const entry = this.#entries.get(formatAgentName(agent));
    if (!this.#scope.classes.includes(agent.class) || entry?.isBeingRead === true) return undefined;
    if (entry !== undefined && fileVersion === undefined) return undefined;
    const located = locateAgent(agent, places, firstExisting);
    const version = located && fileVersion?.(located.path);
    if (located === undefined || (entry !== undefined && (version ?? entry.version) === entry.version))
      return undefined;
    const command = describeCommand(agent, located, places);
    return command && { command, version };
  }

  /** Stores the result of a metadata process. Returns the agent's name, or undefined for any other process. */
  ended(input: ProcessEnded): string | undefined {
    if (!input.id.startsWith(this.#scope.prefix)) return undefined;
    const name = input.id.slice(this.#scope.prefix.length);
    const entry = this.#entries.get(name);
    if (entry === undefined) return name;
    const parsed =
      input.outcome.type === 'exited' && input.outcome.code === 0
        ? parseDescription(input.stdout)
        : ({ ok: false, error: `meta-data failed: ${describeProcessEnd(input.outcome)}` } as const);
    const result = parsed.ok ? { description: parsed.value } : { problem: parsed.error };
    this.#entries.set(name, { ...entry, isBeingRead: false, ...result });
    return name;
  }

  isBeingRead(agent: AgentName): boolean {
    return this.#entries.get(formatAgentName(agent))?.isBeingRead === true;
  }

  of(agent: AgentName): AgentDescription | undefined {
    return this.#entries.get(formatAgentName(agent))?.description;
  }

  /** The reason why reading an agent's metadata failed, if it did. */
  problem(agent: string): string | undefined {
    return this.#entries.get(agent)?.problem;
  }

  /** Clears the cache. Reads in progress continue. */
  forget(): void {
    for (const [name, entry] of this.#entries) if (!entry.isBeingRead) this.#entries.delete(name);
  }
}
