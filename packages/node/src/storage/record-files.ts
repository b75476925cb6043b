/**
 * The files of a record: NAME, NAME.copy, and the previous version in NAME.previous. A save writes and flushes temporary
 * files, and then renames them. Wherever it is interrupted, either the old or the new record is read back.
 */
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
  /** The serial number of the newest intact copy, or 0. */
  readonly serial: number;
  /** Whether the record exists, and none of its copies is damaged. */
  readonly isIntact: boolean;
  readonly problem: string | undefined;
}

/** @throws SystoleError if a later release wrote the record. */
export function readRecord(path: string, files: Files): RecordRead {
  const decoded = (file: string): ReturnType<typeof decodeRecord> => decodeRecord(files.get(file) ?? new Uint8Array());
  const copies = copiesOf(path).map((copy) => files.get(copy));
  for (const bytes of copies) if (bytes !== undefined) refuseLater(laterRecordFormat(bytes), recordFormat, path);
  const { content: newest, isDamaged } = newestRecord(copies);
  if (newest !== undefined) {
    // If the daemon was killed between the renames of a save, the disk is not at fault.
    const isDiskFault = isDamaged && (decoded(unfinishedCopyOf(path))?.serial ?? -1) < newest.serial;
    const problem = `${path} or its copy is damaged, missing or old; using the newer one. Check the disk`;
    const found = { type: 'present', content: newest.text } as const;
    return { found, serial: newest.serial, isIntact: !isDamaged, problem: isDiskFault ? problem : undefined };
  }
  const none = { serial: 0, isIntact: false };
  if (!isDamaged && files.get(previousOf(path)) === undefined)
    return { ...none, found: { type: 'missing' }, problem: undefined };
  return {
    ...none,
    found: { type: 'damaged', previous: decoded(previousOf(path))?.text },
    problem: `${path} and its copy are ${isDamaged ? 'damaged: their contents differ from what was written' : 'missing'}`,
  };
}
