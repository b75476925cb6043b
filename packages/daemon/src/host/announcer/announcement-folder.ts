/**
 * The daemon's part of announcing: a folder where agents say what is to be announced, one file each. An agent's start is part
 * of every failover's outage, and writing a file starts no process.
 */
import { mkdirSync, readdirSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '@systole/linux/system/error-text';
import { packetSockets } from '@systole/linux/native/packet-socket';
import type { Logger } from '@systole/linux/system/log';
import { Announcer } from './announcer.ts';

/** Serves the folder as long as the program runs. Answers with whether it can. */
export async function serveAnnouncements(folder: string, log: Logger): Promise<boolean> {
  const cannot = (problem: string): false => {
    const text = `the daemon cannot announce addresses that move, their agents have to: ${problem}`;
    log.info({ event: 'announcer.absent' }, text);
    return false;
  };
  const { calls: sockets, problem } = await packetSockets();
  if (sockets === undefined) return cannot(problem);
  const announcer = new Announcer('daemon', sockets, (address, finding) => {
    log.warn({ event: 'address.problem', address }, finding);
  });
  const follow = (name: string, isKnown: boolean): void => {
    if (name.endsWith('.finding')) return;
    announcer.follow(join(folder, name), isKnown).catch((error: unknown) => {
      log.error({ event: 'announcer.failed', err: error }, `what ${name} has found out is lost: ${errorText(error)}`);
    });
  };
  try {
    mkdirSync(folder, { recursive: true });
    const watcher = watch(folder, (_, name) => name !== null && follow(name, false));
    watcher.on('error', (error) => log.error({ event: 'announcer.failed', err: error }, 'no address is announced'));
    for (const name of readdirSync(folder)) follow(name, true);
    // Where the folder was removed since and made anew there is no such mark, and the new folder is not watched.
    writeFileSync(join(folder, '.served'), '');
    return true;
  } catch (error) {
    return cannot(errorText(error));
  }
}
