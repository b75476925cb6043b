/**
 * The files of a record: NAME, NAME.copy, and the previous version in NAME.previous. A save writes and flushes temporary
 * files, and then renames them. Wherever it is interrupted, either the old or the new record is read back.
 */
import { migrateRecordFiles } from '@systole/cib/migrations';
import { refuseLater } from './format.ts';
import { decodeRecord, laterRecordFormat, newestRecord, recordFormat } from './records.ts';

/** The contents of files by path. A missing file has none. */
export type Files = ReadonlyMap<string, Uint8Array | undefined>;

/** A record as found on disk. `previous` is the last older version, if only that is readable. */
export type Found<Content> =
  | { readonly type: 'present'; readonly content: Content }
  | { readonly type: 'missing' }
  | { readonly type: 'damaged'; readonly previous?: Content | undefined };

export const temporarySuffix = '.new';

export const copiesOf = (path: string): readonly [string, string] => [path, `${path}.copy`];
const previousOf = (path: string): string => `${path}.previous`;
const unfinishedCopyOf = (path: string): string => copiesOf(path)[1] + temporarySuffix;

/** The files that `readRecord` needs. */
export const filesOfRecord = (path: string): readonly string[] => [
  ...copiesOf(path),
  previousOf(path),
  unfinishedCopyOf(path),
];

/** The two files of a record that is overwritten in place. */
export const slotsOf = (path: string): readonly [string, string] => [`${path}.0`, `${path}.1`];

/**
 * The renames that complete a save, in order. The copy covers the moment in which the first file is renamed away, so
 * that happens only if both are intact.
 */
export const renamesOf = (path: string, isIntact: boolean): readonly (readonly [from: string, to: string])[] => [
  ...(isIntact ? [[path, previousOf(path)] as const] : []),
  ...copiesOf(path).map((copy) => [copy + temporarySuffix, copy] as const),
];

export interface RecordRead {
  readonly found: Found<string>;
  /** The serial number of the version that was read, or 0. */
  readonly serial: number;
  /** Whether the record exists, and none of its copies is damaged. */
  readonly isIntact: boolean;
  readonly problem: string | undefined;
}

/** @throws SystoleError if a later release wrote the record. */
export function readRecord(path: string, files: Files): RecordRead {
  const decoded = (file: string): ReturnType<typeof decodeRecord> =>
    decodeRecord(migrateRecordFiles([files.get(file)])[0] ?? new Uint8Array());
  const copies = migrateRecordFiles(copiesOf(path).map((copy) => files.get(copy)));
  for (const bytes of copies) if (bytes !== undefined) refuseLater(laterRecordFormat(bytes), recordFormat, path);
  const { content: newest, isDamaged } = newestRecord(copies);
  if (newest !== undefined && !isDamaged)
    return {
      found: { type: 'present', content: newest.text },
      serial: newest.serial,
      isIntact: true,
      problem: undefined,
    };
  const previous = decoded(previousOf(path));
  const none = { serial: previous?.serial ?? 0, isIntact: false };
  const lost = (how: string): RecordRead => ({
    ...none,
    found: { type: 'damaged', previous: previous?.text },
    problem: `${path} and its copy are ${how}`,
  });
  if (newest === undefined) {
    if (isDamaged) return lost('damaged: their contents differ from what was written');
    return files.get(previousOf(path)) === undefined
      ? { ...none, found: { type: 'missing' }, problem: undefined }
      : lost('missing');
  }
  // If the daemon was killed between the renames of a save, the disk is not at fault.
  const isDiskFault = (decoded(unfinishedCopyOf(path))?.serial ?? -1) < newest.serial;
  // A save renames the first file to NAME.previous and puts a newer one in its place. If no copy is newer, that one is lost.
  if (isDiskFault && copies[0] !== undefined && newest.serial <= none.serial)
    return lost('damaged or old: neither is the last version that was written');
  const problem = `${path} or its copy is damaged, missing or old; using the newer one. Check the disk`;
  const found = { type: 'present', content: newest.text } as const;
  return { found, serial: newest.serial, isIntact: false, problem: isDiskFault ? problem : undefined };
}
