/**
 * Watches the directory in which agents request address announcements, one file per resource. Starting an address is
 * part of every failover's downtime, and writing a file is faster than starting a process.
 */
import { mkdirSync, readdirSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '@systole/linux/system/error-text';
import { packetSockets } from '@systole/linux/native/packet-socket';
import { pingSockets } from '@systole/linux/native/ping-socket';
import type { Logger } from '@systole/linux/system/log';
import type { AddressInput } from '@systole/node';
import { AddressProber } from './address-prober.ts';
import { Announcer } from './announcer.ts';

export interface Announcements {
  /** Undefined if it cannot be watched, so that agents must announce their addresses themselves. */
  readonly directory: string | undefined;
  /** Creates the prober, which shares the announcer's socket. */
  readonly openProber: (give: (input: AddressInput) => void) => AddressProber;
}

/** Serves the directory for as long as the process runs. */
export async function serveAnnouncements(directory: string, log: Logger): Promise<Announcements> {
  const sockets = await packetSockets();
  const sendPing = await pingSockets();
  const announcer = new Announcer('daemon', sockets, {
    problem: (address, text) => log.warn({ event: 'address.problem', address }, text),
    restored: (address, text) => log.warn({ event: 'address.restored', address }, text),
    failed: (path, error) =>
      log.error(
        { event: 'announcer.failed', err: error },
        `could not record the announcement result for ${path}: ${errorText(error)}`,
      ),
  });
  const follow = (name: string, isKnown: boolean): void => {
    if (!name.endsWith('.finding')) announcer.follow(join(directory, name), isKnown);
  };
  const openProber: Announcements['openProber'] = (give) =>
    new AddressProber({
      sockets,
      sendPing,
      give,
      announceAgain: (resource) => announcer.announceAgain(join(directory, resource)),
      silence: (resource) => announcer.silence(join(directory, resource)),
      problem: (resource, text) => log.warn({ event: 'address.problem', resource }, text),
    });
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
    return { directory, openProber };
  } catch (error) {
    const text = `the daemon cannot announce floating IP addresses, so their agents will do it: ${errorText(error)}`;
    log.info({ event: 'announcer.absent' }, text);
    return { directory: undefined, openProber };
  }
}
