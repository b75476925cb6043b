/**
 * A note next to the configuration file that records that this node has been a member, the newest configuration epoch
 * that it has stored, and the machine's identity. It reveals a state directory that was emptied or restored from an old
 * backup, and a disk that was cloned.
 *
 * The order of writes matters. The note must exist before the first CIB whose loss would matter. Its epoch must never be
 * ahead of the disk, or the node would take its CIB for an outdated one after a restart.
 */
import { joiningNote, restoredNote } from '@systole/api';
import { type CibEpochs, compareEpochs, type ReplicaState } from '@systole/cib';
import type { CibRecord } from '../context/contract.ts';
import { restored } from './durable-cib.ts';

/** The epoch is noted this long after a save, so that a burst of changes causes one write per interval. */
export const noteAfterMs = 1000;

export interface NoteOwner {
  readonly cluster: string;
  readonly node: string;
  readonly machine?: string | undefined;
}

export interface Noted {
  readonly wasMember: boolean;
  /**
   * `cluster join` set this node up for a cluster that already has a configuration. The node counts as having lost that
   * configuration, so that new nodes cannot form an empty cluster of their own.
   */
  readonly isJoining?: boolean;
  /** `restore` set this node up from a backup. */
  readonly isRestored?: boolean;
  /** The newest configuration epoch that this node has stored. */
  readonly seen?: CibEpochs | undefined;
  /** Another machine wrote the note, and may have advanced since its disk was copied. */
  readonly isFromElsewhere?: boolean;
}

export class MemberNote {
  /** What the note said at startup. */
  readonly found: Noted;
  readonly #owner: NoteOwner;
  #text: string;
  #seen: CibEpochs | undefined;
  #saving: CibRecord | undefined;
  #saved: CibRecord | undefined;
  /** The lowest version whose save has begun since, and which may therefore be on disk instead. */
  #lowest: CibEpochs | undefined;

  constructor(text: string, owner: NoteOwner) {
    this.found = parseNote(text, owner);
    this.#owner = owner;
    this.#text = text;
    this.#seen = this.found.seen;
  }

  /** Returns the text, if any, that must be written before `record` is. */
  beforeSave(record: CibRecord): string | undefined {
    this.#saving = record;
    const { version } = (record.replica as ReplicaState).cib;
    this.#lowest = lower(version, this.#lowest);
    return this.#update(record, this.#seen && lower(this.#seen, version));
  }

  afterSave(record: CibRecord): void {
    if (record === this.#saving) [this.#saved, this.#lowest] = [record, undefined];
  }

  /** Returns the text, if any, that brings the note up to date with the disk. */
  catchUp(): string | undefined {
    const record = this.#saved;
    if (record === undefined) return undefined;
    this.#saved = undefined;
    const { version } = (restored(record)?.state ?? (record.replica as ReplicaState)).cib;
    return this.#update(record, lower(version, this.#lowest));
  }

  #update({ lineage }: CibRecord, seen: CibEpochs | undefined): string | undefined {
    const isOwn = this.#text === noteText(this.#owner, this.#seen);
    const text = noteText(this.#owner, seen);
    if (text === this.#text || (lineage === 0 && !isOwn)) return undefined;
    [this.#text, this.#seen] = [text, seen];
    return text;
  }
}

const lower = (a: CibEpochs, b = a): CibEpochs => (compareEpochs(b, a) < 0 ? b : a);

const headerOf = ({ cluster, node }: NoteOwner): string => `systole-member/1 ${cluster} ${node}\n`;

const noteText = (owner: NoteOwner, seen: CibEpochs | undefined): string =>
  headerOf(owner) +
  (seen === undefined ? '' : `cib ${seen.adminEpoch}.${seen.epoch}\n`) +
  (owner.machine === undefined ? '' : `machine ${owner.machine}\n`);

/** A note for another cluster or another node name is ignored. */
function parseNote(text: string, owner: NoteOwner): Noted {
  if (!`${text}\n`.startsWith(headerOf(owner)))
    return { wasMember: false, isJoining: text === joiningNote, isRestored: text === restoredNote };
  const [, machine = owner.machine] = /^machine (\w+)$/mu.exec(text) ?? [];
  const [, adminEpoch, epoch] = /^cib (\d+)\.(\d+)$/mu.exec(text) ?? [];
  return {
    wasMember: true,
    isFromElsewhere: owner.machine !== undefined && machine !== owner.machine,
    seen: epoch === undefined ? undefined : { adminEpoch: Number(adminEpoch), epoch: Number(epoch) },
  };
}
