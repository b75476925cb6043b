/**
 * Where a remote node records the member and the term that it obeys. A new holder waits for this, and the node is fenced if no
 * member can take it over in time. So the record is written to the run directory, which is in memory and survives a restart of
 * the executor, and a slow or failed state disk is waited for only briefly. It matters only after a reboot, when nothing runs.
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
/** Well within the 3 s that a member waits for its welcome. */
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

  /** Undefined: the node has never obeyed anybody, or an operator has removed the record. */
  async load(hasBooted: boolean): Promise<RemoteRecord | undefined> {
    const { store, log } = this.#parts;
    const saved = await store.load(recordName);
    if (saved.type === 'damaged')
      log.error({ event: 'record.damaged' }, `${saved.message}; whom this node obeyed is forgotten`);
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
