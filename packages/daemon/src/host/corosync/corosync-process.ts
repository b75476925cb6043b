/**
 * `corosync-process GROUP`: connects messaging to Corosync. Frames on standard input are sent to the group, and
 * Corosync's events are written to standard output.
 *
 * Calls into Corosync's library block while Corosync is stalled. In the messaging thread, that would stop heartbeats,
 * the expiry of the quorum lease, and shutdown. In this process it blocks nothing else.
 */
import { readSync, writeSync } from 'node:fs';
import process from 'node:process';
import {
  type GroupConnection,
  type ProcessGroupLibrary,
  processGroupLibrary,
} from '@systole/linux/native/process-group';
import { becomeRealtime } from '@systole/linux/native/realtime';
import { errorText } from '@systole/linux/system/error-text';
import { setProcessName } from '@systole/linux/system/process-name';
import { type FromCorosync, FrameReader, eventFrame } from './pipe-frames.ts';

setProcessName('systole-cpg');

const input = 0;
const output = 1;
/** The retry interval while Corosync is not running. `sendAgainMs` is the retry interval while its queue is full. */
const connectMs = 500;
const sendAgainMs = 2;
const readBytes = 256 * 1024;

function writeEvent(event: FromCorosync): void {
  const bytes = eventFrame(event);
  for (let written = 0; written < bytes.length;) written += writeSync(output, bytes, written);
}

class Loop {
  readonly #library: ProcessGroupLibrary;
  readonly #group: string;
  readonly #room = new Uint8Array(readBytes);
  readonly #frames = new FrameReader((_kind, body) => this.#waiting.push(body));
  #waiting: Uint8Array[] = [];
  #connection: GroupConnection | undefined;
  #problem = '';

  constructor(library: ProcessGroupLibrary, group: string) {
    this.#library = library;
    this.#group = group;
  }

  /** Runs until the daemon closes standard input. */
  run(): void {
    for (;;) {
      if (this.#connection === undefined) this.#connect();
      const files = this.#connection === undefined ? [input] : [input, this.#connection.file];
      const waitMs = this.#connection === undefined ? connectMs : this.#waiting.length > 0 ? sendAgainMs : -1;
      const ready = this.#library.wait(files, waitMs);
      if (ready.includes(input) && !this.#readInput()) return;
      this.#carry(ready.some((file) => file !== input));
    }
  }

  #readInput(): boolean {
    const length = readSync(input, this.#room);
    this.#frames.read(this.#room.subarray(0, length));
    return length > 0;
  }

  #connect(): void {
    try {
      const connection = this.#library.join(this.#group, writeEvent);
      if (connection === undefined) return this.#complain('it is not running on this machine');
      writeEvent({ type: 'joined', self: connection.self, facts: this.#library.facts() });
      this.#connection = connection;
      this.#problem = '';
    } catch (error) {
      this.#complain(errorText(error));
    }
  }

  #carry(isReadable: boolean): void {
    const connection = this.#connection;
    if (connection === undefined) {
      this.#waiting = []; // not connected: drop the messages
      return;
    }
    try {
      if (isReadable) connection.read();
      while (this.#waiting.length > 0 && connection.send(this.#waiting[0] as Uint8Array)) this.#waiting.shift();
    } catch (error) {
      this.#connection = undefined;
      writeEvent({ type: 'ended' });
      this.#complain(errorText(error));
    }
  }

  /** Reports a problem unless it is the same as the last one. */
  #complain(text: string): void {
    if (text !== this.#problem) writeEvent({ type: 'problem', text });
    this.#problem = text;
  }
}

const [group = '', scheduling] = process.argv.slice(2);
const { calls, problem } = await processGroupLibrary();
if (calls === undefined) {
  writeEvent({ type: 'unusable', text: `its libraries (libcpg4, libcmap4) cannot be used: ${problem}` });
  process.exitCode = 1;
} else {
  calls.dieWithParent();
  if (scheduling === 'realtime') await becomeRealtime();
  new Loop(calls, group).run();
}
