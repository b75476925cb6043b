/**
 * Reads text files that may be compressed with gzip or bzip2, as the policy engine inputs of Systole and Pacemaker are.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { SystoleError, withErrorContext } from '@systole/kernel';
import { decodeText } from '@systole/language/text/decode';
import { readStandardInput, type Terminal } from './terminal.ts';

/** Limit on the decompressed size; larger than any CIB. */
const bytesMax = 256 * 1024 * 1024;

/**
 * `-` is standard input. @throws SystoleError `notFound` if the file cannot be read, `invalid` if it cannot be
 * decompressed.
 */
export function readPacked(path: string): string {
  const bytes = readBytes(path);
  if (bytes[0] === 0x1f && bytes[1] === 0x8b) return decodeText(gunzipped(bytes, path), path);
  if (bytes.subarray(0, 3).toString('latin1') === 'BZh') return decodeText(bunzipped(bytes, path), path);
  return decodeText(bytes, path);
}

export function readBytes(path: string): Buffer {
  return withErrorContext('notFound', `cannot read ${path}`, () =>
    path === '-' ? readStandardInput() : readFileSync(path),
  );
}

function gunzipped(bytes: Buffer, path: string): Buffer {
  return withErrorContext('invalid', `${path} is corrupt`, () => gunzipSync(bytes, { maxOutputLength: bytesMax }));
}

function bunzipped(bytes: Buffer, path: string): Buffer {
  const { status, stdout, stderr, error } = spawnSync('bzip2', ['-dc'], { input: bytes, maxBuffer: bytesMax });
  if (status === 0) return stdout;
  throw new SystoleError('invalid', `cannot decompress ${path} with bzip2: ${error?.message ?? stderr.toString()}`);
}

/** Reads a text file that is not compressed. */
export const readTextFile = (path: string): string => decodeText(readBytes(path), path);

/** Like `readPacked`, but reads `-` through the terminal. */
export const readFileOrInput = (terminal: Terminal, path: string): string =>
  path === '-' ? terminal.readInput() : readPacked(path);
