/** Finds where the services that run on this machine keep their data. It works in the background, because storage can hang. */
import process from 'node:process';
import { type Configuration, type ResourceHistory, traitsOf } from '@systole/cib';
import { isCommandAgent, isComposeAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import { resourcesUnit } from '@systole/kernel';
import { type AgentPlaces, exitCode } from '@systole/ra';
import {
  type DataDirectory,
  type DataMount,
  inspectedPrimitives,
  type ObservedData,
} from '@systole/services/state/service-data';
import { runFile } from '../system/run-file.ts';
import { type ConfiguredService, lastAction } from '../units/configured-services.ts';
import { composeSurveyMs, stateCluesOf, volumesInSurvey } from './installation.ts';
import {
  dataMounts,
  likelyState,
  mayBeState,
  outermost,
  processesByGroup,
  processesOfSession,
  readBootMounts,
  readMounts,
  resolved,
  resourceOfProcess,
  type StateClues,
  stateDirectories,
} from './local-state.ts';
import { withProcessClues } from './process-clues.ts';

/** A service often creates its files soon after it has started, so the interval doubles from the first value to the second. */
const rescanMs = { first: 5000, max: 300_000 };
/** Keeps the published attribute small. */
const directoriesMax = 8;
/** The parameters in which database agents name their data directory. */
const dataParameters = ['datadir', 'pgdata'];

type Clues = Omit<StateClues, 'pids'> & { readonly units?: readonly string[] };

/** A service, from one start to the next. */
interface Run {
  readonly callId: number;
  readonly startedAt: number;
  clues?: Clues;
  /** A file that is open only briefly is missed by most scans, so their results add up. */
  directories: readonly DataDirectory[];
  mounts: readonly DataMount[];
  intervalMs: number;
  dueAt: number;
}

/** What was found during the latest run of a primitive on this node. */
export interface ObservedRun extends Required<ObservedData> {
  /** Unix time in milliseconds; infinite if it is unknown. */
  readonly startedAt: number;
}

interface DataWatchParts {
  readonly places: AgentPlaces;
  readonly now: () => number;
  readonly resultChanged: () => void;
  readonly failed: (error: unknown, resource?: string) => void;
}

export class DataWatch {
  readonly #parts: DataWatchParts;
  readonly #runs = new Map<string, Run>();
  /** A result outlives its run: the data is still here, and the next node has not looked yet. */
  readonly #results = new Map<string, ObservedRun>();
  #isScanning = false;

  constructor(parts: DataWatchParts) {
    this.#parts = parts;
  }

  /** Returns what is known, with local data first, and starts the scans that are due. */
  check(
    configuration: Configuration,
    services: readonly ConfiguredService[],
    history: readonly ResourceHistory[],
  ): readonly ObservedRun[] {
    const inspected = inspectedPrimitives(configuration);
    const starts = new Map(history.filter(({ id }) => inspected.has(id)).map((one) => [one.id, startOf(one)]));
    for (const id of this.#results.keys()) if (!inspected.has(id)) this.#results.delete(id);
    for (const [id, { callId }] of this.#runs) if (starts.get(id)?.callId !== callId) this.#runs.delete(id);
    for (const [id, start] of starts)
      if (start !== undefined && !this.#runs.has(id))
        this.#runs.set(id, { ...start, directories: [], mounts: [], intervalMs: rescanMs.first, dueAt: 0 });
    const due = services.filter(({ id }) => (this.#runs.get(id)?.dueAt ?? Infinity) <= this.#parts.now());
    if (due.length > 0 && !this.#isScanning) {
      this.#isScanning = true;
      void this.#scan(due, services)
        .catch(this.#parts.failed)
        .finally(() => (this.#isScanning = false));
    }
    const isLocal = ({ directories = [] }: ObservedData): boolean =>
      directories.some(({ storage }) => storage === 'local');
    return [...this.#results.values()].toSorted((a, b) => Number(isLocal(b)) - Number(isLocal(a)));
  }

  /** The mounts of `/etc/fstab` that hold the data of a primitive. Unlike its directories, they count only while it is running here. */
  mountsOf(primitive: string): readonly DataMount[] {
    return this.#runs.get(primitive)?.mounts ?? [];
  }

  async #scan(due: readonly ConfiguredService[], all: readonly ConfiguredService[]): Promise<void> {
    const runs = due.flatMap((service) => {
      const run = this.#runs.get(service.id);
      return run === undefined ? [] : { service, run };
    });
    for (const { run } of runs) {
      run.dueAt = this.#parts.now() + run.intervalMs;
      run.intervalMs = Math.min(2 * run.intervalMs, rescanMs.max);
    }
    const managed: string[] = [];
    for (const { agent, parameters } of all)
      if (traitsOf(agent).storage === 'file-system') managed.push(await resolved(parameters.get('directory') ?? ''));
    const [processesOf, atBoot] = [await this.#processFinder(), await readBootMounts()];
    for (const { service, run } of runs) {
      try {
        run.clues ??= await this.#cluesOf(service);
      } catch (error) {
        this.#parts.failed(error, service.id);
      }
      const { clues } = run;
      if (clues === undefined) continue;
      const pids = await processesOf(service, clues);
      const search = { counts: mayBeState, mounts: await readMounts(), managed, since: run.startedAt };
      const found = await stateDirectories(await withProcessClues({ ...clues, pids }), search);
      // After a stop, a shared or replicated directory is only a local mount point.
      if (this.#runs.get(service.id) !== run || !sameMounts(search.mounts, await readMounts())) continue;
      run.directories = outermost([...run.directories, ...found]).slice(0, directoriesMax);
      run.mounts = dataMounts(run.directories, search.mounts).filter(
        ({ point }) => atBoot.has(point) && !managed.includes(point),
      );
      const isInspectable = pids.length > 0 || found.length > 0 || isComposeAgent(service.agent);
      const result = { resource: service.id, directories: run.directories, startedAt: run.startedAt };
      if (isInspectable && JSON.stringify(this.#results.get(service.id)) !== JSON.stringify(result)) {
        this.#results.set(service.id, result);
        this.#parts.resultChanged();
      }
    }
  }

  async #cluesOf({ id, agent, parameters }: ConfiguredService): Promise<Clues> {
    const unit = ownUnit(agent);
    if (unit !== undefined) return await stateCluesOf(unit);
    const valuesOf = (...names: readonly string[]): readonly string[] =>
      names.flatMap((name) => parameters.get(name) ?? []);
    if (isComposeAgent(agent)) return await this.#composeClues(id, parameters);
    if (!isCommandAgent(agent)) return { certain: valuesOf(...dataParameters), declared: [], likely: [] };
    const likely = likelyState(id.replace(/-server$/, ''), parameters.get('user'));
    return { declared: [], likely, searched: valuesOf('directory') };
  }

  async #composeClues(id: string, parameters: ConfiguredService['parameters']): Promise<Clues> {
    const env = {
      PATH: process.env['PATH'],
      HOME: process.env['HOME'],
      HA_RSCTMP: this.#parts.places.agentState,
      OCF_RESOURCE_INSTANCE: id,
      OCF_RESKEY_CRM_meta_timeout: String(composeSurveyMs),
      ...Object.fromEntries([...parameters].map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
    };
    const agent = `${this.#parts.places.own}/compose/compose`;
    const { stdout } = await runFile(agent, ['survey'], { env, timeout: composeSurveyMs });
    const { named, anonymous } = volumesInSurvey(stdout);
    return { certain: named, declared: [], likely: anonymous };
  }

  /** Reads the process table once for all services. */
  async #processFinder(): Promise<(service: ConfiguredService, clues: Clues) => Promise<readonly number[]>> {
    const { agentState = '/run/resource-agents' } = this.#parts.places;
    const groups = await processesByGroup();
    const owners = new Map<number, string | undefined>();
    for (const pid of groups.get(resourcesUnit) ?? []) owners.set(pid, await resourceOfProcess(pid));
    return async ({ id, agent }, { units }) => {
      if (units !== undefined) return units.flatMap((unit) => groups.get(unit) ?? []);
      if (isCommandAgent(agent)) return await processesOfSession(`${agentState}/command-${id}/pid`);
      return [...owners].filter(([, owner]) => owner === id).map(([pid]) => pid);
    };
  }
}

const sameMounts = (a: readonly object[], b: readonly object[]): boolean => JSON.stringify(a) === JSON.stringify(b);

/** The start, or the probe that has found the resource running. */
function startOf(history: ResourceHistory): Pick<Run, 'callId' | 'startedAt'> | undefined {
  const action = lastAction(history);
  if (action?.exitCode !== exitCode.ok || (action.operation !== 'start' && action.operation !== 'monitor'))
    return undefined;
  return { callId: action.callId, startedAt: (action.lastRun ?? action.lastChange ?? Infinity) * 1000 };
}
