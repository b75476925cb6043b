/** Reads the state of systemd units. systemctl is run only when the unit directories have changed, or every few minutes. */
import { existsSync, statSync } from 'node:fs';
import { inspectUnits, type Units } from '@systole/diagnostics/findings/unit-facts';
import { inspectionMs, systemctlOutput } from '../system/systemctl.ts';

const rereadMs = 300_000;

/** `timeoutMs` applies to each run of systemctl. */
export const queryUnits = (names: readonly string[], timeoutMs: number): Promise<Units> =>
  inspectUnits(names, (...args) => systemctlOutput(timeoutMs, ...args));

export class UnitWatch {
  readonly #directories: readonly string[];
  #key = '';
  #revision = '';
  #validUntil = 0;
  #units: Units = new Map();

  constructor(unitDirectories: readonly string[]) {
    // Every daemon-reload re-creates the generators' directory.
    this.#directories = [...unitDirectories, '/etc/systemd/system/multi-user.target.wants', '/run/systemd/generator'];
  }

  /** Empty on a machine without systemd. A new `revision` also causes a query. */
  async read(names: readonly string[], now: number, revision = ''): Promise<Units> {
    if (!existsSync('/run/systemd/system')) return new Map();
    const key = JSON.stringify([
      names,
      this.#directories.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs),
    ]);
    if (key === this.#key && revision === this.#revision && now < this.#validUntil) return this.#units;
    const units = await queryUnits(names, inspectionMs);
    // systemd reloads shortly after its files change, so a change is read twice.
    this.#validUntil = key === this.#key && units.size > 0 ? now + rereadMs : now;
    this.#key = key;
    this.#revision = revision;
    this.#units = units;
    return units;
  }
}
