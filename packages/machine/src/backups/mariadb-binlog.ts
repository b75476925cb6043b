/**
 * Uploads and replays MariaDB's binary logs. Every node numbers its files from 1, and a former primary's may end with commits that the
 * failover has discarded. A term therefore names its own files, and the transactions that count from them.
 */
import { createInterface } from 'node:readline';
import { SystoleError } from '@systole/kernel';
import { formatGtids, type Gtid, lineageOf, parseGtids, sequenceIn, standbyDomain } from '@systole/ra/mariadb/gtid';
import { backupsOf, type Catalog, type RestorePlan, type Term } from '@systole/services/backups/catalog';
import type { MariadbClient } from '../databases/mariadb-client.ts';
import type { Log, Upload, Uploaded } from './driver.ts';
import { pipe, start, type Started } from './programs.ts';
import type { Restic } from './restic.ts';

export interface BinaryLogs {
  /** GTID positions. The term has the transactions after `start`, up to the start of the next term or else to `end`. */
  readonly start: string;
  readonly end: string;
  /** The last one may be incomplete, and is then uploaded again. */
  readonly files: readonly { readonly name: string; readonly snapshot: string; readonly start: string }[];
}

/** A file that is still growing is read again for each upload, so it is closed at this size. */
const rotateBytes = 16 * 2 ** 20;

/** The last transaction of each domain. What was written to a standby is not part of the data. */
export const positionOf = (text: string): readonly Gtid[] => [
  ...new Map(
    parseGtids(text)
      .filter(({ domain }) => domain !== standbyDomain)
      .toSorted((a, b) => a.sequence - b.sequence)
      .map((gtid) => [gtid.domain, gtid]),
  ).values(),
];

const isWithin = (position: readonly Gtid[], limit: readonly Gtid[]): boolean =>
  position.every(({ domain, sequence }) => sequence <= sequenceIn(limit, domain));

const later = (a: readonly Gtid[], b: readonly Gtid[]): readonly Gtid[] => positionOf(formatGtids([...a, ...b]));

/** The part of an uploaded position that a new primary has too. */
const sharedPart = (uploaded: readonly Gtid[], state: readonly Gtid[]): readonly Gtid[] =>
  uploaded.flatMap((gtid) => {
    const own = state.find(({ domain, serverId }) => domain === gtid.domain && serverId === gtid.serverId);
    const known = own ?? state.findLast(({ domain, sequence }) => domain === gtid.domain && sequence < gtid.sequence);
    return known === undefined ? [] : { ...known, sequence: Math.min(known.sequence, gtid.sequence) };
  });

interface Source {
  readonly client: MariadbClient;
  readonly restic: Restic;
  readonly directory: string;
}

async function upload(
  { client, restic, directory }: Source,
  [until, state]: readonly [number, string],
  { continued, own }: Upload<BinaryLogs>,
): Promise<Uploaded<BinaryLogs> | 'gap'> {
  const end = positionOf(state);
  const from = continued === undefined ? end : sharedPart(positionOf(continued.head.details.end), parseGtids(state));
  const position = sequenceIn(end, 0);
  if (own?.end === formatGtids(end)) return { position, until, details: own };
  const present = client.query('SHOW BINARY LOGS').map((row) => row.split('\t'));
  const wanted: { readonly name: string; readonly start: string }[] = [];
  for (const [name = ''] of present.toReversed()) {
    const [first = ''] = client.query(`SELECT BINLOG_GTID_POS('${name}', 4)`);
    wanted.unshift({ name, start: formatGtids(positionOf(first)) });
    if (isWithin(positionOf(first), from)) break;
  }
  if (!isWithin(positionOf(wanted[0]?.start ?? state), from)) return 'gap';
  const { id: snapshot } = await restic.saveFiles(
    wanted.map(({ name }) => name),
    directory,
    ['--force'],
  );
  if (Number(present.at(-1)?.[1]) > rotateBytes) client.query('FLUSH LOCAL BINARY LOGS');
  const earlier = own?.files.filter(({ name }) => !wanted.some((one) => one.name === name)) ?? [];
  const files = [...earlier, ...wanted.map((one) => ({ ...one, snapshot }))];
  return { position, until, details: { start: own?.start ?? formatGtids(from), end: formatGtids(end), files } };
}

export function openBinaryLog(source: Source): Log<BinaryLogs> {
  const until = Date.now();
  const [row = ''] = source.client.query('SELECT @@server_id, @@encrypt_binlog, @@version, @@gtid_binlog_state');
  const [id, isEncrypted, version = '', text = ''] = row.split('\t');
  const state = parseGtids(text);
  if (lineageOf(state) !== id) throw new SystoleError('failed', 'the server is not the primary');
  if (isEncrypted === '1')
    throw new SystoleError(
      'refused',
      'backups do not support encrypt_binlog, because mariadb-binlog cannot read such logs',
    );
  if (/^10\.[0-7]\./u.test(version)) throw new SystoleError('refused', 'backups require MariaDB 10.8 or later');
  const ends = state.flatMap(({ domain, serverId, sequence }) =>
    domain === 0 ? [[String(serverId), sequence] as const] : [],
  );
  return { lineage: id, ends: Object.fromEntries(ends), upload: (request) => upload(source, [until, text], request) };
}

/** The files that may have transactions after this position. */
const filesAfter = ({ files, end }: BinaryLogs, position: readonly Gtid[]): BinaryLogs['files'] =>
  files.filter((_, index) => !isWithin(positionOf(files[index + 1]?.start ?? end), position));

export const withoutExpiredLogs = (catalog: Catalog<BinaryLogs>): readonly Term<BinaryLogs>[] =>
  catalog.terms.map((term) => {
    const oldest = backupsOf(catalog, term.series)[0]?.details['gtids'];
    return oldest === undefined
      ? term
      : { ...term, details: { ...term.details, files: filesAfter(term.details, positionOf(oldest)) } };
  });

/** The transactions to apply from the files of one term. */
export interface Replay {
  readonly files: readonly string[];
  readonly from: readonly Gtid[];
  readonly to: readonly Gtid[];
}

const read = ({ files, from, to }: Replay, ...options: readonly string[]): Started =>
  start([
    'mariadb-binlog',
    '--no-defaults',
    '--skip-gtid-strict-mode',
    ...(from.length === 0 ? [] : [`--start-position=${formatGtids(from)}`]),
    `--stop-position=${formatGtids(to)}`,
    ...options,
    ...files,
  ]);

const gtidHeader = /^#(\d\d)(\d\d)(\d\d) +(\d+):(\d\d):(\d\d) server id \d+ +end_log_pos \d+ .*\tGTID (\d+-\d+-\d+)/u;

/** Returns the position before the first transaction at that time or later. @throws SystoleError if one before it is missing. */
async function scan(replay: Replay, at: number): Promise<{ readonly to: readonly Gtid[]; readonly isLast: boolean }> {
  const { child, done } = read(replay, '--base64-output=decode-rows');
  const reached = new Map(replay.from.map((gtid) => [gtid.domain, gtid]));
  const missing = (): SystoleError =>
    new SystoleError(
      'failed',
      `the binary logs in the backup have a gap after GTID ${formatGtids([...reached.values()])}`,
    );
  try {
    for await (const line of createInterface({ input: child.stdout })) {
      const [, year, month, day, hour, minute, second, id = ''] = gtidHeader.exec(line) ?? [];
      const [gtid] = parseGtids(id);
      const last = gtid && (reached.get(gtid.domain)?.sequence ?? 0);
      if (gtid === undefined || last === undefined || gtid.sequence <= last || !isWithin([gtid], replay.to)) continue;
      if (gtid.sequence !== last + 1) throw missing();
      if (
        Date.UTC(2000 + Number(year), Number(month) - 1, Number(day), Number(hour), Number(minute), Number(second)) >=
        at
      )
        return { to: [...reached.values()], isLast: true };
      reached.set(gtid.domain, gtid);
      // The file may end in the middle of a later transaction.
      if (isWithin(replay.to, [...reached.values()])) return { to: replay.to, isLast: false };
    }
    await done;
    throw missing();
  } finally {
    child.kill();
    child.stdout.destroy();
  }
}

/** Downloads the logs after the full backup, and converts the time into a position. */
export async function fetchLogs(
  restic: Restic,
  plan: RestorePlan<BinaryLogs>,
  directory: string,
): Promise<readonly Replay[]> {
  const { backup, terms, at = Infinity } = plan;
  const replays: Replay[] = [];
  let from = positionOf(backup.details['gtids'] ?? '');
  for (const [index, { details }] of terms.entries()) {
    const end = positionOf(terms[index + 1]?.details.start ?? details.end);
    if (isWithin(end, from)) continue;
    const [wanted, place] = [filesAfter(details, from), `${directory}/${index}`];
    // A later snapshot has the more complete copy of a file.
    for (const snapshot of new Set(wanted.map((one) => one.snapshot))) await restic.restore(snapshot, place);
    const files = wanted.map(({ name }) => `${place}/${name}`);
    const { to, isLast } = await scan({ files, from, to: later(from, end) }, at);
    if (!isWithin(to, from)) replays.push({ files, from, to });
    if (isLast) break;
    from = to;
  }
  return replays;
}

export async function applyLogs(replay: Replay, client: Started): Promise<void> {
  client.child.stdout.resume();
  // The tool rejects a range without a transaction, and skips the domains that have no stop position.
  const to = replay.to.filter((gtid) => !isWithin([gtid], replay.from));
  const from = replay.from.filter(({ domain }) => to.some((one) => one.domain === domain));
  await pipe(read({ ...replay, from, to }), client);
}
