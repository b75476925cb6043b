/** The files of the CIB and the membership record. They are written in the daemon's order, and read by its `recover`. */
import type { StateRecord } from '@systole/messaging';
import {
  type CibRecord,
  copiesOf,
  encodeRecord,
  encodeSlot,
  filesOfRecord,
  firstCibRecord,
  type KnownAtStart,
  type Noted,
  readRecord,
  readSlots,
  recover,
  renamesOf,
  slotsOf,
  temporarySuffix,
  writeCib,
} from '@systole/node';
import type { Loss, RecordName } from '../../plan/fault.ts';

/** A file is encoded only when it is read, because most are overwritten first. */
type File = () => Uint8Array;

const directory = 'state';
const cibPath = `${directory}/cib`;
const paths = { cib: copiesOf(cibPath), membership: slotsOf(`${directory}/membership`) };

const fileOf = (name: RecordName, record: unknown, serial: number): File =>
  name === 'cib'
    ? () => encodeRecord({ text: writeCib(record as CibRecord), serial })
    : () => encodeSlot({ counter: serial, content: JSON.stringify(record) });

export class StateDirectory {
  #files = new Map<string, File>();
  /** Every record whose save has begun, oldest first. */
  #saved: Record<RecordName, unknown[]> = { cib: [], membership: [] };
  #isCibIntact = false;

  copy(): StateDirectory {
    const copy = new StateDirectory();
    copy.#files = new Map(this.#files);
    copy.#saved = { cib: [...this.#saved.cib], membership: [...this.#saved.membership] };
    return copy;
  }

  /** The ids of the nodes that have votes, in each of the last two membership records. The last save may not have finished. */
  get recentVoters(): readonly (readonly number[])[] {
    const records = this.#saved.membership.slice(-2) as readonly StateRecord[];
    return records.map(({ quorum }) => quorum.base.voters.flatMap(({ node, votes }) => (votes > 0 ? [node] : [])));
  }

  /** Saves a record. With `crashAt`, a random number, only some of the steps happen. */
  save(name: RecordName, record: unknown, crashAt?: number): void {
    const serial = this.#saved[name].push(record);
    const file = fileOf(name, record, serial);
    const steps = name === 'cib' ? this.#replacing(file) : this.#overwriting(file, serial);
    for (const step of steps.slice(0, crashAt === undefined ? undefined : crashAt % steps.length)) step();
  }

  #replacing(file: File): readonly (() => void)[] {
    const rename = (from: string, to: string): void => {
      const moved = this.#files.get(from);
      if (moved !== undefined) this.#files.set(to, moved).delete(from);
    };
    return [
      ...paths.cib.map((path) => () => this.#files.set(path + temporarySuffix, file)),
      ...renamesOf(cibPath, this.#isCibIntact).map(
        ([from, to]) =>
          () =>
            rename(from, to),
      ),
      () => (this.#isCibIntact = true),
    ];
  }

  /** While a slot is being overwritten, its first half is torn, and its second half still has the old record. */
  #overwriting(file: File, serial: number): readonly (() => void)[] {
    return (serial % 2 === 0 ? paths.membership : paths.membership.toReversed()).flatMap((path) => {
      const old = this.#files.get(path);
      const torn: File = () => (old?.() ?? file().fill(0)).fill(0xff, 0, 512);
      return [() => this.#files.set(path, torn), () => this.#files.set(path, file)];
    });
  }

  /** Corrupts one or both files of a record. Writing a new record repairs them. */
  rot(name: RecordName, isTotal: boolean, random: number): void {
    const victims = paths[name].filter((_, index) => isTotal || index === random % 2);
    this.#alter(victims, (bytes) => {
      // Change one digit in each half: corruption that leaves valid JSON is the hardest to detect.
      const half = Math.ceil(bytes.length / 2);
      for (const part of [bytes.subarray(0, half), bytes.subarray(half)]) {
        const digits = [...part.entries()].filter(([, byte]) => byte >= 0x30 && byte <= 0x39);
        const [at, digit] = digits[random % digits.length] ?? [0, 0];
        part[at] = digit ^ 1;
      }
      return bytes;
    });
  }

  /** Deletes, truncates or rolls back a record's files, as a power loss or an operator might. */
  lose(name: RecordName, loss: Loss, random: number): void {
    const saved = this.#saved[name];
    if (loss === 'cut') this.#alter(paths[name], (bytes) => bytes.subarray(0, random % Math.ceil(bytes.length / 3)));
    else if (loss === 'old') {
      if (saved.length > 1) this.#files.set(paths[name][0], fileOf(name, saved.at(-2), saved.length - 1));
    } else for (const path of name === 'cib' ? filesOfRecord(cibPath) : paths[name]) this.#files.delete(path);
    if (loss === 'backup' && name === 'cib') this.save(name, firstCibRecord);
  }

  #alter(victims: readonly string[], change: (bytes: Uint8Array) => Uint8Array): void {
    for (const [path, file] of this.#files) if (victims.includes(path)) this.#files.set(path, () => change(file()));
  }

  #read(): ReadonlyMap<string, Uint8Array> {
    return new Map(this.#files.entries().map(([path, file]) => [path, file()]));
  }

  recover(noted: Noted): ReturnType<typeof recover> {
    const files = this.#read();
    const cib = readRecord(cibPath, files);
    this.#isCibIntact = cib.isIntact;
    return recover(cib, readSlots(paths.membership.map((path) => files.get(path))), noted);
  }

  /** Whether the text is in the CIB that a daemon would read. */
  hasInCib(text: string): boolean {
    const { found } = readRecord(cibPath, this.#read());
    return found.type === 'present' && found.content.includes(text);
  }

  /** Whether recovery has returned only what was once saved. */
  wasSaved({ cib, membership }: KnownAtStart): boolean {
    const [cibText, quorum] = [cib && writeCib(cib), membership?.quorum && JSON.stringify(membership.quorum)];
    return (
      (cibText === undefined ||
        this.#saved.cib.findLast((one) => writeCib(one as CibRecord) === cibText) !== undefined) &&
      (quorum === undefined ||
        this.#saved.membership.some((one) => JSON.stringify((one as StateRecord).quorum) === quorum))
    );
  }
}
