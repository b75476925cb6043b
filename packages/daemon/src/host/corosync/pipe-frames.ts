/**
 * The framing on the pipes between the messaging thread and `corosync-process`. A frame has a length, a kind and a
 * body.
 */
import type { GroupMember } from '@systole/messaging';
import type { CorosyncFacts } from '@systole/linux/native/process-group';

export type FromCorosync =
  | { readonly type: 'joined'; readonly self: GroupMember; readonly facts: CorosyncFacts }
  | { readonly type: 'members'; readonly members: readonly GroupMember[]; readonly left: readonly GroupMember[] }
  /** Corosync has exited or is not running. */
  | { readonly type: 'ended' }
  | { readonly type: 'problem'; readonly text: string }
  /** Corosync's libraries cannot be loaded. This is permanent. */
  | { readonly type: 'unusable'; readonly text: string }
  | { readonly type: 'message'; readonly from: GroupMember; readonly bytes: Uint8Array };

const headBytes = 5;
const message = 1;
const json = 2;
const senderBytes = 8;

function frame(kind: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = new Uint8Array(headBytes);
  new DataView(head.buffer).setUint32(0, length);
  head[4] = kind;
  return Buffer.concat([head, ...parts]);
}

/** Frames a message for the group. */
export const messageFrame = (bytes: Uint8Array): Uint8Array => frame(message, bytes);

export function eventFrame(event: FromCorosync): Uint8Array {
  if (event.type !== 'message') return frame(json, Buffer.from(JSON.stringify(event)));
  const sender = new DataView(new ArrayBuffer(senderBytes));
  sender.setUint32(0, event.from.machine);
  sender.setUint32(4, event.from.process);
  return frame(message, new Uint8Array(sender.buffer), event.bytes);
}

export function parseEventFrame(kind: number, body: Uint8Array): FromCorosync {
  if (kind === json) return JSON.parse(Buffer.from(body).toString()) as FromCorosync;
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const from = { machine: view.getUint32(0), process: view.getUint32(4) };
  return { type: 'message', from, bytes: body.subarray(senderBytes) };
}

/** Reassembles frames from a pipe. Each body is a copy that the receiver may keep. */
export class FrameReader {
  #rest: Uint8Array = new Uint8Array();
  readonly #take: (kind: number, body: Uint8Array) => void;

  constructor(take: (kind: number, body: Uint8Array) => void) {
    this.#take = take;
  }

  read(bytes: Uint8Array): void {
    const all = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    const view = new DataView(all.buffer, all.byteOffset, all.length);
    let at = 0;
    while (at + headBytes <= all.length) {
      const end = at + headBytes + view.getUint32(at);
      if (end > all.length) break;
      this.#take(all[at + 4] as number, Uint8Array.from(all.subarray(at + headBytes, end)));
      at = end;
    }
    this.#rest = Uint8Array.from(all.subarray(at));
  }
}
