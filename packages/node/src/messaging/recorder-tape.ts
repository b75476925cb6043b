/**
 * The flight recorder's storage: a list of pages, of which the oldest is dropped as a whole.
 *
 * Almost all steps are ticks or datagrams without notable effects. These are serialized to bytes. As objects they would
 * take four times the memory, and the garbage collector would copy each twice before promoting it.
 */
import { type Instant, instant } from '@systole/kernel';
import {
  type Address,
  ByteReader,
  ByteWriter,
  type EngineEffect,
  type EngineInput,
  type EngineStatus,
  headerBytes,
  lengthOf,
  trimmed,
} from '@systole/messaging';
import type { MessagingSetup } from '../context/node-start.ts';

/** This much is kept regardless of age, so that a recently started engine can be replayed from the beginning. */
const retainedBytes = 1024 * 1024;
/** Beyond `keptBytes`, only entries younger than this are kept. */
const retentionMs = 60_000;
/** Hard limit on the recording's size. */
const bytesMax = 32 * 1024 * 1024;
/** Holds about seven seconds of an idle three-node cluster. */
const pageBytes = 64 * 1024;
/** A conservative estimate of the size of an entry stored as an object, excluding its payload. */
const objectBytes = { step: 256, setup: 1024, status: 4096 } as const;
/** The size of a tick, and of a datagram with its sender but without its payload. */
const tickBytes = 7;
const datagramBytes = 64;

/** The first byte of each entry in a page. */
const kinds = { object: 0, tick: 1, multicast: 2, unicast: 3 } as const;
/** Encodes a missing number. */
const absent = 2 ** 32 - 1;

type Drawn = readonly (number | Uint8Array)[];
type Datagram = Extract<EngineInput, { type: 'datagram' }>;

interface StepEntry {
  readonly type: 'step';
  readonly at: Instant;
  readonly input: EngineInput;
  /** The original length of the datagram or message body, which is truncated in `input`. */
  readonly length: number;
  readonly plain: Uint8Array | undefined;
  readonly drawn: Drawn;
  readonly told: readonly EngineEffect[];
}

export type Entry =
  | StepEntry
  | {
      readonly type: 'setup';
      readonly at: Instant;
      readonly setup: MessagingSetup;
      readonly drawn: Drawn;
      readonly told: readonly EngineEffect[];
    }
  | { readonly type: 'status'; readonly at: Instant; readonly status: EngineStatus };

interface Page {
  readonly written: ByteWriter;
  /** The senders of the page's datagrams, in order. `objects` likewise has the entries that are not serialized. */
  readonly senders: Address[];
  readonly objects: Entry[];
  /** The page's estimated memory use. */
  size: number;
  lastAt: number;
}

export class RecorderTape {
  readonly #pages: Page[] = [];
  #lastPage: Page | undefined;
  /** Total size of all pages except the last. */
  #closedSize = 0;
  /** Whether the recording still reaches back to the engine's start. */
  isWhole = true;

  /** `plain` is the decrypted payload, if the input is a datagram that could be decrypted. */
  keepStep(
    at: Instant,
    input: EngineInput,
    plain: Uint8Array | undefined,
    drawn: Drawn,
    told: StepEntry['told'],
  ): void {
    const isQuiet = drawn.length === 0 && told.length === 0;
    if (isQuiet && input.type === 'tick') {
      const { written } = this.#pageFor(at, tickBytes);
      written.u8(kinds.tick);
      written.u48(at);
    } else if (isQuiet && input.type === 'datagram') {
      writeDatagram(this.#pageFor(at, datagramBytes + (plain?.length ?? 0)), at, input, plain);
    } else this.keep({ type: 'step', at, input: trimmed(input), length: lengthOf(input), plain, drawn, told });
  }

  keep(entry: Entry): void {
    const plainBytes = entry.type === 'step' ? (entry.plain?.length ?? 0) : 0;
    const { written, objects } = this.#pageFor(entry.at, objectBytes[entry.type] + plainBytes);
    written.u8(kinds.object);
    objects.push(entry);
  }

  /** The current entries, oldest first. Entries added during iteration are not included. */
  entries(): Iterable<Entry> {
    return entriesOf(this.#pages.map((page) => ({ page, length: page.written.length })));
  }

  /** Returns a page with room for an entry of this size, accounts for the entry, and drops expired pages. */
  #pageFor(at: Instant, size: number): Page {
    let page = this.#lastPage;
    if (page === undefined || page.size + size > pageBytes) {
      this.#closedSize += page?.size ?? 0;
      page = { written: new ByteWriter(pageBytes), senders: [], objects: [], size: 0, lastAt: at };
      this.#pages.push(page);
      this.#lastPage = page;
    }
    page.size += size;
    page.lastAt = at;
    while (this.#closedSize + page.size > retainedBytes) {
      const oldest = this.#pages[0] as Page;
      if (oldest === page || (this.#closedSize + page.size <= bytesMax && at - oldest.lastAt <= retentionMs)) break;
      this.#pages.shift();
      this.#closedSize -= oldest.size;
      this.isWhole = false;
    }
    return page;
  }
}

function writeDatagram({ written, senders }: Page, at: Instant, input: Datagram, plain: Uint8Array | undefined): void {
  senders.push(input.from);
  written.u8(input.via === 'multicast' ? kinds.multicast : kinds.unicast);
  written.u48(at);
  written.u8(input.link);
  written.u32(input.waitedMs ?? absent);
  written.u32(input.bytes.length);
  written.bytes(input.bytes.subarray(0, headerBytes));
  written.u32(plain?.length ?? absent);
  if (plain !== undefined) written.bytes(plain);
}

function readDatagram(written: ByteReader, via: Datagram['via'], from: Address): StepEntry {
  const at = instant(written.u48());
  const link = written.u8();
  const waitedMs = written.u32();
  const length = written.u32();
  const bytes = written.bytes(Math.min(length, headerBytes));
  const plainBytes = written.u32();
  const plain = plainBytes === absent ? undefined : written.bytes(plainBytes);
  const input: Datagram = { type: 'datagram', link, via, from, bytes, ...(waitedMs === absent ? {} : { waitedMs }) };
  return { type: 'step', at, input, length, plain, drawn: [], told: [] };
}

function readTick(written: ByteReader): StepEntry {
  const at = instant(written.u48());
  return { type: 'step', at, input: { type: 'tick' }, length: 0, plain: undefined, drawn: [], told: [] };
}

/** `length` is the page's length when iteration was requested. */
function* entriesOf(pages: readonly { readonly page: Page; readonly length: number }[]): Generator<Entry> {
  for (const { page, length } of pages) {
    const written = new ByteReader(page.written.copy().subarray(0, length));
    let [sender, object] = [0, 0];
    while (written.left > 0) {
      const kind = written.u8();
      if (kind === kinds.object) yield page.objects[object++] as Entry;
      else if (kind === kinds.tick) yield readTick(written);
      else {
        const via = kind === kinds.multicast ? 'multicast' : 'unicast';
        yield readDatagram(written, via, page.senders[sender++] as Address);
      }
    }
  }
}
