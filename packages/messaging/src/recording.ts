/**
 * Recording and replay of an engine. The engine is a deterministic function of its inputs, the decrypted datagrams and
 * its random draws, so a recording of those reproduces its behaviour without any key.
 *
 * While the engine runs, only references are kept in memory; they are serialized on request. Application payloads are
 * zeroed at that point, because the protocol never inspects them and they may contain secrets.
 */
import type { Epoch, Instant, Random } from '@systole/kernel';
import type { Configuration } from './context/configuration.ts';
import { decodeFrames } from './wire/decode.ts';
import { headerBytes, prefixBytes, tagBytes } from './wire/packet.ts';
import type { Seal } from './wire/seal.ts';
import type { EngineInput, SavedRecord } from './context/contract.ts';

/** A recorded input. Datagrams are decrypted, and message bodies are replaced by their length. */
export type RecordedInput =
  | Exclude<EngineInput, { type: 'datagram' | 'submit' | 'unreliable' | 'reconfigure' }>
  | {
      readonly type: 'datagram';
      readonly link: number;
      readonly via: 'multicast' | 'unicast';
      readonly from: { readonly host: string; readonly port: number };
      /** The header in hexadecimal. `plain` is the plaintext, absent if decryption failed or was not attempted. */
      readonly header: string;
      readonly plain?: string;
      /** Length of the whole datagram. */
      readonly length: number;
      readonly waitedMs?: number;
    }
  | (Omit<Extract<EngineInput, { type: 'submit' }>, 'body'> & { readonly length: number })
  | (Omit<Extract<EngineInput, { type: 'unreliable' }>, 'body'> & { readonly length: number })
  | { readonly type: 'reconfigure'; readonly configuration: Configuration; readonly setup?: unknown };

export interface RecordingStart {
  readonly format: 'systole-recording/1';
  /** The configuration with its key material removed. */
  readonly configuration: Configuration;
  readonly saved?: SavedRecord;
  readonly wall: Epoch;
  readonly now: Instant;
  /** Random values drawn while the engine was constructed. */
  readonly drawn: readonly (number | string)[];
}

/** Wraps an engine's seal and random source to capture plaintexts and random draws. */
export class EngineRecording {
  #plain: Uint8Array | undefined;
  #drawn: (number | Uint8Array)[] = [];

  seal(seal: Seal): Seal {
    return {
      clusterTag: seal.clusterTag,
      cipher: (key, clusterName, node, session) => {
        const cipher = seal.cipher(key, clusterName, node, session);
        return {
          seal: (datagram, length, counter) => cipher.seal(datagram, length, counter),
          open: (datagram, counter) => {
            this.#plain = cipher.open(datagram, counter);
            return this.#plain;
          },
        };
      },
    };
  }

  random(random: Random): Random {
    return {
      integer: (below) => {
        const value = random.integer(below);
        this.#drawn.push(value);
        return value;
      },
      bytes: (length) => {
        const bytes = random.bytes(length);
        this.#drawn.push(bytes);
        return bytes;
      },
    };
  }

  /** Returns and clears what has been captured since the last call. */
  take(): { readonly plain: Uint8Array | undefined; readonly drawn: readonly (number | Uint8Array)[] } {
    const taken = { plain: this.#plain, drawn: this.#drawn };
    this.#plain = undefined;
    if (this.#drawn.length > 0) this.#drawn = [];
    return taken;
  }
}

export const randomDrawsText = (drawn: readonly (number | Uint8Array)[]): readonly (number | string)[] =>
  drawn.map((each) => (typeof each === 'number' ? each : Buffer.from(each).toString('hex')));

/** Reduces an input to what a recording needs: only the header of a datagram, and no message body. */
export function trimmed(input: EngineInput): EngineInput {
  if (input.type === 'datagram') return { ...input, bytes: input.bytes.slice(0, headerBytes) };
  return 'body' in input ? { ...input, body: nothing } : input;
}

const nothing = new Uint8Array(0);

/** The length in bytes of an input's datagram or body. */
export const lengthOf = (input: EngineInput): number =>
  input.type === 'datagram' ? input.bytes.length : 'body' in input ? input.body.length : 0;

/**
 * Serializes a trimmed input. `length` is its original length, and `plain` the plaintext of a datagram that was
 * decrypted.
 */
export function recorded(input: EngineInput, length: number, plain: Uint8Array | undefined): RecordedInput {
  switch (input.type) {
    case 'datagram': {
      const { link, via, from, bytes, waitedMs } = input;
      const header = Buffer.from(bytes.subarray(0, headerBytes)).toString('hex');
      const opened = plain === undefined ? {} : { plain: Buffer.from(blanked(plain)).toString('hex') };
      const waited = waitedMs === undefined ? {} : { waitedMs };
      return { type: 'datagram', link, via, from, header, length, ...opened, ...waited };
    }
    case 'submit':
    case 'unreliable': {
      const { body: _body, ...rest } = input;
      return { ...rest, length };
    }
    case 'reconfigure':
      return { ...input, configuration: withoutKeys(input.configuration) };
    default:
      return input;
  }
}

/** Removes the key material from a configuration, keeping the key ids. */
export const withoutKeys = (configuration: Configuration): Configuration => ({
  ...configuration,
  keys: configuration.keys.map(({ id, primary }) => ({ id, primary, key: new Uint8Array(0) })),
});

/** Returns a copy with all application payloads zeroed. */
function blanked(plain: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(plain);
  for (const frame of decodeFrames(copy, prefixBytes) ?? []) {
    if (frame.type === 'unreliable') frame.bytes.fill(0);
    if (frame.type !== 'submission' && frame.type !== 'ordered') continue;
    for (const { kind, bytes } of frame.entries) if (kind === 'application') bytes.fill(0);
  }
  return copy;
}

/** Reconstructs an input for an engine that uses `openedSeal`. */
export function replayed(input: RecordedInput): EngineInput {
  switch (input.type) {
    case 'datagram': {
      const { link, via, from, header, plain, length, waitedMs } = input;
      const bytes = new Uint8Array(plain === undefined ? length : headerBytes + plain.length / 2 + tagBytes);
      bytes.set(Buffer.from(header, 'hex'));
      if (plain !== undefined) {
        bytes.set(Buffer.from(plain, 'hex'), headerBytes);
        bytes.fill(isOpened, bytes.length - tagBytes);
      }
      return { type: 'datagram', link, via, from, bytes, ...(waitedMs === undefined ? {} : { waitedMs }) };
    }
    case 'submit':
    case 'unreliable': {
      const { length, ...rest } = input;
      return { ...rest, body: new Uint8Array(length) };
    }
    case 'reconfigure':
      return { type: 'reconfigure', configuration: input.configuration };
    default:
      return input;
  }
}

/** Stored in place of the authentication tag to mark a datagram that was authentic. */
const isOpened = 1;

/** A keyless seal for replay. It accepts exactly the datagrams that were authentic when recorded. */
export const openedSeal = (clusterTag: Seal['clusterTag']): Seal => ({
  clusterTag,
  cipher: () => ({
    seal: () => undefined,
    open: (datagram) =>
      datagram.at(-1) === isOpened ? datagram.subarray(headerBytes, datagram.length - tagBytes) : undefined,
  }),
});

/**
 * Replays recorded random draws. `isShort` is set if a draw has no recorded value, which means that the replay has
 * diverged.
 */
export class ReplayedRandom implements Random {
  #left: (number | string)[] = [];
  isShort = false;

  give(drawn: readonly (number | string)[]): void {
    this.#left = [...drawn];
  }

  integer(_below: number): number {
    const next = this.#left.shift();
    if (typeof next === 'number') return next;
    this.isShort = true;
    return 0;
  }

  bytes(length: number): Uint8Array {
    const next = this.#left.shift();
    if (typeof next === 'string') return new Uint8Array(Buffer.from(next, 'hex'));
    this.isShort = true;
    return new Uint8Array(length);
  }
}
