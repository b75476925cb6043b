/**
 * Watches the working directory, program, script and environment files of each command and unit: whether they exist and are
 * accessible, and where they point.
 */
import { realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { isCommandAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import type { Units } from '@systole/diagnostics/findings/unit-facts';
import { ignoreCodes } from '@systole/kernel';
import { type ConfiguredService, mountedDirectories } from '@systole/machine/units/configured-services';
import { isWithin } from '@systole/services/state/service-data';
import type { MissingSoftware, Readiness } from '@systole/status/resilience/readiness';
import { DirectoryAccess } from './directory-access.ts';
import { onSearchPath } from './software.ts';

/** Any other argument may name a file that the service creates and removes itself. */
const script = /\.(?:py|[cm]?[jt]s|rb|pl|php|sh|jar)$/u;
/** A link to such a file selects an interpreter, and not a release of the service. */
const packaged = /^\/usr\/(?!local\/)/u;

interface LaunchFile {
  /** One of these must exist. A program without a directory may be anywhere on the search path. */
  readonly paths: readonly string[];
  /** Whether a symbolic link in its path selects a release of the service. */
  readonly isOfRelease: boolean;
  /** For a working directory, the user who must be able to enter it. */
  readonly user?: string | undefined;
}

function launchFilesOf({ agent, parameters }: ConfiguredService, units: Units): readonly LaunchFile[] {
  const unit = units.get(ownUnit(agent) ?? '');
  const own = isCommandAgent(agent) ? Object.fromEntries(parameters) : undefined;
  const { command = '', directory } = own ?? unit ?? {};
  const words = command.split(/[\s'"]+/u);
  const files = words.filter((word, at) => script.test(word) || (at === 0 && word.includes('/')));
  const [first = ''] = words;
  const isSearched = own !== undefined && /^[\w.+-]+$/u.test(first) && !/\bPATH=/u.test(own['environment'] ?? '');
  const environmentFiles = [own?.['environment_file'] || [], unit?.environmentFiles ?? []].flat();
  const user = own?.['user'] ?? (unit?.hasPlainAccess === true ? unit.user : undefined);
  return [
    ...(directory === undefined ? [] : [{ paths: [resolve('/', directory)], isOfRelease: true, user }]),
    ...files.map((path) => ({ paths: [resolve('/', directory ?? '', path)], isOfRelease: true })),
    ...(isSearched ? [{ paths: onSearchPath(first), isOfRelease: false }] : []),
    ...environmentFiles.map((path) => ({ paths: [path], isOfRelease: false })),
  ];
}

interface Location {
  readonly target: string;
  readonly isOnRoot: boolean;
}

/** Resolves symbolic links. Undefined if the path does not exist. */
type Locate = (path: string) => Promise<Location | undefined>;

async function locateExisting(path: string): ReturnType<Locate> {
  const target = await realpath(path);
  // On an overlay file system, a file reports the device of its layer.
  const directory = (await stat(target)).isDirectory() ? target : dirname(target);
  return { target, isOnRoot: (await stat(directory)).dev === (await stat('/')).dev };
}

const locateOnDisk: Locate = (path) =>
  locateExisting(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG', 'EACCES'));

/** A path counts once it has been seen on the root file system. Any other one may be mounted only where the service runs. */
export class LaunchFileWatch {
  readonly #locate: Locate;
  readonly #access: Pick<DirectoryAccess, 'isDenied'>;
  readonly #isOnRoot = new Map<string, boolean>();

  constructor(locate: Locate = locateOnDisk, access: Pick<DirectoryAccess, 'isDenied'> = new DirectoryAccess()) {
    this.#locate = locate;
    this.#access = access;
  }

  async check(
    services: readonly ConfiguredService[],
    units: Units,
    now: number,
  ): Promise<Required<Pick<Readiness, 'missing' | 'releaseLinks'>>> {
    const volumes = mountedDirectories(services);
    const missing: MissingSoftware[] = [];
    const releaseLinks: { readonly path: string; readonly target: string }[] = [];
    // Many services share an interpreter or a directory.
    const located = new Map<string, ReturnType<Locate>>();
    const locate: Locate = (path) => located.getOrInsertComputed(path, this.#locate);
    for (const service of services)
      for (const { paths, isOfRelease, user } of launchFilesOf(service, units)) {
        // A look at other storage could hang, or make its unmount fail.
        if (paths.some((path) => this.#isOnRoot.get(path) === false || volumes.some((one) => isWithin(path, one))))
          continue;
        const found = await firstExisting(paths, locate);
        if (found === undefined) {
          const what = paths.find((path) => this.#isOnRoot.has(path));
          if (what === undefined) continue;
          missing.push({ what, resource: service.id });
          break;
        }
        const { path, target, isOnRoot } = found;
        this.#isOnRoot.set(path, isOnRoot);
        if (user !== undefined && isOnRoot && (await this.#access.isDenied(user, target, now)))
          missing.push({ what: path, deniedTo: user, resource: service.id });
        const isLink = isOfRelease && isOnRoot && target !== path && !packaged.test(target);
        if (isLink && !releaseLinks.some((link) => isWithin(path, link.path))) releaseLinks.push({ path, target });
      }
    return { missing, releaseLinks };
  }
}

async function firstExisting(
  paths: readonly string[],
  locate: Locate,
): Promise<(Location & { readonly path: string }) | undefined> {
  for (const path of paths) {
    const found = await locate(path);
    if (found !== undefined) return { path, ...found };
  }
  return undefined;
}
