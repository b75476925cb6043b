/** Reads the state of systemd units. systemctl is run only when the unit directories have changed, or every few minutes. */
import { existsSync, statSync } from 'node:fs';
import { systemctlOutput } from '../takeover/systemctl.ts';

interface UnitState {
  /** False if the unit does not exist, is masked or cannot be parsed. */
  readonly isLoaded: boolean;
  /** `enabled`, `disabled`, `static`, … */
  readonly fileState: string;
  /** The absolute path of the program that it starts, if any. */
  readonly program?: string;
}

export type UnitStates = ReadonlyMap<string, UnitState>;

const rereadMs = 300_000;
const validName = /^[\w:.\\-]+(?:@[\w:.\\@-]+)?\.\w+$/;

export class UnitWatch {
  readonly #directories: readonly string[];
  #key = '';
  #validUntil = 0;
  #states: UnitStates = new Map();

  constructor(unitDirectories: readonly string[]) {
    this.#directories = [...unitDirectories, '/etc/systemd/system/multi-user.target.wants'];
  }

  /** Empty on a machine without systemd. */
  async read(units: readonly string[], now: number): Promise<UnitStates> {
    if (!existsSync('/run/systemd/system')) return new Map();
    const names = [...new Set(units)].filter((unit) => validName.test(unit));
    const key = JSON.stringify([
      names,
      this.#directories.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs),
    ]);
    if (key === this.#key && now < this.#validUntil) return this.#states;
    const output = await systemctlOutput('show', '--property=LoadState,UnitFileState,ExecStart', '--', ...names);
    // systemd reloads shortly after its files change, so a change is read twice.
    this.#validUntil = key === this.#key ? now + rereadMs : now;
    this.#key = key;
    this.#states = parseUnits(names, output);
    return this.#states;
  }
}

/** `systemctl show` prints one paragraph for each unit, in order. Anything else means that systemd did not respond. */
export function parseUnits(names: readonly string[], output: string): UnitStates {
  const paragraphs = output.split('\n\n').filter((text) => text.includes('LoadState='));
  if (paragraphs.length !== names.length) return new Map();
  return new Map(
    names.map((name, index) => {
      const text = paragraphs[index] ?? '';
      const program = /^ExecStart=\{ path=(\/\S+) ;.*ignore_errors=no/m.exec(text)?.[1];
      const fileState = /^UnitFileState=(.*)$/m.exec(text)?.[1] ?? '';
      return [
        name,
        { isLoaded: /^LoadState=loaded$/m.test(text), fileState, ...(program === undefined ? {} : { program }) },
      ];
    }),
  );
}
