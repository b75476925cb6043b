/**
 * Stores a server's receipt in the daemon's state directory. That disk may be full or hung while the database works, so no action fails
 * because of it, or waits long for it. The actions read a copy in the mark `receipt`.
 */
import { mkdir, open, readlink, rename, rm, symlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import type { Receipts } from '../../src/replication/member.ts';
import type { Receipt } from '../../src/replication/receipt.ts';
import { type DataMount, missingMount, mountOf } from './data-mount.ts';
import type { Instance } from './instance.ts';
import { awaiting } from './steps.ts';

/** A write needs no flush, and takes well under a millisecond. */
const writeWaitMs = 100;
/** A start is not urgent, and a disk is busy after a boot. */
const readWaitMs = 3000;

interface Stored extends Receipt {
  /** Where the data was. */
  readonly mount?: DataMount;
}

/** The disk gets one operation at a time, so that a hung one occupies only one of the process's threads. */
let queue: Promise<unknown> = Promise.resolve();
/** By path: the text that waits for its turn. A later one replaces it. */
const pending = new Map<string, string>();
/** By path: why the last write has failed. Each cause is logged once. */
const failures = new Map<string, string>();

function enqueue<Result>(operation: () => Promise<Result>): Promise<Result> {
  const result = queue.then(operation);
  queue = Promise.allSettled([result]);
  return result;
}

/** Undefined if the work takes longer. */
async function within<Result>(limitMs: number, work: Promise<Result>): Promise<Result | undefined> {
  const late = Promise.withResolvers<undefined>();
  using _timer = setTimeout(() => late.resolve(undefined), limitMs);
  return await Promise.race([work, late.promise]);
}

/** Undefined for an agent that no daemon runs. Its receipt lasts as long as the server's process. */
function pathOf({ call, runtime }: Instance): string | undefined {
  const state = call.environment['SYSTOLE_STATE'];
  return state ? `${state}/receipts/${basename(runtime)}` : undefined;
}

/** A symbolic link is replaced atomically, even by a power cut. */
async function writeLink(path: string): Promise<void> {
  const text = pending.get(path) ?? '';
  pending.delete(path);
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await rm(`${path}.new`, { force: true });
  await symlink(text, `${path}.new`);
  await rename(`${path}.new`, path);
}

async function flush(path: string): Promise<void> {
  await using directory = await open(dirname(path));
  await directory.sync();
}

/** Without its progress, which is only a lower bound, and so need not be flushed. */
const essenceOf = (stored: Stored | undefined): string => JSON.stringify({ ...stored, progress: undefined });

function cached({ marks }: Instance): Stored | undefined {
  const text = marks.get('receipt');
  return text ? (JSON.parse(text) as Stored) : undefined;
}

async function store(instance: Instance, { record, progress, wasAlone }: Receipt): Promise<void> {
  const { marks, call } = instance;
  const [path, before] = [pathOf(instance), cached(instance)];
  const present = marks.has('unmounted') ? undefined : marks.get('mount');
  const text = JSON.stringify({ record, progress, wasAlone, mount: present ? JSON.parse(present) : before?.mount });
  if (text === marks.get('receipt') && (path === undefined || !failures.has(path))) return;
  marks.set('receipt', text);
  if (path === undefined) return;
  const isWaiting = pending.has(path);
  pending.set(path, text);
  if (isWaiting) return;
  const cause = failures.get(path);
  const written = enqueue(() => writeLink(path)).then(
    () => failures.delete(path),
    (error: NodeJS.ErrnoException) => failures.set(path, error.code ?? error.message),
  );
  if (cause !== undefined || essenceOf(before) !== essenceOf(cached(instance)))
    enqueue(() => flush(path)).catch((error: Error) => failures.getOrInsert(path, error.message));
  await within(writeWaitMs, written);
  if (failures.has(path) && failures.get(path) !== cause) call.log(`cannot write ${path}: ${failures.get(path)}`);
}

export const receiptsOf = (instance: Instance): Receipts => ({
  read: () => cached(instance),
  *write(receipt) {
    yield* awaiting(instance.attempt('store the receipt', store(instance, receipt)));
  },
});

async function load(instance: Instance, path: string): Promise<void> {
  const reading = enqueue(async () => (await readlink(path).catch(ignoreCodes('ENOENT'))) ?? '');
  const text = await within(readWaitMs, reading);
  if (text === undefined) throw new Error(`the disk has not responded within ${readWaitMs / 1000} s`);
  if (text === '') return;
  if (!Array.isArray((JSON.parse(text) as Partial<Stored> | null)?.record?.history)) throw new Error('it is damaged');
  instance.marks.set('receipt', text);
}

/** Precedes each start of the server, and any write to its data directory. Sets the marks `receipt`, `mount` and `unmounted`. */
export async function recallData(instance: Instance, directory: string): Promise<void> {
  const { marks } = instance;
  const path = pathOf(instance);
  if (path !== undefined) await instance.attempt(`read ${path}`, load(instance, path));
  const missing = await missingMount(directory, cached(instance)?.mount);
  if (missing !== undefined) marks.set('unmounted', missing);
  marks.set('mount', JSON.stringify(await mountOf(directory)));
}
