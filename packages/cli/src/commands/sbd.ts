/**
 * `systole sbd`: configures this node's watchdog and the shared disks used for fencing. Disk I/O is done by one of the
 * daemon's programs, with one process per disk, so that a hung disk does not delay the others.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { SelfFencingReport } from '@systole/api';
import { ignoreCodes, isJson, SystoleError, withErrorContext } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { type RunFailure, runFile } from '@systole/machine/system/run-file';
import { type Document, parseDocument } from 'yaml';
import { table } from '../render/table.ts';
import { pairArgument } from '../shell/arguments.ts';
import type { Context } from '../shell/context.ts';
import { nodeFilePath } from '../shell/node-file.ts';
import { UsageError } from '../shell/failure.ts';
import { checkNodeFile } from './cluster/check-node-file.ts';

const DISKS_MAX = 3;
/** Timeout for one disk command. A slower disk is unusable for fencing. */
const ANSWER_MS = 10_000;

interface Times {
  readonly watchdogS: number;
  readonly allocateS: number;
  readonly loopS: number;
  readonly msgwaitS: number;
}

interface Slot {
  readonly slot: number;
  readonly node: string;
  readonly watcher?: { readonly isArmed: boolean; readonly deathS: number };
  readonly letter?: { readonly message: string; readonly from: string };
}

interface Found {
  readonly disk: string;
  readonly header?: Times & { readonly uuid: string };
  readonly slots?: readonly Slot[];
  readonly problem?: string;
  readonly isUninitialized?: true;
}

// --- disk access -------------------------------------------------------------------------------------------------

/** Locates the daemon's disk program, either in the source tree or in the built distribution. */
function diskCommandProgram(): string {
  const places = ['../../../daemon/src/host/disk/disk-command-process.ts', '../daemon/src/disk-command-process.js'];
  const found = places.map((path) => fileURLToPath(new URL(path, import.meta.url))).find((path) => existsSync(path));
  if (found === undefined)
    throw new SystoleError('notFound', 'the systoled programs are not installed on this machine');
  return found;
}

/** The disk program's exit status for a disk without a header. */
const uninitializedStatus = 3;

/** Runs one disk command on several disks concurrently. */
function runOnDisks(disks: readonly string[], command: object): Promise<readonly Found[]> {
  const program = diskCommandProgram();
  const options = { timeout: ANSWER_MS, killSignal: 'SIGKILL' } as const;
  return Promise.all(
    disks.map((disk) =>
      runFile(process.execPath, ['--', program, disk, JSON.stringify(command)], options).then(
        ({ stdout }): Found => ({ disk, ...(JSON.parse(stdout) as object) }),
        ({ stderr = '', code }: RunFailure): Found => ({
          disk,
          problem: stderr.trim() || `no response within ${ANSWER_MS} ms`,
          ...(code === uninitializedStatus ? { isUninitialized: true } : {}),
        }),
      ),
    ),
  );
}

// --- the configuration file --------------------------------------------------------------------------------------

interface NodeFile {
  readonly path: string;
  readonly document: Document;
  /** A JSON file is written back as JSON, because other programs may read it. */
  readonly isJson: boolean;
}

function readNodeFile(context: Context): NodeFile {
  const path = nodeFilePath(context);
  return withErrorContext('notFound', 'this machine is not a cluster node', () => {
    const text = readFileSync(path, 'utf8');
    const document = parseDocument(text);
    // An empty section cannot take settings, and means the same as an absent one.
    if (document.toJS()?.disks === null) document.delete('disks');
    return { path, document, isJson: isJson(text) };
  });
}

/**
 * Replaces the file atomically. After a power failure the daemon must find either the old or the new file, or it cannot
 * start.
 */
async function writeNodeFile(context: Context, { path, document, isJson: staysJson }: NodeFile): Promise<void> {
  const text = staysJson ? `${JSON.stringify(document.toJS(), undefined, 2)}\n` : document.toString();
  await replaceFile(path, text);
  context.answer(
    settingsOf(document),
    `wrote ${path}; the change applies when the daemon starts. If it is running, restart it: systole cluster restart`,
  );
}

const devicesOf = (document: Document): readonly string[] => {
  const devices = (document.toJS() as { readonly disks?: { readonly devices?: readonly string[] } }).disks?.devices;
  return devices ?? [];
};

/** Maps each setting's command-line name to its path in the configuration file. */
const places: Readonly<Record<string, readonly string[]>> = {
  'watchdog-device': ['watchdog'],
  'watchdog-module': ['watchdog_module'],
  'watchdog-timeout': ['watchdog_timeout'],
  start: ['disks', 'start'],
  'timeout-action': ['disks', 'timeout_action'],
};

const settingsOf = (document: Document): Readonly<Record<string, unknown>> => ({
  ...Object.fromEntries(
    Object.entries(places).flatMap(([name, place]) => {
      const value = document.getIn(place);
      return value === undefined ? [] : [[name, value]];
    }),
  ),
  devices: devicesOf(document),
});

// --- commands ----------------------------------------------------------------------------------------------------

export async function status(context: Context): Promise<number> {
  const live = (await context.client.status().catch(ignoreCodes('unavailable')))?.selfFencing;
  const file = live === undefined ? readNodeFile(context).document : undefined;
  const disks = live?.disks.map(({ disk }) => disk) ?? (file === undefined ? [] : devicesOf(file));
  const found = await runOnDisks(disks, { type: 'describe' });
  const lines = [
    live === undefined
      ? 'The daemon is not running, or is running without a watchdog or disks. Settings from the configuration file:'
      : undefined,
    watchdogText(live, file),
    disks.length === 0 ? 'disks: none' : undefined,
    ...found.map((one) => diskText(one, live)),
  ];
  context.answer({ daemon: live, disks: found }, lines.filter((line) => line !== undefined).join('\n'));
  return found.some(({ problem }) => problem !== undefined) ? 1 : 0;
}

function watchdogText(live: SelfFencingReport | undefined, file: Document | undefined): string {
  const device = live?.watchdog?.device ?? (file?.get('watchdog') as string | undefined);
  if (device === undefined) return 'watchdog: none';
  if (live === undefined) return `watchdog: ${device}, not armed`;
  const { countdownS } = live.watchdog ?? {};
  return `watchdog: ${device}, armed, ${countdownS === undefined ? 'countdown unknown' : `${countdownS} s`}`;
}

function diskText({ disk, header, slots = [], problem }: Found, live: SelfFencingReport | undefined): string {
  if (header === undefined) return `disk ${disk}: ${problem ?? 'unknown'}`;
  const row = live?.disks.find((one) => one.disk === disk);
  const watched = row === undefined ? '' : row.isSeen ? ', watched' : ', NOT READ by the daemon';
  const rows = slots.map(({ slot, node, letter, watcher }) => [
    String(slot),
    node,
    letter === undefined ? 'no message' : `${letter.message}${letter.from === '' ? '' : ` (${letter.from})`}`,
    watcher === undefined
      ? 'watchdog unknown'
      : watcher.isArmed
        ? `reset within ${watcher.deathS} s`
        : 'no watchdog, or shut down',
  ]);
  const head = `disk ${disk}: watchdog ${header.watchdogS} s, msgwait ${header.msgwaitS} s${watched}`;
  return rows.length === 0 ? `${head}\n  no slots are allocated` : `${head}\n${table(rows, '  ')}`;
}

export async function configure(context: Context, args: readonly string[]): Promise<void> {
  const file = readNodeFile(context);
  const pairs = args.filter((word) => word !== 'show').map(pairArgument);
  if (pairs.length === 0) {
    const settings = settingsOf(file.document);
    context.answer(settings, () =>
      Object.entries(settings)
        .map(([name, value]) => `${name}=${Array.isArray(value) ? value.join(',') : String(value)}`)
        .join('\n'),
    );
    return;
  }
  for (const [name, value] of pairs) {
    const place = places[name];
    if (place === undefined)
      throw new UsageError(`unknown setting "${name}"; expected one of ${Object.keys(places).join(', ')}`);
    if (place[0] === 'disks' && devicesOf(file.document).length === 0) {
      throw new SystoleError('refused', `${name} requires an SBD disk; first run: systole sbd device add DEVICE`);
    }
    if (value === '') file.document.deleteIn(place);
    else file.document.setIn(place, value);
  }
  checkNodeFile(context, file.path, file.document.toString(), readFileSync(file.path, 'utf8'));
  await writeNodeFile(context, file);
}

const timeNames: Readonly<Record<string, keyof Times>> = {
  'watchdog-timeout': 'watchdogS',
  'allocate-timeout': 'allocateS',
  'loop-timeout': 'loopS',
  'msgwait-timeout': 'msgwaitS',
};

function readTimes(words: readonly string[]): Times {
  const given: Record<string, number> = {};
  for (const [name, value] of words.map(pairArgument)) {
    const field = timeNames[name];
    if (field === undefined)
      throw new UsageError(`unknown timeout "${name}"; expected one of ${Object.keys(timeNames).join(', ')}`);
    if (!/^\d{1,5}$/.test(value)) throw new UsageError(`${name}: expected a number of seconds, found "${value}"`);
    given[field] = Number(value);
  }
  const watchdogS = given['watchdogS'] ?? 5;
  return { watchdogS, allocateS: 2, loopS: 1, msgwaitS: 2 * watchdogS, ...given };
}

export async function addDevices(context: Context, words: readonly string[]): Promise<void> {
  const file = readNodeFile(context);
  const added = words.filter((word) => !word.includes('='));
  const times = readTimes(words.filter((word) => word.includes('=')));
  const devices = [...new Set([...devicesOf(file.document), ...added])];
  if (added.length === 0) throw new UsageError('sbd device add: missing argument DEVICE');
  if (added.some((path) => !isAbsolute(path))) throw new UsageError('specify each disk by its absolute path');
  if (devices.length > DISKS_MAX)
    throw new SystoleError('refused', `too many disks: ${devices.length} (the maximum is ${DISKS_MAX})`);
  if (times.msgwaitS < 2 * times.watchdogS) {
    context.remark(
      'warning: msgwait-timeout is less than twice watchdog-timeout; fencing waits long enough only for nodes that record their own watchdog timeout on the disk',
    );
  }
  for (const { disk, header, problem, isUninitialized } of await runOnDisks(added, { type: 'describe' })) {
    if (header !== undefined) {
      context.remark(`${disk} is already initialized; keeping its slots and timeouts`);
    } else if (isUninitialized !== true) {
      throw new SystoleError('failed', `${disk}: ${problem ?? 'unknown'}`);
    } else if (
      await context.confirm(`This overwrites the beginning of ${disk} and destroys any data on it. Continue?`)
    ) {
      const [made] = await runOnDisks([disk], { type: 'create', times, uuid: randomBytes(16).toString('hex') });
      if (made?.problem !== undefined) throw new SystoleError('failed', `${disk}: ${made.problem}`);
    } else {
      throw new SystoleError('refused', `${disk} was not changed`);
    }
  }
  file.document.setIn(['disks', 'devices'], devices);
  await writeNodeFile(context, file);
}

export async function removeDevices(context: Context, removed: readonly string[]): Promise<void> {
  const file = readNodeFile(context);
  const devices = devicesOf(file.document);
  const unknown = removed.find((path) => !devices.includes(path));
  if (unknown !== undefined)
    throw new SystoleError('notFound', `${unknown} is not a configured disk; configured disks: ${devices.join(', ')}`);
  const left = devices.filter((path) => !removed.includes(path));
  if (left.length === 0) file.document.delete('disks');
  else file.document.setIn(['disks', 'devices'], left);
  await writeNodeFile(context, file);
}

export async function message(context: Context, [node = '', text = '']: readonly string[]): Promise<number> {
  const disks = devicesOf(readNodeFile(context).document);
  if (disks.length === 0)
    throw new SystoleError(
      'notFound',
      'no SBD disks are configured on this node; to add one: systole sbd device add DEVICE',
    );
  if (!['clear', 'test'].includes(text) && !(await context.confirm(`Send "${text}" to ${node}?`))) return 1;
  const letter = { message: text, from: hostname() };
  const found = await runOnDisks(disks, { type: 'post', node, letter });
  const written = found.filter(({ problem }) => problem === undefined).length;
  const problems = found.flatMap(({ disk, problem }) => (problem === undefined ? [] : [`${disk}: ${problem}`]));
  context.answer(found, [`written to ${written} of ${disks.length} disks`, ...problems].join('\n'));
  return written > disks.length / 2 ? 0 : 1;
}

export async function purge(context: Context): Promise<void> {
  const file = readNodeFile(context);
  if (
    !(await context.confirm(
      'Without a watchdog and SBD disks, this node can only be fenced by an external device. Continue?',
    ))
  )
    return;
  for (const name of ['watchdog', 'watchdog_module', 'watchdog_timeout', 'disks']) file.document.delete(name);
  await writeNodeFile(context, file);
}
