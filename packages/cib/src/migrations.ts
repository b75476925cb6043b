/**
 * Converts what earlier releases have stored to the present form, when it is opened. Each function leaves the present form
 * unchanged.
 *
 * Nothing here may change the CIB itself: during a rolling upgrade, it must equal the copy of the previous release.
 */
import { crc32 } from 'node:zlib';
import type { CopyRecord } from '@systole/ra/copy-record';
import type { Origin } from './changes/origin.ts';
import type { ReplicaState } from './changes/replica.ts';
import { recordsInConfiguration, withoutRecords } from './copies/configuration-form.ts';
import type { Configuration } from './model/configuration.ts';
import type { OperationRecord } from './model/status.ts';

// ---- the state directory ----

/**
 * 0.1.0 wrote a record twice into one file, without a serial number and without a second file. If the first of `copies` is
 * such a file, each of them becomes its intact half.
 */
export function migrateRecordFiles(copies: readonly (Uint8Array | undefined)[]): readonly (Uint8Array | undefined)[] {
  const [first = new Uint8Array()] = copies;
  for (const half of [first, first.subarray(Math.floor(first.length / 2))]) {
    const start = new TextDecoder().decode(half.subarray(0, 64));
    const [line, header, length, checksum] = /^(systole-record-1 (\d+) ([\da-f]+))\n/.exec(start) ?? [];
    if (line === undefined) continue;
    const content = half.subarray(line.length, line.length + Number(length));
    if (crc32(content).toString(16) === checksum)
      return copies.map(() => Buffer.concat([Buffer.from(`${header} 0\n`), content]));
  }
  return copies;
}

/** Up to 0.8.0, the format said whether the cluster had remote nodes or bundles. If it had, `entries` had another name. */
export function migrateCibRecord(stored: object): object {
  const { notDelivered, ...rest } = stored as {
    readonly notDelivered?: unknown;
    readonly replica?: ReplicaState;
  };
  const { replica } = rest;
  return {
    ...rest,
    format: 'systole-cib/3',
    ...(notDelivered !== undefined && { entries: notDelivered }),
    ...(replica !== undefined && { replica: Array.isArray(replica.records) ? migrateHistory(replica) : replica }),
  };
}

/** Up to 0.7.0, only the command's text stated the origin of a change. */
export function migrateHistory(state: ReplicaState): ReplicaState {
  const records = state.records.map((record) => {
    const origin = record.origin === undefined ? originIn(record.command ?? '') : undefined;
    return origin === undefined ? record : { ...record, origin };
  });
  return { ...state, records };
}

function originIn(command: string): Origin | undefined {
  // The service commands with which 0.7.0 changed the configuration.
  const [, verb, service] =
    /^service (add|set|deploy|replace-disk|replace-node|promote|remove) ([^\s:]+)/.exec(command) ?? [];
  if (verb !== undefined && service !== undefined) {
    const run = /^(service (?:add|remove|deploy) .*?): /.exec(command)?.[1];
    return { type: 'service', verb, service, ...(run !== undefined && { run: { runId: run, command: run } }) };
  }
  const epoch = /^undo to (\d+)$/.exec(command)?.[1];
  if (epoch !== undefined) return { type: 'undo', epoch: Number(epoch) };
  if (command.endsWith(' (operator)')) return undefined;
  const name = /^crm_attribute ([^ =]*)/.exec(command)?.[1];
  if (name !== undefined) return { type: 'attribute', name };
  if (!command.startsWith('cibadmin ')) return undefined;
  const action = (['create', 'delete'] as const).find((one) => command.startsWith(`cibadmin --${one}`));
  return { type: 'cibadmin', action: action ?? 'edit' };
}

// ---- the journal ----

interface StoredEvent {
  readonly event: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Up to 0.5.0, these fields were only in the text. */
const fieldsInText = new Map<string, readonly [name: string, pattern: RegExp]>([
  ['node.lost', ['summary', /^(.*?\)(?=: )|.*)/]],
  ['transition.started', ['transitionNumber', /^transition (\d+)/]],
  ['transition.ended', ['reason', /^transition \d+ \S+: (.*)$/s]],
]);

export function migrateEvent<Row extends StoredEvent>(row: Row): Row {
  const [name, pattern] = fieldsInText.get(row.event) ?? [];
  const value = pattern?.exec(row.text)?.[1];
  return name === undefined || value === undefined ? row : { ...row, fields: { [name]: value, ...row.fields } };
}

// ---- the run directory ----

interface StoredResource {
  readonly records: readonly OperationRecord[];
  readonly startedWith?: object;
  readonly inFlight?: { readonly request: { readonly operation: string } };
  readonly usualStartMs?: number;
}

/** 0.1.0 saved the request that had started a resource as `lastActive`. Up to 0.5.0, only the start's record had its duration. */
export function migrateSavedResource<Saved extends StoredResource>(saved: Saved): Saved {
  const { lastActive } = saved as { readonly lastActive?: object };
  const isStarting = ['start', 'migrate_from'].includes(saved.inFlight?.request.operation ?? '');
  const usualStartMs = saved.records.find(({ operation, exitCode }) => operation === 'start' && exitCode === 0)?.execMs;
  return {
    ...(lastActive !== undefined && !isStarting && { startedWith: { request: lastActive } }),
    ...(usualStartMs !== undefined && { usualStartMs }),
    ...saved,
  };
}

// ---- backups ----

/** Up to 0.3.0, a backup did not list its directories. */
export const migrateBackup = (stored: object): object => ({ directories: [], ...stored });

/** Up to 0.9.0, the records of current copies were in the configuration, and so in a backup's, and in those of the history. */
export const migrateCopies = (
  configuration: Configuration,
  copies: Readonly<Record<string, CopyRecord>> = recordsInConfiguration(configuration),
): { readonly configuration: Configuration; readonly copies: Readonly<Record<string, CopyRecord>> } => ({
  configuration: withoutRecords(configuration),
  copies,
});

// ---- the configuration file ----

/** Up to 0.2.0, a `watchdog_timeout` without a unit meant milliseconds. No watchdog is set to 1000 seconds or more. */
export const migrateWatchdogTimeout = (written: number | string): number | string =>
  /^\d{4,}$/.test(String(written)) ? `${written}ms` : written;
