import { chmod, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readKeyRing, readKeys, writeKeyRing } from '../../src/configuration/key-file.ts';

let directory: string;
let path: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'key-'));
  path = join(directory, 'key');
});
afterEach(() => rm(directory, { recursive: true }));

const write = (content: string): Promise<void> => writeFile(path, content, { mode: 0o600 });
const hex = (digit: string): string => digit.repeat(64);

describe('the key file', () => {
  test('encrypts with the first key and accepts all keys', async () => {
    await write(`# of spring\n2:${hex('a')}\n1:${hex('b')}\n`);
    const keys = await readKeys(path);
    expect(keys.map(({ id, primary, key }) => [id, primary, key.length])).toEqual([
      [2, true, 32],
      [1, false, 32],
    ]);
  });

  test('is rejected if other users can read it', async () => {
    await write(hex('a'));
    await chmod(path, 0o640);
    await expect(readKeys(path)).rejects.toThrow(/chmod 600/);
  });

  test.for([
    ['', /contains no key/],
    ['abc', /not 64 hexadecimal digits/],
    [`${hex('a')}\n${hex('b')}`, /same id/],
  ] as const)('is rejected if it contains %j', async ([content, message]) => {
    await write(content);
    await expect(readKeys(path)).rejects.toThrow(message);
  });

  test('is reported as missing, with instructions for creating it', async () => {
    await expect(readKeys(path)).rejects.toThrow(/systole key generate/);
  });

  test('stores the key ring and a rotation in progress, readable only by its owner', async () => {
    const key = (id: number, primary: boolean) => ({ id, primary, key: new Uint8Array(32).fill(id) });
    const rotation = { to: 2, print: '0a1b2c3d', number: 41, without: ['n3', 'n4'] };
    await write(hex('a'));
    await writeKeyRing(path, { keys: [key(1, false), key(2, true)], rotation });
    const ring = await readKeyRing(path);
    expect(ring.rotation).toEqual(rotation);
    expect(ring.keys.map(({ id, primary }) => [id, primary])).toEqual([
      [2, true],
      [1, false],
    ]);
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    expect(await readdir(directory)).toEqual(['key']);

    await writeKeyRing(path, { keys: [key(2, true)] });
    expect(await readFile(path, 'utf8')).toBe(`2:${'02'.repeat(32)}\n`);
    expect((await readKeyRing(path)).rotation).toBeUndefined();
  });

  test('is loaded without its rotation if that refers to a missing key', async () => {
    await write(`#systole rotation to=9 print=0a1b2c3d number=1 without=\n1:${hex('a')}\n`);
    expect((await readKeyRing(path)).rotation).toBeUndefined();
  });

  test('is left unchanged if writing fails', async () => {
    const missing = join(directory, 'gone', 'key');
    await expect(writeKeyRing(missing, { keys: [] })).rejects.toThrow(/ENOENT/);
  });
});
