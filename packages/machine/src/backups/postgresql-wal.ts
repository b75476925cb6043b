/**
 * Uploads PostgreSQL's WAL from its own directory. A replication slot keeps the files until then, up to `max_slot_wal_keep_size`. The server
 * has no `archive_command`, so neither a shutdown nor a promotion waits for the location.
 */
import { existsSync } from 'node:fs';
import { SystoleError } from '@systole/kernel';
import { backupSlotName as slotName } from '@systole/procedures/backup-task';
import { type LocalServer, query } from '../postgresql/local-server.ts';
import type { Log, Upload, Uploaded } from './driver.ts';
import { pgbackrest, pgbackrestDirectory } from './pgbackrest.ts';
import { exitStatusOf, run } from './programs.ts';
import type { Repository } from './repository.ts';

/** The last transaction of an upload. A recovery to a time ends only at a later commit. */
export interface Marker {
  readonly timeline: number;
  readonly time: number;
  /** Every commit before `time` precedes this position. */
  readonly position: number;
  /** The server's snapshot for as long as no other transaction ends. */
  readonly idleSnapshot: string;
}

/** pgBackRest's exit status if the repository has other contents under the same name. */
const duplicateStatus = 45;
const segmentsPerRecord = 32;

/** No statement may wait for a standby, or depend on the operator's defaults. */
const sql = (server: LocalServer, statements: string): readonly string[] =>
  query(
    server,
    `SET synchronous_commit = local; SET default_transaction_read_only = off; SET search_path = pg_catalog; ${statements}`,
  ).split(/[|\n]/u);

export const parseLsn = (text: string): number =>
  text.split('/').reduce((sum, part) => sum * 2 ** 32 + Number.parseInt(part, 16), 0);

export const formatLsn = (lsn: number): string =>
  `${Math.floor(lsn / 2 ** 32).toString(16)}/${(lsn % 2 ** 32).toString(16)}`;

const hex8 = (value: number): string => value.toString(16).toUpperCase().padStart(8, '0');

export const dropSlot = (server: LocalServer, condition = 'true'): void =>
  void sql(
    server,
    `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '${slotName}' AND ${condition}`,
  );

/** It works on a standby too. A slot that has exceeded the limit is replaced. */
export function retainWal(server: LocalServer, position = 0): void {
  dropSlot(server, `(wal_status = 'lost' OR restart_lsn IS NULL)`);
  const lsn = `'${formatLsn(position)}'::pg_lsn`;
  const end = 'CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END';
  sql(
    server,
    `SELECT pg_create_physical_replication_slot('${slotName}', true) WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '${slotName}');
    SELECT pg_replication_slot_advance(slot_name, least(${lsn}, ${end})) FROM pg_replication_slots
      WHERE slot_name = '${slotName}' AND restart_lsn < least(${lsn}, ${end})`,
  );
}

interface Timeline {
  readonly id: number;
  readonly start: number;
  readonly end: number;
}

interface Wal {
  readonly systemId: string;
  readonly segmentBytes: number;
  /** Oldest first. The last one is the server's, and ends at its position. */
  readonly timelines: readonly Timeline[];
  readonly current: Timeline;
}

function readWal(server: LocalServer): Wal {
  if (sql(server, 'SELECT pg_is_in_recovery()')[0] !== 'f')
    throw new SystoleError('failed', 'the server is not the primary');
  const [systemId = '', size, file = '', end = ''] = sql(
    server,
    `SELECT system_identifier, bytes_per_wal_segment, pg_walfile_name(pg_current_wal_flush_lsn()), pg_current_wal_flush_lsn()
      FROM pg_control_system(), pg_control_init()`,
  );
  const id = Number.parseInt(file.slice(0, 8), 16);
  const history = id === 1 ? '' : query(server, `SELECT pg_read_file('pg_wal/${hex8(id)}.history')`);
  const ends = [...history.matchAll(/^(\d+)\t(\S+)/gmu)].map(([, number, lsn = '']) => ({
    id: Number(number),
    end: parseLsn(lsn),
  }));
  const current = { id, start: ends.at(-1)?.end ?? 0, end: parseLsn(end) };
  const earlier = ends.map((one, index) => ({ ...one, start: ends[index - 1]?.end ?? 0 }));
  return { systemId, segmentBytes: Number(size), timelines: [...earlier, current], current };
}

/** After a forced promotion, two timelines may have the same number. */
const lineageOf = ({ systemId }: Wal, { id, start }: Timeline): string => `${systemId}.${id}.${start}`;

export function currentLineage(server: LocalServer): string {
  const wal = readWal(server);
  return lineageOf(wal, wal.current);
}

/** The segment in which a timeline begins belongs to it. */
function segmentName({ timelines, segmentBytes }: Wal, position: number): string {
  const { id = 1 } = timelines.findLast(({ start }) => start < position + segmentBytes) ?? {};
  return hex8(id) + hex8(Math.floor(position / 2 ** 32)) + hex8(Math.floor((position % 2 ** 32) / segmentBytes));
}

/** Commits a transaction, and ends the segment. Also returns the position in the last segment to upload. */
function mark(server: LocalServer, { current }: Wal): readonly [Marker, number] {
  const [time, position = '', oldest, xid = '', end = ''] = sql(
    server,
    `SELECT floor(extract(epoch FROM clock_timestamp()) * 1000), pg_current_wal_insert_lsn(), pg_snapshot_xmin(pg_current_snapshot()), pg_current_xact_id();
    SELECT pg_switch_wal()`,
  );
  const next = BigInt(xid) + 1n;
  const idleSnapshot = oldest === xid ? `${next}:${next}:` : '';
  return [{ timeline: current.id, time: Number(time), position: parseLsn(position), idleSnapshot }, parseLsn(end)];
}

async function upload(
  server: LocalServer,
  repository: Repository,
  wal: Wal,
  { series, continued, own, backups, save }: Upload<Marker>,
): Promise<Uploaded<Marker> | 'gap'> {
  const tool = pgbackrest(repository, server, series);
  const { segmentBytes, timelines, current } = wal;
  const startOf = (position: number): number => position - (position % segmentBytes);
  const directory = `${server.data}/pg_wal`;
  let position = startOf(continued?.from ?? current.end);

  /** Returns false if a file has been recycled. */
  async function pushUntil(end: number): Promise<boolean> {
    for (let count = 1; position < end; count += 1) {
      const name = segmentName(wal, position);
      const exists = (): boolean => existsSync(`${directory}/${name}`);
      await tool('archive-push', `${directory}/${name}`).catch((error: unknown) => {
        // The former primary has uploaded its own copy of that segment, whose unused end may differ.
        const isUploaded = exitStatusOf(error) === duplicateStatus && !name.startsWith(hex8(current.id));
        if (!isUploaded && exists()) throw error;
      });
      if (!exists()) return false;
      position += segmentBytes;
      if (count % segmentsPerRecord !== 0 || own === undefined || continued === undefined) continue;
      await save({ position, until: continued.head.until, details: own });
      retainWal(server, position);
    }
    return true;
  }

  if (continued === undefined) {
    const { location } = repository;
    if ('directory' in location)
      await run([
        'install',
        '-d',
        '-m',
        '700',
        '-o',
        server.owner,
        `${location.directory}/${pgbackrestDirectory(repository)}`,
      ]);
    await tool('stanza-create');
  }
  for (const { id } of own === undefined ? timelines : []) {
    const history = `${directory}/${hex8(id)}.history`;
    if (existsSync(history)) await tool('archive-push', history);
  }
  // The backlog comes first, so that a location that is full does not cause new segments.
  if (!(await pushUntil(startOf(current.end)))) return 'gap';
  const [now, snapshot] = sql(
    server,
    'SELECT floor(extract(epoch FROM clock_timestamp()) * 1000), pg_current_snapshot()',
  );
  if (own !== undefined && own.idleSnapshot === snapshot && backups.every((one) => one.position <= own.position))
    return { position, until: Number(now), details: own };
  const [marker, end] = mark(server, wal);
  if (!(await pushUntil(Math.ceil(end / segmentBytes) * segmentBytes))) return 'gap';
  return { position, until: marker.time, details: marker };
}

export function openWal(server: LocalServer, repository: Repository): Log<Marker> {
  const wal = readWal(server);
  return {
    lineage: lineageOf(wal, wal.current),
    ends: Object.fromEntries(wal.timelines.map((one) => [lineageOf(wal, one), one.end])),
    upload: (request) => upload(server, repository, wal, request),
  };
}
