/** A file system that can be frozen. Writers then enter uninterruptible sleep, as on a dead disk or NFS server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { makeSharedDisk } from './shared-disk.ts';

export interface HungStorage extends AsyncDisposable {
  /** The image file. Mount it with `-o loop` before freezing it. */
  readonly image: string;
  /** The mount point as seen from this process. */
  readonly path: string;
  freeze(): Promise<void>;
  thaw(): Promise<void>;
}

export async function makeHungStorage(): Promise<HungStorage> {
  const disk = await makeSharedDisk('chmod 777 .', '16M');
  const mounted = join(dirname(disk.image), 'mounted');
  // The script thaws the file system when its input closes, which also covers the death of this process.
  const script = `mount -o loop ${disk.image} ${mounted} && echo || exit
    while read -r flag; do fsfreeze $flag ${mounted}; echo; done; fsfreeze -u ${mounted}`;
  const holder = spawn('unshare', ['--mount', 'sh', '-c', script], {
    stdio: ['pipe', 'pipe', 'ignore'],
    detached: true,
  });
  const exited = once(holder, 'exit');
  const lines = createInterface({ input: holder.stdout })[Symbol.asyncIterator]();
  const answer = async (): Promise<void> => {
    if ((await lines.next()).done === true) throw new Error(`cannot mount ${disk.image}`);
  };
  const set = (flag: string): Promise<void> => {
    holder.stdin.write(`${flag}\n`);
    return answer();
  };
  await answer();
  return {
    image: disk.image,
    path: `/proc/${holder.pid}/root${mounted}`,
    freeze: () => set('-f'),
    thaw: () => set('-u'),
    [Symbol.asyncDispose]: async () => {
      holder.stdin.end();
      await exited;
      await disk[Symbol.asyncDispose]();
    },
  };
}
