/** Notices that the working directory, the program or the script of a command or a unit has been removed from this machine. */
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isCommandAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import type { Units } from '@systole/diagnostics/findings/unit-facts';
import { ignoreCodes } from '@systole/kernel';
import { type ConfiguredService, mountedDirectories } from '@systole/machine/units/configured-services';
import { isWithin } from '@systole/services/state/service-data';
import type { MissingSoftware } from '@systole/status/resilience/readiness';

/** Any other argument may name a file that the service creates and removes itself. */
const script = /\.(?:py|[cm]?[jt]s|rb|pl|php|sh|jar)$/u;

function launchFilesOf({ agent, parameters }: ConfiguredService, units: Units): readonly string[] {
  const { command = '', directory } = isCommandAgent(agent)
    ? Object.fromEntries(parameters)
    : (units.get(ownUnit(agent) ?? '') ?? {});
  const files = command.split(/[\s'"]+/u).filter((word, at) => script.test(word) || (at === 0 && word.includes('/')));
  return [directory ?? [], files].flat().map((path) => resolve('/', directory ?? '', path));
}

/** Undefined if the path does not exist. */
type DeviceOf = (path: string) => Promise<number | undefined>;

const systemDeviceOf: DeviceOf = (path) =>
  stat(path).then(({ dev }) => dev, ignoreCodes('ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG', 'EACCES'));

/** A path counts once it has been seen on the root file system. Any other one may be mounted only where the service runs. */
export class LaunchFileWatch {
  readonly #deviceOf: DeviceOf;
  readonly #seen = new Map<string, 'root' | 'elsewhere'>();

  constructor(deviceOf: DeviceOf = systemDeviceOf) {
    this.#deviceOf = deviceOf;
  }

  async check(services: readonly ConfiguredService[], units: Units): Promise<readonly MissingSoftware[]> {
    const volumes = mountedDirectories(services);
    const missing: MissingSoftware[] = [];
    for (const service of services)
      for (const path of launchFilesOf(service, units)) {
        // A look at a cluster volume could hang, or make its unmount fail.
        if (volumes.some((volume) => isWithin(path, volume)) || !(await this.#wasRemoved(path))) continue;
        missing.push({ what: path, resource: service.id });
        break;
      }
    return missing;
  }

  async #wasRemoved(path: string): Promise<boolean> {
    if (this.#seen.get(path) === 'elsewhere') return false;
    const device = await this.#deviceOf(path);
    if (device === undefined) return this.#seen.has(path);
    this.#seen.set(path, device === (await this.#deviceOf('/')) ? 'root' : 'elsewhere');
    return false;
  }
}
