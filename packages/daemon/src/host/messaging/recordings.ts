/**
 * Writes flight recordings to disk, compressed, and removes the oldest. A busy minute is several megabytes
 * uncompressed, so it is written in small parts while the engine keeps running. Because the thread is real-time,
 * writing is limited to a fifth of the time: recordings are made after a node loss, when a single-CPU machine has other
 * urgent work.
 */
import { createWriteStream, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdir, readdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGzip, gunzipSync, gzipSync } from 'node:zlib';

/** Maximum number of recordings kept. Each is at most a few megabytes. */
const recordingsMax = 8;
/** Number of lines serialized before yielding to the event loop; well under a millisecond of work. */
const linesATurn = 50;
/** After each part, sleep this many times as long as it took. */
const pauseFactor = 4;
const ending = '.jsonl.gz';

/** The file names sort chronologically. */
const pathOf = (directory: string, wall: number): string =>
  join(directory, `messaging-${new Date(wall).toISOString().replaceAll(':', '-')}${ending}`);

/** Writes a recording and returns its path. @throws if it cannot be written. */
export async function writeRecording(directory: string, lines: Iterable<string>, wall: number): Promise<string> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const path = pathOf(directory, wall);
  await pipeline(Readable.from(inParts(lines)), createGzip({ level: 1 }), createWriteStream(path, { mode: 0o600 }));
  await removeOldest(directory);
  return path;
}

/** Writes a recording synchronously, for a thread that is about to die. */
export function writeLastRecording(directory: string, lines: Iterable<string>, wall: number): string {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const path = pathOf(directory, wall);
  writeFileSync(path, gzipSync([...lines].join('\n'), { level: 1 }), { mode: 0o600 });
  return path;
}

/** @throws if the file is missing or truncated. */
export const readRecording = (path: string): readonly string[] =>
  gunzipSync(readFileSync(path)).toString('utf8').split('\n');

async function* inParts(lines: Iterable<string>): AsyncGenerator<string> {
  let part: string[] = [];
  let begin = performance.now();
  for (const line of lines) {
    part.push(line);
    if (part.length < linesATurn) continue;
    const tookMs = performance.now() - begin;
    yield `${part.join('\n')}\n`;
    part = [];
    await sleep(pauseFactor * tookMs);
    begin = performance.now();
  }
  yield part.join('\n');
}

async function removeOldest(directory: string): Promise<void> {
  const names = (await readdir(directory)).filter((name) => name.endsWith(ending)).toSorted();
  for (const name of names.slice(0, -recordingsMax)) await unlink(join(directory, name));
}
