/** Parses `ldirectord.cf`: global `name = value` lines, and `virtual` sections whose settings are indented. */
import { malformed, type Place } from '../report.ts';

export interface Setting extends Place {
  readonly name: string;
  /** Without the enclosing quotes. */
  readonly value: string;
}

/** Settings that record whether the import has read them, so that it can report all others. */
export class Section {
  readonly #settings: Setting[] = [];
  readonly #used = new Set<string>();
  readonly #defaults: Section | undefined;

  constructor(defaults?: Section) {
    this.#defaults = defaults;
  }

  add(setting: Setting): void {
    this.#settings.push(setting);
  }

  /** The section's own settings of these names. */
  all(...names: readonly string[]): readonly Setting[] {
    for (const name of names) this.#used.add(name);
    return this.#settings.filter(({ name }) => names.includes(name));
  }

  /** The last setting of these names, or else the global one. */
  get(...names: readonly string[]): Setting | undefined {
    const inherited = this.#defaults?.get(...names);
    return this.all(...names).at(-1) ?? inherited;
  }

  number(name: string): number | undefined {
    const setting = this.get(name);
    if (setting === undefined) return undefined;
    if (!/^\d{1,9}$/.test(setting.value)) throw malformed(setting, `${name} must be an integer`);
    return Number(setting.value);
  }

  choice(name: string, choices: readonly string[]): string | undefined {
    const setting = this.get(name);
    const value = setting?.value.toLowerCase();
    if (setting === undefined || choices.includes(value ?? '')) return value;
    throw malformed(setting, `${name} must be one of ${choices.join(', ')}`);
  }

  get unused(): readonly Setting[] {
    return this.#settings.filter(({ name }) => !this.#used.has(name));
  }
}

export interface Virtual {
  /** The `virtual` line. */
  readonly header: Setting;
  readonly section: Section;
}

export function parse(
  file: string,
  text: string,
): { readonly globals: Section; readonly virtuals: readonly Virtual[] } {
  const globals = new Section();
  const virtuals: Virtual[] = [];
  let current: Section | undefined;
  for (const [index, raw] of text
    .replace(/^\uFEFF/, '')
    .split(/\r\n?|\n/)
    .entries()) {
    if (/^\s*(?:#|$)/.test(raw)) continue;
    const place = { file, line: index + 1 };
    const [, indent, name, rest = ''] = /^(\s*)([A-Za-z]\w*)\s*(?:=\s*(.*))?$/.exec(raw) ?? [];
    if (name === undefined || /[^\P{Cc}\t]/u.test(raw))
      throw malformed(place, 'expected NAME = VALUE; is this an ldirectord configuration file?');
    const value = /^"(.*)"\s*(?:#.*)?$/.exec(rest)?.[1] ?? rest.replace(/\s+#[^"]*$/, '').trim();
    if (rest.startsWith('"') && !rest.includes('"', 1)) throw malformed(place, 'a double quote is not closed');
    const setting = { ...place, name, value };
    if (name === 'virtual' || name === 'virtual6') {
      current = new Section(globals);
      virtuals.push({ header: setting, section: current });
    } else if (indent !== '' && current !== undefined) {
      current.add(setting);
    } else if (sectionOnly.has(name)) {
      throw malformed(place, `${name} must be indented below a "virtual" line`);
    } else {
      current = undefined;
      globals.add(setting);
    }
  }
  if (virtuals.length === 0)
    throw malformed({ file, line: 1 }, 'no "virtual" section found; is this an ldirectord configuration file?');
  return { globals, virtuals };
}

const sectionOnly = new Set([
  'real',
  'real6',
  'service',
  'checktype',
  'checkport',
  'request',
  'receive',
  'scheduler',
  'persistent',
  'protocol',
]);
