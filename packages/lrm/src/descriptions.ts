/**
 * A cache of agent metadata, obtained by running each agent's `meta-data` action once and kept until the installed
 * agents change. By default only OCF agents are queried: the metadata is needed to tell which parameters are
 * reloadable, and other classes cannot reload.
 */
import type { AgentName } from '@systole/cib';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import {
  type AgentCommand,
  type AgentDescription,
  type AgentPlaces,
  describeCommand,
  describeProcessEnd,
  type FirstExisting,
  formatAgentName,
  locateAgent,
  parseDescription,
} from '@systole/ra';

/** Agents normally answer in 20 to 900 ms. One that exceeds this timeout is used without metadata. */
const describeTimeoutMs = 30_000;
const describeOutputLimitBytes = 1024 * 1024;
const prefix = 'lrm/describe/';

/** Whether a process only reads agent metadata. It changes nothing, so no recovery is needed if it is interrupted. */
export const readsDescription = (processId: string): boolean => processId.startsWith(prefix);

type Entry =
  | { readonly type: 'asked' }
  | { readonly type: 'known'; readonly description: AgentDescription }
  | { readonly type: 'none'; readonly reason: string };

interface Scope {
  /** The prefix of the process ids, which must be unique on a node. */
  readonly prefix: string;
  /** The agent classes whose descriptions are read. */
  readonly classes: readonly string[];
}

export class Descriptions {
  readonly #scope: Scope;
  readonly #entries = new Map<string, Entry>();
  readonly #places: AgentPlaces;
  readonly #firstExisting: FirstExisting;

  constructor(places: AgentPlaces, firstExisting: FirstExisting, scope: Scope = { prefix, classes: ['ocf'] }) {
    this.#scope = scope;
    this.#places = places;
    this.#firstExisting = firstExisting;
  }

  /** Returns the process that reads an agent's metadata, unless that is already cached or being read. */
  wanted(agent: AgentName): StartProcess | undefined {
    const name = formatAgentName(agent);
    const command = this.#commandFor(agent);
    if (command === undefined) return undefined;
    this.#entries.set(name, { type: 'asked' });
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
    return this.#commandFor(agent) !== undefined;
  }

  #commandFor(agent: AgentName): AgentCommand | undefined {
    if (!this.#scope.classes.includes(agent.class) || this.#entries.has(formatAgentName(agent))) return undefined;
    const located = locateAgent(agent, this.#places, this.#firstExisting);
    return located === undefined ? undefined : describeCommand(agent, located, this.#places);
  }

  /** Stores the result of a metadata process. Returns the agent's name, or undefined for any other process. */
  ended(input: ProcessEnded): string | undefined {
    if (!input.id.startsWith(this.#scope.prefix)) return undefined;
    const name = input.id.slice(this.#scope.prefix.length);
    if (!this.#entries.has(name)) return name;
    const parsed =
      input.outcome.type === 'exited' && input.outcome.code === 0
        ? parseDescription(input.stdout)
        : ({ ok: false, error: `meta-data failed: ${describeProcessEnd(input.outcome)}` } as const);
    this.#entries.set(
      name,
      parsed.ok ? { type: 'known', description: parsed.value } : { type: 'none', reason: parsed.error },
    );
    return name;
  }

  isBeingRead(agent: AgentName): boolean {
    return this.#entries.get(formatAgentName(agent))?.type === 'asked';
  }

  of(agent: AgentName): AgentDescription | undefined {
    const entry = this.#entries.get(formatAgentName(agent));
    return entry?.type === 'known' ? entry.description : undefined;
  }

  /** The reason why reading an agent's metadata failed, if it did. */
  problem(agent: string): string | undefined {
    const entry = this.#entries.get(agent);
    return entry?.type === 'none' ? entry.reason : undefined;
  }

  /** Clears the cache. Reads in progress continue. */
  forget(): void {
    for (const [name, entry] of this.#entries) if (entry.type !== 'asked') this.#entries.delete(name);
  }
}
