/**
 * Compares the interfaces that users and other releases rely on (fields, types, words, bytes) with their JSON
 * recordings in `recorded/`. A release may add to them. It must not remove or change anything, because a script, a
 * stored file or an older node depends on it.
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

const isRecording = process.env['RECORD'] === '1';

/** Checks `now` against the recording in `NAME.json`. @param reader - Who would break if something were removed. */
export function expectKept(name: string, now: unknown, reader: string, { isInput = false } = {}): void {
  // Compare the serialized form, which has no undefined fields.
  const seen = JSON.parse(JSON.stringify(now)) as Json;
  const before = recorded(name);
  const isFirst = Object.keys(before).length === 0;
  const { broken, added } = compare(before, seen, { isInput: isInput && !isFirst });
  expect(
    broken,
    `This breaks ${reader}. Restore it: internal names may change, but released interfaces may not. If it must change, keep the ` +
      `old form beside the new one. Only if it never worked, correct test/released/recorded/${name}.json by hand and note that in CHANGELOG.md`,
  ).toEqual([]);
  if (isRecording) writeFileSync(pathOf(name), `${JSON.stringify(seen, undefined, 2)}\n`);
  else
    expect(added, 'This is an addition, which is allowed. Record it: RECORD=1 npm test -- test/released').toEqual([]);
}
