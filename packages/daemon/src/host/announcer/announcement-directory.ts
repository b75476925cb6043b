/**
 * Watches the directory in which agents request address announcements, one file per address. Starting an address is
 * part of every failover's downtime, and writing a file is faster than starting a process.
 */
import { mkdirSync, readdirSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '@systole/linux/system/error-text';
import { packetSockets } from '@systole/linux/native/packet-socket';
import type { Logger } from '@systole/linux/system/log';
import { Announcer } from './announcer.ts';

/** Serves the directory for as long as the process runs. Returns false if announcing is not possible. */
export async function serveAnnouncements(directory: string, log: Logger): Promise<boolean> {
  const cannot = (problem: string): false => {
    const text = `the daemon cannot announce floating IP addresses, so their agents will do it: ${problem}`;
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
    announcer.follow(join(directory, name), isKnown).catch((error: unknown) => {
      log.error(
        { event: 'announcer.failed', err: error },
        `could not record the announcement result for ${name}: ${errorText(error)}`,
      );
    });
  };
  try {
    mkdirSync(directory, { recursive: true });
    const watcher = watch(directory, (_, name) => name !== null && follow(name, false));
    watcher.on('error', (error) =>
      log.error({ event: 'announcer.failed', err: error }, 'addresses are no longer being announced'),
    );
    for (const name of readdirSync(directory)) follow(name, true);
    // Agents check for this marker. It is missing if the directory was removed and recreated, in which case it is not
    // watched.
    writeFileSync(join(directory, '.served'), '');
    return true;
  } catch (error) {
    return cannot(errorText(error));
  }
}
