/** Watches the working directory, the program and the script of each command and unit: whether they exist, and where they point. */
import { realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { isCommandAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import type { Units } from '@systole/diagnostics/findings/unit-facts';
import { ignoreCodes } from '@systole/kernel';
import { type ConfiguredService, mountedDirectories } from '@systole/machine/units/configured-services';
import { isWithin } from '@systole/services/state/service-data';
import type { MissingSoftware, Readiness } from '@systole/status/resilience/readiness';

/** Any other argument may name a file that the service creates and removes itself. */
const script = /\.(?:py|[cm]?[jt]s|rb|pl|php|sh|jar)$/u;
/** A link to such a file selects an interpreter, and not a release of the service. */
const packaged = /^\/usr\/(?!local\/)/u;

function launchFilesOf({ agent, parameters }: ConfiguredService, units: Units): readonly string[] {
  const { command = '', directory } = isCommandAgent(agent)
    ? Object.fromEntries(parameters)
    : (units.get(ownUnit(agent) ?? '') ?? {});
  const files = command.split(/[\s'"]+/u).filter((word, at) => script.test(word) || (at === 0 && word.includes('/')));
  return [directory ?? [], files].flat().map((path) => resolve('/', directory ?? '', path));
}

/** Resolves symbolic links. Undefined if the path does not exist. */
type Locate = (path: string) => Promise<{ readonly target: string; readonly isOnRoot: boolean } | undefined>;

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
  readonly #isOnRoot = new Map<string, boolean>();

  constructor(locate: Locate = locateOnDisk) {
    this.#locate = locate;
  }

  async check(
    services: readonly ConfiguredService[],
    units: Units,
  ): Promise<Required<Pick<Readiness, 'missing' | 'releaseLinks'>>> {
    const volumes = mountedDirectories(services);
    const missing: MissingSoftware[] = [];
    const releaseLinks: { readonly path: string; readonly target: string }[] = [];
    for (const service of services)
      for (const path of launchFilesOf(service, units)) {
        // A look at other storage could hang, or make its unmount fail.
        if (this.#isOnRoot.get(path) === false || volumes.some((volume) => isWithin(path, volume))) continue;
        const found = await this.#locate(path);
        if (found !== undefined) {
          const { target, isOnRoot } = found;
          this.#isOnRoot.set(path, isOnRoot);
          const isCovered = releaseLinks.some((link) => isWithin(path, link.path));
          if (isOnRoot && target !== path && !packaged.test(target) && !isCovered) releaseLinks.push({ path, target });
        } else if (this.#isOnRoot.has(path)) {
          missing.push({ what: path, resource: service.id });
          break;
        }
      }
    return { missing, releaseLinks };
  }
}
