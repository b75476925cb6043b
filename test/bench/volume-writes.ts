/**
 * Measures what a volume costs an application: the latency of synced writes and of file creation, with and without the
 * mount option `dirsync`. The volume, a plain file system and a DRBD resource with the default settings share the disks
 * of two guest kernels, and take turns. The volume has the agent's DRBD settings. No daemon runs, because it takes no
 * part in a write.
 *
 *   npm run bench -- volume-writes [--rounds 7]
 *
 * Requires root, User-Mode Linux, drbd-utils, dmsetup and Python.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import os from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Lab } from '../lab/cluster.ts';
import { median, positiveInteger, spread } from '../lab/figures.ts';
import { buildPrograms } from '../support/build.ts';
import { assertReplicating, createStorage, devices, openGuests, sh } from './volume-writes/storage.ts';

type Storage = keyof typeof devices;
const storages: readonly Storage[] = ['plain disk', 'DRBD', 'volume'];
const workloads = join(import.meta.dirname, 'volume-writes', 'workloads.py');
const secondsPerWorkload = 0.4;
const mountOptions = ['defaults', 'dirsync'];

interface Sample {
  readonly workload: string;
  readonly storage: Storage;
  readonly option: string;
  readonly ms: number;
}

/** Returns the milliseconds per operation of each workload. */
async function measure(lab: Lab, device: string, option: string): Promise<readonly [string, number][]> {
  const output = await sh(
    lab,
    'n1',
    `mount -t ext4 -o ${option} ${device} /mnt; python3 ${workloads} /mnt ${secondsPerWorkload}; umount /mnt`,
  );
  await assertReplicating(lab);
  return Object.entries(JSON.parse(output) as Record<string, number>);
}

function printTable(samples: readonly Sample[]): void {
  console.log(`| Workload | Mount option | ${storages.join(' | ')} | volume / plain disk | volume / DRBD |`);
  const sorted = samples.toSorted((a, b) => a.workload.localeCompare(b.workload));
  for (const [title, row] of Map.groupBy(sorted, ({ workload, option }) => `${workload} | ${option}`)) {
    const of = (storage: Storage): number[] => row.filter((one) => one.storage === storage).map(({ ms }) => ms);
    const ratioTo = (storage: Storage): string => (median(of('volume')) / median(of(storage))).toFixed(2);
    const cells = [title, ...storages.map((storage) => spread(of(storage), 2)), ratioTo('plain disk'), ratioTo('DRBD')];
    console.log(`| ${cells.join(' | ')} |`);
  }
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { rounds: { type: 'string', default: '7' } },
  });
  const rounds = positiveInteger('--rounds', values.rounds);
  await buildPrograms();
  await using stack = new AsyncDisposableStack();
  const directory = await mkdtemp(join(os.tmpdir(), 'systole-disks-'));
  stack.defer(() => rm(directory, { recursive: true }));
  const lab = await openGuests(directory);
  stack.defer(() => lab.close());
  await createStorage(lab);
  const samples: Sample[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const option of mountOptions)
      for (const storage of storages)
        for (const [workload, ms] of await measure(lab, devices[storage], option))
          samples.push({ workload, storage, option, ms });
    console.error(`  round ${round}, load ${os.loadavg()[0]?.toFixed(1)}`);
  }
  console.log(`Milliseconds per operation: median (range) of ${rounds} rounds.`);
  printTable(samples);
}
