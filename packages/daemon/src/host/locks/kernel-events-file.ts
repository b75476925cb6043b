/**
 * Reads the kernel's requests to join or leave lockspaces. The helper program `dlm_controld` writes them to a file, so
 * that a mount that starts while the daemon is down is not lost. The daemon reads the file from the beginning and then
 * follows it.
 */
import { type FSWatcher, mkdirSync, readFileSync, watch } from 'node:fs';
import { join } from 'node:path';
import type { Want } from '@systole/dlm/contract';

/** `KERNEL[52.41] online   /kernel/dlm/fs1 (dlm)` */
const line = /^KERNEL\[[\d.]+\] +(online|offline) +\/kernel\/dlm\/(\S+) +\(dlm\)$/;

export interface KernelQuestion {
  readonly space: string;
  readonly want: Want;
}

/** Parses the requests in the text, in order. */
const questionsIn = (text: string): readonly KernelQuestion[] =>
  text.split('\n').flatMap((one) => {
    const [, action, space] = line.exec(one) ?? [];
    return space === undefined ? [] : [{ space, want: action === 'online' ? 'join' : 'leave' }];
  });

export class KernelEventsFile {
  readonly #path: string;
  readonly #watcher: FSWatcher;
  #read = 0;

  /** `changed` is called when there may be more to read. @throws if the directory cannot be watched. */
  constructor(directory: string, changed: () => void) {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    this.#path = join(directory, 'events');
    this.#watcher = watch(directory, (_, name) => (name === 'events' ? changed() : undefined));
    this.#watcher.unref();
  }

  /** Returns the requests since the last call, or undefined if `dlm_controld` is not running. */
  next(): readonly KernelQuestion[] | undefined {
    let text: string;
    try {
      text = readFileSync(this.#path, 'utf8');
    } catch {
      this.#read = 0;
      return undefined;
    }
    if (text.length < this.#read) this.#read = 0; // the helper has restarted
    const end = text.lastIndexOf('\n') + 1;
    const unread = text.slice(this.#read, end);
    this.#read = end;
    return questionsIn(unread);
  }

  close(): void {
    this.#watcher.close();
  }
}
