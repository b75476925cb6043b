/**
 * Announces an address where no daemon does it for the agent:
 *
 *   announcer announce FILE          what the file says, until it says otherwise; speaks up, and lets go of its output, after the first time
 *   announcer look INTERFACE ADDRESS prints the hardware address of another host that has the address
 *
 * Exit: 0 announced, or another host was found; 1 no other host has it; 2 it cannot be done here, with the reason.
 */
import { closeSync, openSync, watch } from 'node:fs';
import process from 'node:process';
import { Announcer } from './host/announcer/announcer.ts';
import { errorText } from '@systole/linux/system/error-text';
import { packetSockets } from '@systole/linux/native/packet-socket';

/** The agent that started this waits for the end of its output. */
function letGo(): void {
  for (const stream of [1, 2]) {
    closeSync(stream);
    openSync('/dev/null', 'w'); // takes the free number
  }
}

async function main([action, ...words]: readonly string[]): Promise<number> {
  const { calls: sockets, problem } = await packetSockets();
  if (sockets === undefined) throw new Error(problem);
  const announcer = new Announcer('agent', sockets, () => undefined);
  if (action === 'look') {
    const [name = '', address = ''] = words;
    const other = await announcer.otherHolder(name, address);
    if (other !== undefined) process.stdout.write(`${other}\n`);
    return other === undefined ? 1 : 0;
  }
  const [file = ''] = words;
  const done = announcer.follow(file);
  letGo();
  // Emptied, or written anew by another start: that one has its own announcer.
  watch(file, () => process.exit(0));
  await done;
  return 0;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`${errorText(error)}\n`);
  process.exitCode = 2;
}
process.exit();
