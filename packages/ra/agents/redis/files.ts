/** What the agent stores in Redis's data directory: the position of the append-only file, and data that replication would replace. */
import type { Stats } from 'node:fs';
import { readdir, stat, statfs } from 'node:fs/promises';
import { byCodeUnit, ignoreCodes } from '@systole/kernel';
import { fullDiskBytes, readOwnedFile } from '../../drivers/replication/instance.ts';
import type { RedisData } from '../../src/replication/redis-position.ts';
import { type Kept, keptDataSetsMax } from '../../src/replication/rejoin.ts';
import type { Info } from './info.ts';
import type { RedisServer } from './server.ts';

/** Holds the data of a former primary, whose last writes the guarantee does not cover. */
const lastFailover = 'systole-last-failover';

export const statIfPresent = (path: string): Promise<Stats | undefined> =>
  stat(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'EACCES'));

const positionFile = ({ settings }: RedisServer): string => `${settings.directory}/systole-position`;

/** Redis 7 counts its first base file only after a restart. Earlier versions have one file, and no manifest. */
const aofBytes = ({ aof }: Info, manifest: Stats | undefined): number => aof.bytes - (manifest ? aof.baseBytes : 0);

/** Stores the position beside the append-only file, with that file's size, unless the file may lack data. */
export async function storePosition(server: RedisServer, isDurable: boolean): Promise<void> {
  const { info, instance, settings } = server;
  if (info?.aof.isEnabled !== true) return;
  const path = positionFile(server);
  const text = `${info.lineage} ${info.offset} ${info.keys}\n${aofBytes(info, await statIfPresent(settings.manifest))}`;
  if (!info.aof.isRewriting && !info.cannotSave && !info.isLoading && (await readOwnedFile(path))?.trim() !== text)
    await instance.attempt(
      `write ${path}`,
      instance.runAsUser('sh', '-c', 'echo "$2" >"$1.new" && mv "$1.new" "$1"', 'sh', path, text),
    );
  if (isDurable && (await statIfPresent(path)))
    await instance.attempt(`flush ${path}`, instance.run(['sync', '-d', path, settings.directory]));
}

/** For a start without the append-only file. The position would otherwise vouch for the next one, which may hold an old snapshot. */
export async function discardPosition(server: RedisServer): Promise<void> {
  const [path, { instance, settings }] = [positionFile(server), server];
  if (await statIfPresent(path))
    await instance.runAsUser('sh', '-c', 'rm -f "$0" && sync -d "$1"', path, settings.directory);
}

/** The stored position, plus the bytes that the append-only file has gained since. A rewrite makes those unknown. */
export async function storedPosition(server: RedisServer, info: Info): Promise<RedisData['stored']> {
  const path = positionFile(server);
  const text = info.aof.isEnabled ? await readOwnedFile(path) : undefined;
  const [, lineage, offset, keys, bytes] = /^(\S+) (\d+) (\d+)\n(\d+)?/u.exec(text ?? '') ?? [];
  if (lineage === undefined) return undefined;
  const [manifest, stored] = await Promise.all([statIfPresent(server.settings.manifest), statIfPresent(path)]);
  const isRewritten = (manifest?.mtimeMs ?? 0) > (stored?.mtimeMs ?? 0);
  const appended = bytes === undefined || isRewritten ? 0 : Math.max(0, aofBytes(info, manifest) - Number(bytes));
  return { lineage, offset: Number(offset) + appended, keys: Number(keys) };
}

async function keptPaths(directory: string): Promise<readonly string[]> {
  const names = (await readdir(directory)).filter((name) => /^systole-kept-.*Z$/u.test(name));
  return names.toSorted(byCodeUnit).map((name) => `${directory}/${name}`);
}

/** Redis replaces its files instead of overwriting them, so hard links preserve them. Throws if they have not been kept. */
export async function keepFiles({ instance, settings }: RedisServer, kind: Kept, primary: string): Promise<void> {
  const { directory, snapshotFile, aofDirectory, aofFile } = settings;
  const files: string[] = [];
  for (const path of [snapshotFile, aofDirectory, aofFile]) if (await statIfPresent(path)) files.push(path);
  if (files.length === 0) return;
  if (kind === 'dataset' && (await keptPaths(directory)).length >= keptDataSetsMax)
    throw new Error(
      `${keptDataSetsMax} earlier data sets are already kept; delete or move one of ${directory}/systole-kept-*`,
    );
  // The primary's data must fit beside these files, and then be saved once more.
  const { bavail, bsize } = await statfs(directory);
  if (!(bavail * bsize > 2 * (await instance.sizeOf(files)) + fullDiskBytes))
    throw new Error(`there is no room to keep it in ${directory}; free some space, or move its files away`);
  const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/gu, '');
  const target = `${directory}/${kind === 'writes' ? lastFailover : `systole-kept-${time}`}`;
  const replaced = await statIfPresent(target);
  // All attempts share one draft, so that failed ones do not accumulate.
  const script =
    'set -e; draft=${0%/*}/systole-keeping; rm -rf "$draft"; mkdir "$draft"; cp -al "$@" "$draft"; rm -rf "$0"; mv "$draft" "$0"';
  await instance.runAsUser('sh', '-c', script, target, ...files);
  await instance.run(['sync', '-d', directory]);
  if (replaced) instance.call.log(`replaced ${target} from ${replaced.mtime.toISOString()}: only the last one is kept`);
  instance.call.log(`${primary} may lack some of this server's data, which is kept in ${target}`);
}

export async function reportKept({ instance, settings: { directory } }: RedisServer): Promise<void> {
  const writes = (await statIfPresent(`${directory}/${lastFailover}`)) ? [`${directory}/${lastFailover}`] : [];
  await instance.reportKept(`redis-kept-${instance.resource}`, [...(await keptPaths(directory)), ...writes]);
}
