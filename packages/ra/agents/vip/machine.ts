/** What the `vip` agent uses of its machine, other than programs and state files. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ignoringCodes } from '@systole/kernel';
import { type AddressReader, addressReader } from '@systole/linux/native/interface-addresses';

export interface Machine {
  readonly addresses: () => Promise<AddressReader>;
  /** The directory that contains `proc` and `sys`, without a trailing slash. */
  readonly root: string;
  /** The directory of the installed packages. */
  readonly packages: string;
  readonly terminate: (pid: number) => void;
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<void>;
}

let reader: Promise<AddressReader> | undefined;

export const thisMachine: Machine = {
  addresses: () =>
    (reader ??= addressReader().catch((error: unknown) => {
      reader = undefined;
      throw error;
    })),
  root: '',
  // The program is `ra/resident/main`, both in a checkout and in a build.
  packages: join(process.argv[1] ?? '', '../../..'),
  terminate: (pid) => void ignoringCodes(['ESRCH'], () => process.kill(pid, 'SIGTERM')),
  sleep: (ms, signal) => sleep(ms, undefined, { signal }),
};
