/** Keeps a current rehearsal of each configured unit and command, without starting processes while nothing changes. */
import { realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { ResourceHistory } from '@systole/cib';
import { isCommandAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import { type Units, withTriggered } from '@systole/diagnostics/findings/unit-facts';
import { ignoreCodes } from '@systole/kernel';
import { isWithin } from '@systole/services/state/service-data';
import { type ConfiguredService, lastAction, mountedDirectories } from '../units/configured-services.ts';
import { type Launch, launchOfCommand, launchOfUnit } from './launch.ts';
import { type Rehearsal, rehearse, type StartObstacle } from './rehearse.ts';

/** Only this finds a change that no event reports, such as one in a directory service. */
const repeatMs = 300_000;
const retryMs = 60_000;
const timeoutMs = 5000;
const accountFiles = ['/etc/passwd', '/etc/group'];
const searchPath = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'];
/** Any other argument may name a file that the service creates and removes itself. */
const script = /\.(?:py|[cm]?[jt]s|rb|pl|php|sh|jar)$/u;
/** A link to such a file selects an interpreter, and not a release of the service. */
const packaged = /^\/usr\/(?!local\/)/u;

export const onSearchPath = (program: string): readonly string[] =>
  program.startsWith('/') ? [program] : searchPath.map((directory) => `${directory}/${program}`);

interface Location {
  /** The path without symbolic links. */
  readonly target: string;
  readonly isOnRoot: boolean;
}

export interface RehearsalSources {
  /** Undefined if the path does not exist. */
  readonly locate: (path: string) => Promise<Location | undefined>;
  readonly rehearse: (launch: Launch, timeoutMs: number) => Promise<Rehearsal>;
}

async function locateExisting(path: string): Promise<Location> {
  const target = await realpath(path);
  // On an overlay file system, a file reports the device of its layer.
  const directory = (await stat(target)).isDirectory() ? target : dirname(target);
  return { target, isOnRoot: (await stat(directory)).dev === (await stat('/')).dev };
}

export const realSources: RehearsalSources = {
  locate: (path) => locateExisting(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG', 'EACCES')),
  rehearse,
};

export interface Rehearsed {
  readonly obstacles: readonly (StartObstacle & { readonly resource: string })[];
  /** The resources that have no result, because their rehearsal could not run. */
  readonly untested: readonly string[];
  /** The working directories, programs and scripts whose paths contain a symbolic link. */
  readonly releaseLinks: readonly { readonly path: string; readonly target: string }[];
  /** The files whose change requires a call of `changed`. */
  readonly paths: readonly string[];
}

interface Entry extends Rehearsal {
  /** What the rehearsal was based on. */
  readonly key: string;
  readonly paths: readonly string[];
  validUntil: number;
  hasResult: boolean;
}

function launchesOf({ agent, parameters }: ConfiguredService, units: Units): readonly Launch[] {
  if (isCommandAgent(agent)) {
    if (parameters.has('unit')) return [];
    const { command = '', environment_file: environmentFile, ...rest } = Object.fromEntries(parameters);
    return [launchOfCommand({ ...rest, command, environmentFile })];
  }
  const own = ownUnit(agent);
  // Any other class of agent may use an init script instead.
  const isUsed = own !== undefined && (agent.class === 'systemd' || units.get(own)?.loadState !== 'not-found');
  return isUsed ? withTriggered(own, units).flatMap((name) => launchOfUnit(name, units) ?? []) : [];
}

export class Rehearsals {
  readonly #failed: (error: unknown, resource: string) => void;
  readonly #sources: RehearsalSources;
  /** A path counts once it has been seen on the root file system. Any other one may be mounted only where the service runs. */
  readonly #isOnRoot = new Map<string, boolean>();
  #entries = new Map<string, Entry>();

  constructor(failed: (error: unknown, resource: string) => void, sources: RehearsalSources = realSources) {
    this.#failed = failed;
    this.#sources = sources;
  }

  /** The next check repeats the rehearsals that depend on this file or directory. */
  changed(path: string): void {
    for (const entry of this.#entries.values())
      if (entry.paths.some((one) => isWithin(one, path))) entry.validUntil = 0;
  }

  /** `history` is this node's. A new probe or start of a resource also repeats its rehearsal. */
  async check(
    services: readonly ConfiguredService[],
    units: Units,
    history: readonly ResourceHistory[],
    now: number,
    self = '',
  ): Promise<Rehearsed> {
    const volumes = mountedDirectories(services);
    const calls = new Map(history.map((entry) => [entry.id, lastAction(entry)?.callId]));
    const obstacles: Rehearsed['obstacles'][number][] = [];
    const releaseLinks: Rehearsed['releaseLinks'][number][] = [];
    const used = new Set<string>();
    const untested = new Set<string>();
    // Many services share an interpreter or a directory.
    const located = new Map<string, Location | undefined>();
    const isOnVolume = (path: string): boolean => volumes.some((one) => isWithin(path, one));
    // A look at other storage could hang, or make its unmount fail.
    const isLocal = (path: string): boolean => this.#isOnRoot.get(path) !== false && !isOnVolume(path);
    for (const service of services)
      for (const whole of launchesOf(service, units)) {
        const { ofRelease, scripts } = filesOf(whole);
        const files = [...ofRelease, ...whole.environmentFiles];
        for (const path of files) if (isLocal(path) && !located.has(path)) located.set(path, await this.#locate(path));
        for (const path of ofRelease.filter(isLocal)) {
          const { target = path } = located.get(path) ?? {};
          if (target !== path && !packaged.test(target) && !releaseLinks.some((link) => isWithin(path, link.path)))
            releaseLinks.push({ path, target });
        }
        // systemd may start a unit's program from any storage, so it must exist wherever the unit does.
        const fixed = whole.unit !== undefined && !isOnVolume(whole.program ?? '') ? whole.program : undefined;
        const launch = localPartOf(whole, (path) => path === fixed || isLocal(path));
        const id = `${service.id} ${whole.unit?.name ?? ''}`;
        used.add(id);
        const paths = files.filter(isLocal).flatMap((path) => [path, located.get(path)?.target ?? []].flat());
        const key = JSON.stringify([launch, paths, calls.get(service.id)]);
        const { found, ...rehearsal } = await this.#rehearsal(id, service.id, launch, { key, paths }, now);
        if (!rehearsal.hasResult) untested.add(service.id);
        const removed = [...scripts, ...(whole.mayCreateDirectory === true ? [whole.directory ?? ''] : [])]
          .filter((path) => isLocal(path) && located.get(path) === undefined)
          .map((path): StartObstacle => ({ code: scripts.includes(path) ? 'noProgram' : 'noDirectory', path }));
        const counted = [...rehearsal.obstacles, ...removed].flatMap((one): readonly StartObstacle[] => {
          // The other nodes had the file without running the service, so no start will mount it.
          if (service.uncheckedOn?.includes(self) === true && rehearsal.obstacles.includes(one)) return [one];
          if (one.code === 'notInPath') return found === undefined ? [] : [{ code: 'noProgram', path: found }];
          return !('path' in one) || one.path === fixed || this.#isOnRoot.has(one.path) ? [one] : [];
        });
        // What is inside a missing directory is missing too.
        const [file] = counted.filter((one) => 'path' in one);
        for (const one of counted)
          if (!('path' in one) || one === file) obstacles.push({ ...one, resource: service.id });
      }
    this.#entries = new Map(this.#entries.entries().filter(([id]) => used.has(id)));
    const paths = [...this.#entries.values()].flatMap((entry) => entry.paths);
    return { obstacles, untested: [...untested], releaseLinks, paths };
  }

  async #locate(path: string): Promise<Location | undefined> {
    const found = await this.#sources.locate(path);
    if (found !== undefined) this.#isOnRoot.set(path, found.isOnRoot);
    return found;
  }

  /** `found` is where the program was last found. A rehearsal that cannot run is no evidence, so the previous result stays. */
  async #rehearsal(
    id: string,
    resource: string,
    launch: Launch,
    { key, paths }: Pick<Entry, 'key' | 'paths'>,
    now: number,
  ): Promise<Entry> {
    const known = this.#entries.get(id);
    if (known?.key === key && now < known.validUntil) return known;
    const { program = '/', user } = launch;
    const found = known?.found?.endsWith(`/${program}`) === true ? known.found : undefined;
    const searched = program.includes('/') ? [] : onSearchPath(program);
    // It is stored first, so that a change during the rehearsal outdates it.
    const entry: Entry = {
      key,
      paths: [...paths, ...searched, ...(user === undefined ? [] : accountFiles)],
      validUntil: now + repeatMs,
      obstacles: known?.key === key ? known.obstacles : [],
      hasResult: known?.key === key && known.hasResult,
      ...(found !== undefined && { found }),
    };
    this.#entries.set(id, entry);
    try {
      Object.assign(entry, await this.#sources.rehearse(launch, timeoutMs), { hasResult: true });
      Object.assign(entry, { paths: [...entry.paths, ...(entry.found === undefined ? [] : [entry.found])] });
      if (entry.obstacles.length > 0) entry.validUntil = Math.min(entry.validUntil, now + retryMs);
    } catch (error) {
      entry.validUntil = now + retryMs;
      this.#failed(error, resource);
    }
    return entry;
  }
}

/** `ofRelease` are the files in whose paths a symbolic link selects a release of the service. */
function filesOf({
  directory,
  program = '',
  args,
}: Launch): Readonly<Record<'ofRelease' | 'scripts', readonly string[]>> {
  const absolute = (path: string): string => resolve('/', directory ?? '', path);
  const scripts = args.flatMap((arg) => arg.split(/['"]/u).filter((word) => script.test(word))).map(absolute);
  const own = [directory ?? [], program.includes('/') ? program : []].flat().map(absolute);
  return { ofRelease: [...own, ...scripts], scripts };
}

function localPartOf(launch: Launch, isLocal: (path: string) => boolean): Launch {
  const { directory, program = '', environmentFiles } = launch;
  const path = program.includes('/') ? resolve('/', directory ?? '', program) : undefined;
  return {
    ...launch,
    directory: directory !== undefined && isLocal(resolve('/', directory)) ? directory : undefined,
    program: path === undefined ? launch.program : isLocal(path) ? path : undefined,
    environmentFiles: environmentFiles.filter(isLocal),
    hasUnknownEnvironment: !environmentFiles.every(isLocal),
  };
}
