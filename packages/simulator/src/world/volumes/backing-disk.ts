/** A backing disk of a replicated volume: its data and DRBD's metadata. Writes are numbered consecutively. */

export interface BackingDisk {
  /** The number of the last write. */
  lastWrite: number;
  /** Earlier writes that it lacks, because DRBD has taken it for a newer copy than it was. */
  gap: { readonly first: number; readonly last: number } | undefined;
  /** The last write that it had before it was rolled back, or 0. Only the laws know this. */
  hadWrite: number;
  state: 'Inconsistent' | 'Outdated' | 'Consistent';
  /** Identifies a line of changes, as DRBD's current UUID does. 0 for a blank disk. */
  generation: number;
  /** The generation that the peer had when this copy began to differ from it. */
  base: number | undefined;
  /** The last write before that. The bitmap has the later ones. */
  baseWrite: number;
  /** The two generations before the current one. */
  history: readonly number[];
  /** Its bitmap is full, so the next resynchronization copies everything. */
  isInvalid: boolean;
  isPeerOutdated: boolean;
  /** It is Outdated, but DRBD treats it as Inconsistent. */
  isWithheld: boolean;
  /** It lost power as the primary, so it may have writes that the peer never received. */
  hasCrashed: boolean;
}

/** How many of a primary's last writes its activity log covers. */
export const ACTIVITY_LOG_WRITES = 300;

export const blankMetadata = {
  state: 'Inconsistent',
  generation: 0,
  base: undefined,
  baseWrite: 0,
  history: [],
  isInvalid: true,
  isPeerOutdated: false,
  isWithheld: false,
  hasCrashed: false,
} as const;

export const blankDisk = (): BackingDisk => ({ ...blankMetadata, lastWrite: 0, gap: undefined, hadWrite: 0 });

export const diskWith = (lastWrite: number): BackingDisk => ({
  ...blankDisk(),
  lastWrite,
  state: 'Consistent',
  generation: 1,
  isInvalid: false,
});

/** The last write up to which the disk has everything. */
export const intactUpTo = ({ gap, lastWrite }: BackingDisk): number => (gap === undefined ? lastWrite : gap.first - 1);

/** Stores the writes from `first` to `last`. */
export function storeWrites(disk: BackingDisk, first: number, last: number): void {
  const missing = intactUpTo(disk) + 1;
  if (missing >= first) disk.gap = undefined;
  else disk.gap = { first: missing, last: disk.lastWrite + 1 < first ? first - 1 : (disk.gap?.last ?? missing) };
  disk.lastWrite = last;
}

/** Copies what the bitmaps and the source's activity log name. Only a full resynchronization looks at the other blocks. */
export function resynchronize(source: BackingDisk, target: BackingDisk): void {
  const tracked = source.base === undefined ? source.lastWrite : source.baseWrite;
  const first = target.isInvalid ? 1 : tracked + 1 - (source.hasCrashed ? ACTIVITY_LOG_WRITES : 0);
  storeWrites(target, first, source.lastWrite);
  target.gap ??= source.gap;
  target.isInvalid = false;
}
