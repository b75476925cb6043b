/**
 * Stores a remote node's current holder and term. A new holder waits for this write, and the node is fenced if no
 * member can take it over in time. The record is therefore written to the run directory, which is in memory and
 * survives a restart of the executor, and a slow or failed state disk is awaited only briefly. The disk copy matters
 * only after a reboot, when nothing is running.
 */
import { rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RemoteRecord } from '@systole/remote/remote-node';
import type { RecordStore } from '../storage/record-store.ts';
import { replaceUnflushed } from '@systole/linux/system/replace-file';
import type { Logger } from '@systole/linux/system/log';

const recordName = 'remote';
/** Well within the time that a member waits for its welcome. */
const diskWaitMs = 500;

interface TermRecordParts {
  readonly store: Pick<RecordStore, 'load' | 'save'>;
  /** The run directory. */
  readonly run: string;
  readonly log: Pick<Logger, 'error'>;
}

export class TermRecord {
  readonly #parts: TermRecordParts;
  readonly #copy: string;

  constructor(parts: TermRecordParts) {
    this.#parts = parts;
    this.#copy = join(parts.run, 'term.json');
  }

  /** Returns undefined if the node has never had a holder, or if an operator has removed the record. */
  async load(hasBooted: boolean): Promise<RemoteRecord | undefined> {
    const { store, log } = this.#parts;
    const saved = await store.load(recordName);
    if (saved.type === 'damaged')
      log.error({ event: 'record.damaged' }, `${saved.message}; this node's last holder and term are lost`);
    if (saved.type !== 'present') return undefined;
    const newer = hasBooted ? undefined : await readFile(this.#copy, 'utf8').catch(() => undefined);
    return JSON.parse(newer ?? saved.content) as RemoteRecord;
  }

  /** @throws if neither directory can be written. */
  async save(record: RemoteRecord): Promise<void> {
    const { store, log } = this.#parts;
    const text = JSON.stringify(record);
    const onDisk = store.save(recordName, text);
    try {
      replaceUnflushed(this.#copy, text);
    } catch {
      rmSync(this.#copy, { force: true });
      return onDisk; // the run directory is full: only the disk can keep the record
    }
    const logged = onDisk.catch((error: unknown) =>
      log.error(
        { event: 'record.failed', err: error },
        'could not save the term on the state disk; it is kept until the next reboot',
      ),
    );
    return Promise.race([logged, sleep(diskWaitMs)]);
  }
}
