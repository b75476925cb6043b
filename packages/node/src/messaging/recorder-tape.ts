/**
 * What the flight recorder keeps, in pages, of which the oldest is let go as a whole.
 *
 * Nearly all steps are a tick or a datagram of which nothing is to be told. Those are written as bytes: as objects they would
 * take four times the memory, and the collector would copy each of them twice before it found that it has to stay.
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

/** So much is kept whatever its age: a young engine can be replayed from its start. */
const keptBytes = 1024 * 1024;
/** Beyond it only what is younger than this. */
const keptMs = 60_000;
/** And never more than this. */
const bytesMax = 32 * 1024 * 1024;
/** Some seven seconds of three idle nodes. */
const pageBytes = 64 * 1024;
/** What an entry costs as an object, beside its bytes; a guess on the safe side. */
const objectBytes = { step: 256, setup: 1024, status: 4096 } as const;
/** What a tick takes, and a datagram beside what it held, its sender included. */
const tickBytes = 7;
const datagramBytes = 64;

/** The first byte of each entry of a page. */
const kinds = { object: 0, tick: 1, multicast: 2, unicast: 3 } as const;
/** In the place of a number that is not there. */
const absent = 2 ** 32 - 1;

type Drawn = readonly (number | Uint8Array)[];
type Datagram = Extract<EngineInput, { type: 'datagram' }>;

interface StepEntry {
  readonly type: 'step';
  readonly at: Instant;
  readonly input: EngineInput;
  /** Of its datagram or body, of which little is kept. */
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
  /** Of its datagrams, in their order; likewise the entries that are kept as they are. */
  readonly senders: Address[];
  readonly objects: Entry[];
  /** What all of it costs. */
  size: number;
  lastAt: number;
}

export class RecorderTape {
  readonly #pages: Page[] = [];
  /** Of all pages but the last. */
  #closedSize = 0;
  /** Nothing has been let go. */
  isWhole = true;

  /** `plain`: what its datagram held, if it was opened. */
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

  /** What is kept now, oldest first; what comes while they are read is not among them. */
  entries(): Iterable<Entry> {
    return entriesOf(this.#pages.map((page) => ({ page, length: page.written.length })));
  }

  /** The page that has room for an entry of this size, which is counted. */
  #pageFor(at: Instant, size: number): Page {
    let page = this.#pages.at(-1);
    if (page === undefined || page.size + size > pageBytes) {
      this.#closedSize += page?.size ?? 0;
      page = { written: new ByteWriter(pageBytes), senders: [], objects: [], size: 0, lastAt: at };
      this.#pages.push(page);
    }
    page.size += size;
    page.lastAt = at;
    while (this.#closedSize + page.size > keptBytes) {
      const oldest = this.#pages[0] as Page;
      if (oldest === page || (this.#closedSize + page.size <= bytesMax && at - oldest.lastAt <= keptMs)) break;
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

/** `length`: so many bytes a page had when it was asked for. */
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
