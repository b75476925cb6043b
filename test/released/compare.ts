/**
 * Compares interfaces (fields, types, words, bytes) with their JSON recordings in `recorded/`.
 *
 *   RECORD=1         records additions to what the manual documents
 *   RECORD=break     also records removals and changes, which need an upgrade step in the changelog
 *   RECORD=release   also records the internal formats, which are otherwise those of the previous release
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { expect } from 'vitest';

export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };
type Fields = { readonly [name: string]: Json };

export interface Differences {
  /** Removed or changed, which breaks somebody's program or file. */
  readonly broken: readonly string[];
  readonly added: readonly string[];
}

const isFields = (value: Json | undefined): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const brief = (value: Json): string => {
  const text = JSON.stringify(value);
  return text.length > 80 ? `${text.slice(0, 79)}…` : text;
};

/**
 * Names that end in `?` are optional for the writer (`fields.ts`). Making a field optional or adding an optional field
 * is an addition. With `isInput`, a new required field is breaking, because existing writers omit it.
 */
export function compare(recorded: Json, now: Json, { isInput = false, place = '' } = {}): Differences {
  const broken: string[] = [];
  const added: string[] = [];
  const follow = (before: Json, after: Json, name: string): void => {
    const inner = compare(before, after, { isInput, place: `${place}/${name}` });
    broken.push(...inner.broken);
    added.push(...inner.added);
  };
  if (isFields(recorded) && isFields(now)) {
    for (const [name, before] of Object.entries(recorded)) {
      const after = now[name];
      const loosened = now[`${name}?`];
      if (after !== undefined) follow(before, after, name);
      else if (loosened === undefined) broken.push(`${place}/${name} was removed; it was ${brief(before)}`);
      else {
        added.push(`${place}/${name} is optional now`);
        follow(before, loosened, `${name}?`);
      }
    }
    for (const [name, after] of Object.entries(now)) {
      if (name in recorded || (name.endsWith('?') && name.slice(0, -1) in recorded)) continue;
      const isNeeded = isInput && !name.endsWith('?');
      (isNeeded ? broken : added).push(`${place}/${name} is new${isNeeded ? ' and required' : ''}: ${brief(after)}`);
    }
  } else if (Array.isArray(recorded) && Array.isArray(now) && recorded.length === now.length) {
    for (const [index, before] of (recorded as readonly Json[]).entries())
      follow(before, now[index] as Json, `${index}`);
  } else if (JSON.stringify(recorded) !== JSON.stringify(now)) {
    broken.push(`${place} was ${brief(recorded)} and is ${brief(now)}`);
  }
  return { broken, added };
}

const pathOf = (name: string): string => join(import.meta.dirname, 'recorded', `${name}.json`);

/** The contents of `NAME.json`, or nothing if it has not been recorded yet. */
export const recorded = (name: string): Fields =>
  existsSync(pathOf(name)) ? (JSON.parse(readFileSync(pathOf(name), 'utf8')) as Fields) : {};

const mode = process.env['RECORD'] ?? '';

/** Compares the serialized form, which has no undefined fields. */
const serialized = (value: unknown): Json => JSON.parse(JSON.stringify(value)) as Json;

const record = (name: string, value: Json): void =>
  writeFileSync(pathOf(name), `${JSON.stringify(value, undefined, 2)}\n`);

/** Checks a documented interface against `NAME.json`. @param reader - Who would break if something were removed. */
export function expectKept(name: string, now: unknown, reader: string, { isInput = false } = {}): void {
  const seen = serialized(now);
  if (mode === 'break') return record(name, seen);
  const before = recorded(name);
  const isFirst = Object.keys(before).length === 0;
  const { broken, added } = compare(before, seen, { isInput: isInput && !isFirst });
  expect(
    broken,
    `This breaks ${reader}. If users gain from it, add the upgrade step to CHANGELOG.md, and run: RECORD=break npm test -- test/released`,
  ).toEqual([]);
  if (mode === '1' || mode === 'release') record(name, seen);
  else
    expect(added, 'This is an addition, which is allowed. Record it: RECORD=1 npm test -- test/released').toEqual([]);
}

/** Checks an internal format against that of the previous release in `NAME.json`. Additions need no recording. */
export function expectCompatible(name: string, now: unknown): void {
  const seen = serialized(now);
  if (mode === 'release') return record(name, seen);
  expect(
    compare(recorded(name), seen).broken,
    `The previous release reads this during a rolling upgrade, or after a downgrade. If it does not need the field, delete that from test/released/recorded/${name}.json`,
  ).toEqual([]);
}
