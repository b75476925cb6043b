/**
 * A note beside the node's file: that this node has been a member of its cluster, the epoch of the newest configuration
 * that it has seen, and on which machine. So a state folder that is empty, or replaced by an old copy, is known for what it is, and
 * so is a whole disk that was copied; nodes that lost theirs found no new cluster while another still has the configuration.
 */
import { readFile } from 'node:fs/promises';
import type { CibVersion } from '@systole/cib';
import { replaceFile } from '@systole/linux/system/replace-file';

const format = 'systole-member/1';

/** A change is noted so long after it came: several make one note, and one that was cut off by its view's end is none. */
const noteAfterMs = 1000;

type Epochs = Pick<CibVersion, 'adminEpoch' | 'epoch'>;

export interface Noted {
  readonly wasMember: boolean;
  readonly seen?: Epochs;
  /** It was another machine that noted this: the disk, or a copy of it, has come from there. */
  readonly isFromElsewhere?: true;
}

export class MemberNote {
  readonly #path: string;
  readonly #of: string;
  readonly #machine: string | undefined;
  readonly #failed: (error: Error) => void;
  #seen: Epochs | undefined;
  #last: Promise<void> | undefined;
  #noting: NodeJS.Timeout | undefined;

  /** `of`: cluster and node, and the machine's identity, where it has one. `failed` hears that the note cannot be written; the node goes on without it. */
  constructor(
    nodeFile: string,
    of: { readonly cluster: string; readonly node: string; readonly machine?: string | undefined },
    failed: (error: Error) => void,
  ) {
    // What makes a node's file anew removes the note (`cluster init`, `cluster join`): that node has not been a member.
    this.#path = `${nodeFile}.member`;
    this.#of = `${format} ${of.cluster} ${of.node}`;
    this.#machine = of.machine;
    this.#failed = failed;
  }

  /** A note of another cluster, or of a node that this machine once was, does not count. */
  async read(): Promise<Noted> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    const [of, ...lines] = text.split('\n');
    if (of !== this.#of) return { wasMember: false };
    const [, machine = this.#machine] = /^machine (\w+)$/mu.exec(lines.join('\n')) ?? [];
    const isFromElsewhere = machine !== this.#machine && this.#machine !== undefined;
    // Else the next CIB of the cluster that is on disk here has the note written anew.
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

  /** Fulfilled when it is on disk that this node is a member, or that cannot be: the same promise for all who ask. */
  write(): Promise<void> {
    this.#last ??= this.#write();
    return this.#last;
  }

  /** The members have this configuration. Nothing waits for the note. */
  saw({ adminEpoch, epoch }: Epochs): void {
    if (this.#seen?.adminEpoch === adminEpoch && this.#seen.epoch === epoch) return;
    this.#seen = { adminEpoch, epoch };
    clearTimeout(this.#noting);
    this.#noting = setTimeout(() => {
      if (this.#last !== undefined) this.#last = this.#last.then(() => this.#write());
    }, noteAfterMs);
    this.#noting.unref();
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
