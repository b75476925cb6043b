/** Lists the systemd units that this machine is running, or may start without the cluster. */
import { glob, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import { runFile } from '../system/run-file.ts';
import { inspectionMs } from '../system/systemctl.ts';

/** `systemctl enable` puts its links there. */
const linkDirectories = '/etc/systemd/system/*.{wants,requires,upholds}';
/** systemd keeps a link there for each unit that is running. */
const runningDirectory = '/run/systemd/units';

const types = ['service', 'socket', 'timer', 'path', 'target', 'mount', 'automount', 'swap'];

export class UnitsInUse {
  #last: { readonly stamp: string; readonly units: readonly string[] } | undefined;

  /** Undefined without systemd. It is asked only after a unit has started, stopped or been enabled. */
  async list(): Promise<readonly string[] | undefined> {
    const running = await stat(runningDirectory).catch(ignoreCodes('ENOENT'));
    if (running === undefined) return undefined;
    const enabled = (await Array.fromAsync(glob(`${linkDirectories}/*`))).map((path) => basename(path));
    const stamp = [running.ctimeMs, ...enabled].join();
    if (this.#last?.stamp !== stamp) this.#last = { stamp, units: [...enabled, ...(await loadedUnits())] };
    return this.#last.units;
  }
}

/** systemd keeps a unit loaded while it is active or has failed, and while another loaded unit refers to it, as a dependency or a trigger does. */
async function loadedUnits(): Promise<readonly string[]> {
  const options = ['--all', '--output=json', `--type=${types.join()}`];
  const { stdout } = await runFile('systemctl', ['list-units', ...options], { timeout: inspectionMs });
  const rows = JSON.parse(stdout) as readonly { readonly unit: string; readonly load: string }[];
  return rows.flatMap(({ unit, load }) => (load === 'not-found' ? [] : unit));
}
