/**
 * Shadow copies: per-user copies of the configuration that can be edited without affecting the cluster and committed
 * later.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Cib } from '@systole/cib';
import { checkCib } from '@systole/cib/schema';
import { ignoringCodes, SystoleError } from '@systole/kernel';
import { didYouMean, noSuch } from '@systole/language/text/suggest';

/** A shadow copy and the live CIB that it was created from, which allows a three-way merge on commit. */
interface ShadowFile {
  readonly base: Cib;
  readonly cib: Cib;
}

/** The directory for the user's shell state. */
export function userDirectory(): string {
  const base = process.env['XDG_STATE_HOME'] ?? join(homedir(), '.local', 'state');
  return join(base, 'systole');
}

const directory = (): string => join(userDirectory(), 'shadow');

function fileOf(name: string): string {
  if (!/^[A-Za-z0-9_][A-Za-z0-9._-]*$/.test(name))
    throw new SystoleError('invalid', `invalid shadow copy name "${name}"; use letters, digits, "-" and "_"`);
  return join(directory(), `${name}.json`);
}

export const shadowNames = (): readonly string[] =>
  (ignoringCodes(['ENOENT'], () => readdirSync(directory())) ?? [])
    .filter((file) => file.endsWith('.json'))
    .map((file) => file.slice(0, -'.json'.length))
    .toSorted();

function read(name: string): ShadowFile {
  let text: string;
  try {
    text = readFileSync(fileOf(name), 'utf8');
  } catch (error) {
    if (error instanceof SystoleError) throw error;
    throw new SystoleError('notFound', `there is no shadow copy "${name}"${didYouMean(name, shadowNames())}`, {
      cause: error,
    });
  }
  const file = JSON.parse(text) as ShadowFile;
  const checked = checkCib(file.cib);
  if (!checked.ok)
    throw new SystoleError('invalid', `the shadow copy "${name}" is corrupt: ${checked.error[0]?.message ?? ''}`);
  return file;
}

export const readShadow = (name: string): Cib => read(name).cib;
export const readShadowBase = (name: string): Cib => read(name).base;

export function createShadow(name: string, cib: Cib, base: Cib, mayReplace: boolean): void {
  if (!mayReplace && shadowNames().includes(name))
    throw new SystoleError('refused', `the shadow copy "${name}" already exists; remove it with cib delete ${name}`);
  save(name, { base, cib });
}

export function writeShadow(name: string, cib: Cib): void {
  save(name, { base: read(name).base, cib });
}

function save(name: string, file: ShadowFile): void {
  mkdirSync(directory(), { recursive: true, mode: 0o700 });
  writeFileSync(fileOf(name), JSON.stringify(file), { mode: 0o600 });
}

export function deleteShadow(name: string): void {
  if (!shadowNames().includes(name)) throw noSuch('shadow copy', name, shadowNames());
  rmSync(fileOf(name));
}
