/** Enables the append-only file without losing the snapshot's data, and repairs it after a write error. */
import { statfs } from 'node:fs/promises';
import { fullDiskBytes, now } from '../../drivers/replication/instance.ts';
import type { Info } from './info.ts';
import type { RedisServer } from './server.ts';

/** After this many rewrites have failed, another is tried only when the disk has gained free space. */
const rewritesMax = 3;

export const isAofComplete = ({ instance }: RedisServer, { aof, isLoading }: Info): boolean =>
  aof.isEnabled && !aof.isRewriting && !aof.hasWriteError && !isLoading && !instance.marks.has('aof-damaged');

/**
 * Writes the first append-only file, once the snapshot is loaded. The parameter `appendonly` changes the configuration file only when
 * that file is complete, because the next start would otherwise load a partial or an old one.
 */
export async function enableAof(server: RedisServer, info: Info): Promise<void> {
  const { instance, settings } = server;
  if (info.isLoading) return;
  const isRequested = settings.enablesAof && !settings.isAofConfigured;
  if (instance.marks.has('without-aof') || (isRequested && !info.aof.isEnabled)) {
    await server.order('CONFIG', 'SET', 'appendonly', 'yes');
    instance.marks.delete('without-aof');
  } else if (isRequested && isAofComplete(server, info))
    await instance.runAsUser(
      'sh',
      '-c',
      String.raw`printf "\nappendonly yes\n" >>"$0" && sync -d "$0"`,
      settings.config,
    );
}

/**
 * When Redis resumes writing after an error, it can leave a hole in the append-only file, which then cannot be loaded. This rewrites the
 * file from memory, and returns true once that is complete. The mark `aof-damaged` has the time at which the rewrite began. One that has
 * failed is repeated after `pauseMs`, because each attempt may fill the disk again.
 */
export async function repairAof(server: RedisServer, { aof, isLoading }: Info, pauseMs: number): Promise<boolean> {
  const { marks } = server.instance;
  const began = marks.get('aof-damaged');
  if (began === undefined) return true;
  if (aof.isEnabled && (aof.isRewriting || aof.hasWriteError || isLoading)) return false;
  if (!aof.isEnabled || (began !== '' && !aof.hasRewriteError)) {
    for (const mark of ['aof-damaged', 'aof-rewrites']) marks.delete(mark);
    return true;
  }
  if (began !== '' && now() - Number(began) < pauseMs) return false;
  const { bavail, bsize } = await statfs(server.settings.directory);
  const [attempts = 0, freeBefore = 0] = marks.get('aof-rewrites')?.split(' ').map(Number) ?? [];
  if (began !== '' && attempts >= rewritesMax && bavail * bsize < freeBefore + fullDiskBytes) return false;
  if ((await server.send(['BGREWRITEAOF'])).type !== 'answer') return false;
  marks.set('aof-damaged', String(now()));
  marks.set('aof-rewrites', `${attempts + 1} ${bavail * bsize}`);
  return false;
}
