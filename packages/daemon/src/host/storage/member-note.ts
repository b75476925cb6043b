/**
 * A note next to the configuration file that records that this node has been a member, the newest configuration epoch
 * that it has stored, and the machine's identity. It reveals a state directory that was emptied or restored from an old
 * backup, and a disk that was cloned. Nodes that have lost their state thus do not form a new cluster while another
 * node still has the configuration.
 */
import { readFile } from 'node:fs/promises';
import { joiningNote, restoredNote } from '@systole/api';
import { type CibEpochs, compareEpochs, type ReplicaState } from '@systole/cib';
import { replaceFile } from '@systole/linux/system/replace-file';
import { type CibRecord, restored } from '@systole/node';

const format = 'systole-member/1';

/** Delay before noting a stored change, so that a burst of changes causes one write. */
const noteAfterMs = 1000;

export interface Noted {
  readonly wasMember: boolean;
  /** Set if `cluster join` wrote the note, with the token of a cluster that has already had quorum. */
  readonly isJoining?: true;
  /** Set if `restore` wrote the note. */
  readonly isRestored?: true;
  readonly seen?: CibEpochs;
  /** Set if another machine wrote the note, which means that the disk was moved or cloned. */
  readonly isFromElsewhere?: true;
}

export class MemberNote {
  readonly #path: string;
  readonly #of: string;
  readonly #machine: string | undefined;
  readonly #failed: (error: Error) => void;
  #seen: CibEpochs | undefined;
  #last: Promise<void> | undefined;
  #noting: NodeJS.Timeout | undefined;
  #saves = 0;

  /**
   * `of` identifies the cluster, the node and, if known, the machine. `failed` is called if the note cannot be written;
   * the node continues without it.
   */
  constructor(
    nodeFile: string,
    of: { readonly cluster: string; readonly node: string; readonly machine?: string | undefined },
    failed: (error: Error) => void,
  ) {
    // `cluster init` and `cluster join` discard the note when they recreate the configuration file, because the node
    // starts afresh.
    this.#path = `${nodeFile}.member`;
    this.#of = `${format} ${of.cluster} ${of.node}`;
    this.#machine = of.machine;
    this.#failed = failed;
  }

  /** Reads the note. A note for another cluster or another node name is ignored. */
  async read(): Promise<Noted> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    if (text === joiningNote) return { wasMember: false, isJoining: true };
    if (text === restoredNote) return { wasMember: false, isRestored: true };
    const [of, ...lines] = text.split('\n');
    if (of !== this.#of) return { wasMember: false };
    const [, machine = this.#machine] = /^machine (\w+)$/mu.exec(lines.join('\n')) ?? [];
    const isFromElsewhere = machine !== this.#machine && this.#machine !== undefined;
    // Otherwise the note is rewritten when the cluster's CIB is next saved here.
    if (lines.includes(this.#machineLine)) this.#last = Promise.resolve();
    const known = { wasMember: true, ...(isFromElsewhere ? { isFromElsewhere } : {}) } as const;
    const [, adminEpoch, epoch] = /^cib (\d+)\.(\d+)$/mu.exec(lines.join('\n')) ?? [];
    if (adminEpoch === undefined || epoch === undefined) return known;
    this.#seen = { adminEpoch: Number(adminEpoch), epoch: Number(epoch) };
    return { ...known, seen: this.#seen };
  }

  get #machineLine(): string {
    return this.#machine === undefined ? '' : `machine ${this.#machine}`;
  }

  /**
   * Records that this node is a member. All callers share one promise, which resolves once the write has finished or
   * failed.
   */
  write(): Promise<void> {
    this.#last ??= this.#write();
    return this.#last;
  }

  /**
   * Calls `save`, which stores `record`, and notes the record's version afterwards. The note must never be ahead of the
   * disk: after a restart, the node would take its CIB for an outdated one.
   */
  async track(record: CibRecord, save: () => Promise<void>): Promise<void> {
    clearTimeout(this.#noting);
    const turn = (this.#saves += 1);
    const { version } = (record.replica as ReplicaState).cib;
    if (this.#seen !== undefined && compareEpochs(version, this.#seen) < 0) this.#note(version); // a rollback
    // The note precedes the first record whose loss would matter.
    await (record.lineage > 0 ? this.write() : this.#last);
    await save();
    if (turn !== this.#saves) return;
    this.#noting = setTimeout(() => this.#note(restored(record)?.state.cib.version ?? version), noteAfterMs).unref();
  }

  #note({ adminEpoch, epoch }: CibEpochs): void {
    if (this.#seen?.adminEpoch === adminEpoch && this.#seen.epoch === epoch) return;
    this.#seen = { adminEpoch, epoch };
    this.#last = this.#last?.then(() => this.#write());
  }

  async #write(): Promise<void> {
    const seen = this.#seen === undefined ? '' : `cib ${this.#seen.adminEpoch}.${this.#seen.epoch}\n`;
    try {
      const machine = this.#machine === undefined ? '' : `${this.#machineLine}\n`;
      await replaceFile(this.#path, `${this.#of}\n${seen}${machine}`, 0o644);
    } catch (error) {
      this.#failed(error as Error);
    }
  }
}
