import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { StoredInput } from '@systole/api';
import { emptyCib } from '@systole/cib';
import { afterEach, expect, test } from 'vitest';
import { InputStore, listInputs, readInput } from '../../../src/host/policy/policy-inputs.ts';
import { runWithFullDisk } from '../storage/full-disk.ts';

const directories: string[] = [];
afterEach(() => {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function newDirectory(): string {
  const parent = mkdtempSync(join(tmpdir(), 'systole-inputs-'));
  directories.push(parent);
  return join(parent, 'policy-inputs');
}

const input = (number: number, cause = 'a test'): StoredInput => ({
  format: 'systole-input/1',
  transition: `tr_${String(number).padStart(8, '-_')}`,
  number,
  node: 'n1',
  at: 1_767_225_600_123 + number,
  cause,
  release: '0.1.0',
  decision: 'x',
  cib: emptyCib,
});

const numbers = async (directory: string): Promise<readonly number[]> =>
  (await listInputs(directory)).map(({ number }) => number);

const large = { countMax: 100, bytesMax: 1_000_000 };

test('saved inputs are listed oldest first, round-trip, and are readable only by their owner', async () => {
  const directory = newDirectory();
  const store = new InputStore(directory, large);
  await Promise.all([store.keep(input(7)), store.keep(input(8))]);

  const [first, second] = await listInputs(directory);
  expect(first).toMatchObject({ transition: input(7).transition, number: 7, at: input(7).at, serial: 1 });
  expect(second).toMatchObject({ number: 8, serial: 2 });
  expect(await readInput(directory, input(7).transition)).toEqual(input(7));
  expect(await readInput(directory, 'tr_elsewhere')).toBeUndefined();
  const [name = ''] = readdirSync(directory);
  expect(name).toBe('00000001_2026-01-01T00-00-00.130Z_7_tr_-_-_-_-7.json.gz');
  expect(statSync(join(directory, name)).mode & 0o777).toBe(0o600);
  expect(statSync(join(directory, name)).size).toBe(first?.bytes);
  expect(JSON.parse(execFileSync('gzip', ['-dc', join(directory, name)], { encoding: 'utf8' }))).toEqual(input(7));
});

test('the oldest are deleted beyond the count limit, including those of a previous run, regardless of the clock', async () => {
  const directory = newDirectory();
  const first = new InputStore(directory, { ...large, countMax: 3 });
  for (const number of [5, 6, 7, 8]) await first.keep(input(number));
  expect(await numbers(directory)).toEqual([6, 7, 8]);

  const second = new InputStore(directory, { ...large, countMax: 3 });
  await second.keep({ ...input(1), at: 1000 });
  expect(await numbers(directory)).toEqual([7, 8, 1]);
});

test('the oldest are deleted beyond the size limit; a single oversized input is rejected and evicts nothing', async () => {
  const directory = newDirectory();
  await new InputStore(directory, large).keep(input(1));
  const [{ bytes } = { bytes: 0 }] = await listInputs(directory);
  const store = new InputStore(directory, { countMax: 100, bytesMax: 3 * bytes + 20 });
  for (const number of [2, 3, 4, 5]) await store.keep(input(number));
  expect(await numbers(directory)).toEqual([3, 4, 5]);

  const noise = Array.from({ length: 2000 }, (_, index) => Math.imul(index, 2_654_435_761).toString(36)).join('');
  await expect(store.keep(input(6, noise))).rejects.toThrow(/policy_inputs\.bytes/);
  expect(await numbers(directory)).toEqual([3, 4, 5]);
});

test('with a count of zero nothing is saved and no directory is created', async () => {
  const directory = newDirectory();
  await new InputStore(directory, { ...large, countMax: 0 }).keep(input(1));
  expect(await listInputs(directory)).toEqual([]);
  expect(readdirSync(join(directory, '..'))).toEqual([]);
});

test('after a power failure, temporary files are removed and a torn input is reported as damaged without affecting others', async () => {
  const directory = newDirectory();
  await new InputStore(directory, large).keep(input(1));
  const [name = ''] = readdirSync(directory);
  const torn = name
    .replace('00000001', '00000002')
    .replace('_1_', '_2_')
    .replace(/.\.json/, '2.json');
  writeFileSync(join(directory, torn), readFileSync(join(directory, name)).subarray(0, 40));
  writeFileSync(join(directory, `${name.replace('00000001', '00000003')}.new`), 'half');

  await new InputStore(directory, large).keep(input(3));
  expect(await numbers(directory)).toEqual([1, 2, 3]);
  expect(readdirSync(directory).filter((each) => each.endsWith('.new'))).toEqual([]);
  await expect(readInput(directory, input(2).transition)).rejects.toThrow(/cannot be read/);
  expect(await readInput(directory, input(3).transition)).toEqual(input(3));
});

test('a failed write is reported and leaves no file, and the next write is attempted', async () => {
  const directory = newDirectory();
  writeFileSync(directory, 'no folder');
  const store = new InputStore(directory, large);
  await expect(store.keep(input(1))).rejects.toThrow(/EEXIST|ENOTDIR/);
  rmSync(directory);
  await store.keep(input(2));
  expect(await numbers(directory)).toEqual([2]);

  const half = newDirectory();
  mkdirSync(half, { recursive: true });
  const noise = JSON.stringify(
    input(9, Array.from({ length: 500 }, (_, index) => Math.imul(index, 2_654_435_761).toString(36)).join('')),
  );
  const said = await runWithFullDisk(`
    import { InputStore } from '${new URL('../../../src/host/policy/policy-inputs.ts', import.meta.url).href}';
    process.on('SIGXFSZ', () => {});
    const store = new InputStore('${half}', ${JSON.stringify(large)});
    await store.keep(${JSON.stringify(input(1))});
    await store.keep(${noise}).catch((error) => console.log(error.code));
    await store.keep(${JSON.stringify(input(2))});
  `);
  expect(said.trim()).toBe('EFBIG');
  expect(await numbers(half)).toEqual([1, 2]);
  expect(readdirSync(half)).toHaveLength(2);
});

test('inputs that a slow disk cannot keep up with are rejected instead of accumulating in memory', async () => {
  const store = new InputStore(newDirectory(), large);
  const kept = await Promise.allSettled(Array.from({ length: 20 }, (_, index) => store.keep(input(index))));
  expect(kept.filter(({ status }) => status === 'fulfilled')).toHaveLength(8);
  await store.keep(input(21));
});
