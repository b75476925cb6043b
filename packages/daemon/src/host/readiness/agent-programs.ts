/**
 * Notices agents, and programs of agents, that are missing on this machine. A resource is probed only once, so the cluster would
 * otherwise find out during a failover. No agent is run: the programs that one needs are guessed from its script and its
 * parameters, and a guess counts only if the program was there when the resource was probed.
 */
import { access, constants, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ResourceHistory } from '@systole/cib';
import { onSearchPath } from '@systole/machine/rehearsal/rehearsals';
import { type ConfiguredService, lastAction, mountedDirectories } from '@systole/machine/units/configured-services';
import { type AgentName, type AgentPlaces, locateAgent, type LocatedAgent } from '@systole/ra';
import type { MissingSoftware } from '@systole/status/resilience/readiness';

const programsPerAgentMax = 100;

/** What was installed when a resource was last probed or started here. */
interface Baseline {
  readonly stamp: string;
  readonly present: readonly string[];
}

export class AgentWatch {
  readonly #places: AgentPlaces;
  readonly #scripts = new Map<string, readonly string[]>();
  /** Where each agent was last found. */
  readonly #agents = new Map<string, string>();
  #baselines = new Map<string, Baseline>();

  constructor(places: AgentPlaces) {
    this.#places = places;
  }

  /** The files that the last check has relied on. */
  get paths(): readonly string[] {
    return [...this.#agents.values(), ...this.#baselines.values().flatMap(({ present }) => present)];
  }

  /** `history` is this node's. */
  async check(
    services: readonly ConfiguredService[],
    history: readonly ResourceHistory[],
  ): Promise<readonly MissingSoftware[]> {
    const volumes = mountedDirectories(services);
    // A cluster volume is mounted on one node only, and a look at it could hang or make its unmount fail.
    const isLocal = (path: string): boolean => !volumes.some((volume) => path.startsWith(`${volume}/`));
    const results = new Map<string, Promise<boolean>>();
    const exists = (path: string): Promise<boolean> => {
      const result = results.get(path) ?? isAccessible(path, constants.X_OK);
      results.set(path, result);
      return result;
    };
    const entries = new Map(history.map((entry) => [entry.id, entry]));
    const baselines = new Map<string, Baseline>();
    const missing = new Map<string, MissingSoftware>();
    for (const [agentName, users] of Map.groupBy(services, (service) => service.agentName)) {
      const agent = users[0]?.agent;
      if (agent === undefined || !isLocal(agent.type)) continue;
      const located = await this.#locate(agent);
      if (located === undefined) {
        missing.set(agentName, { what: agentName, agent: agentName });
        continue;
      }
      if ('path' in located) this.#agents.set(agentName, located.path);
      const named = located.kind === 'ocf' || located.kind === 'lsb' ? await this.#programsOf(located.path) : [];
      for (const service of users) {
        const entry = entries.get(service.id);
        const candidates = [...named, ...programsAmong(service.parameters)].filter(isLocal);
        const baseline = await this.#baselineOf(service, entry, candidates, exists);
        baselines.set(service.id, baseline);
        const [removed] = await where(baseline.present, async (path) => !(await exists(path)));
        if (removed !== undefined) {
          const user = named.includes(removed) ? { agent: agentName } : { resource: service.id };
          missing.set(JSON.stringify(user), { what: removed, ...user });
        }
      }
    }
    this.#baselines = baselines;
    return [...missing.values()];
  }

  /** Tests the possible paths asynchronously, because hung storage must not block the main thread. */
  async #locate(agent: AgentName): Promise<LocatedAgent | undefined> {
    const candidates: string[] = [];
    locateAgent(agent, this.#places, (paths) => void candidates.push(...paths));
    // The unit file of a `service` resource need not be executable.
    const present = await where(candidates, (path) =>
      isAccessible(path, this.#isUnitFile(path) ? constants.F_OK : constants.X_OK),
    );
    return locateAgent(agent, this.#places, (paths) => paths.find((path) => present.includes(path)));
  }

  #isUnitFile(path: string): boolean {
    return this.#places.systemdUnits.includes(dirname(path));
  }

  /** A later probe or start knows better than the guess, so it sets a new baseline. */
  async #baselineOf(
    { id, agentName }: ConfiguredService,
    entry: ResourceHistory | undefined,
    candidates: readonly string[],
    exists: (path: string) => Promise<boolean>,
  ): Promise<Baseline> {
    const known = this.#baselines.get(id);
    const last = lastAction(entry);
    const stamp = `${agentName} ${last?.callId}`;
    if (known !== undefined && (known.stamp === stamp || last?.operation === 'stop')) return known;
    return { stamp, present: await where(candidates, exists) };
  }

  async #programsOf(script: string): Promise<readonly string[]> {
    const programs = this.#scripts.get(script) ?? programsIn(await readFile(script, 'latin1'));
    this.#scripts.set(script, programs);
    return programs;
  }
}

/** The programs that a shell script names by path, tests with `-x`, or checks in the way that OCF agents do. */
export function programsIn(script: string): readonly string[] {
  const code = script.startsWith('#!') ? script.replaceAll(/^\s*#.*$/gm, '') : '';
  const found = (pattern: RegExp): readonly string[] => [...code.matchAll(pattern)].map(([, name = '']) => name);
  const programs = [
    ...found(/(?<![\w}/.])((?:\/[\w.+-]+)*\/(?:s?bin|libexec)(?:\/[\w.+-]+)+)/g),
    ...found(/-x +"?(\/[\w./+-]+)/g),
    ...found(/(?:check_binary +|command -v +|_(?:bin|binary)_default=)"?([\w/][\w./+-]*)/g).flatMap(onSearchPath),
  ];
  return [...new Set(programs)].slice(0, programsPerAgentMax);
}

const programsAmong = (parameters: ReadonlyMap<string, string>): readonly string[] =>
  [...parameters]
    .filter(
      ([name, value]) =>
        /^[\w./+-]+$/.test(value) && (/bin(?!d)|program|command|exec/.test(name) || /\/s?bin\//.test(value)),
    )
    .flatMap(([, value]) => onSearchPath(value));

/** Tests one path at a time, so that a hung file system can block at most one thread of the pool. */
async function where(paths: readonly string[], test: (path: string) => Promise<boolean>): Promise<readonly string[]> {
  const passed: string[] = [];
  for (const path of paths) if (await test(path)) passed.push(path);
  return passed;
}

const isAccessible = (path: string, mode: number): Promise<boolean> =>
  access(path, mode).then(
    () => true,
    () => false,
  );
