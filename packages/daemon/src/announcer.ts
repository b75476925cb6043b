/**
 * Announces an IP address for an agent that runs without a daemon.
 *
 * `announcer announce FILE` follows the instructions in the file until they change. It detaches from its output after
 * the first announcement.
 *
 * `announcer once REQUEST` sends the initial announcements of a request that could not be written to a file.
 *
 * `announcer look INTERFACE ADDRESS` prints the hardware address of another host that has the address.
 *
 * Exit codes: 0 if announced, or if another host was found; 1 if no other host has the address; 2 on an error, which is
 * printed.
 */
import { once } from 'node:events';
import { closeSync, openSync, watch } from 'node:fs';
import process from 'node:process';
import { readAnnouncement } from './host/announcer/announcement-file.ts';
import { Announcer } from './host/announcer/announcer.ts';
import { errorText } from '@systole/linux/system/error-text';
import { packetSockets } from '@systole/linux/native/packet-socket';

/** Closes standard output and error, because the agent that started this process waits for them to end. */
function letGo(): void {
  for (const stream of [1, 2]) {
    closeSync(stream);
    openSync('/dev/null', 'w'); // reuses the descriptor that was just closed
  }
}

/** The agent reads problems from the `.finding` file. */
const ignore = (): undefined => undefined;

async function main([action, ...args]: readonly string[]): Promise<number> {
  const sockets = await packetSockets();
  const announcer = new Announcer('agent', sockets, {
    problem: ignore,
    restored: ignore,
    failed: () => process.exit(2),
  });
  if (action === 'look') {
    const [name = '', address = ''] = args;
    const other = await announcer.otherHolder({ interface: name, address });
    if (other !== undefined) process.stdout.write(`${other}\n`);
    return other === undefined ? 1 : 0;
  }
  if (action === 'once') {
    const wanted = readAnnouncement(`${args[0]}\n`);
    if (wanted === undefined) throw new Error(`invalid announcement request: ${args[0]}`);
    await announcer.announceOnce(wanted, (error) => {
      if (error !== '') throw new Error(error);
      letGo();
    });
    return 0;
  }
  const [file = ''] = args;
  // Exit when the file is emptied or deleted, or rewritten by another start, which runs its own announcer.
  const changed = once(watch(file), 'change');
  const isFollowing = announcer.follow(file);
  letGo();
  if (isFollowing) await changed;
  return 0;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`${errorText(error)}\n`);
  process.exitCode = 2;
}
process.exit();
