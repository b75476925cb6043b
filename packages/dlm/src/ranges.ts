/**
 * Locks on parts of one file, as `fcntl` and `lockf` take them (POSIX.1: a process replaces its own, and others wait or are
 * refused). Plain data in and out: every member of a lockspace keeps the same.
 */

/** First and last byte, both included. */
export interface Range {
  readonly start: bigint;
  readonly end: bigint;
}

/** Who locks: a table of open files, on a node. */
export interface Owner {
  readonly node: string;
  readonly owner: string;
  readonly pid: number;
}

export interface RangeLock extends Range, Owner {
  readonly isExclusive: boolean;
}

/** A request that waits for others to unlock. */
export interface Waiting extends RangeLock {
  readonly id: string;
}

export interface FileRanges {
  readonly held: readonly RangeLock[];
  /** In the order in which they came. */
  readonly waiting: readonly Waiting[];
}

export const noRanges: FileRanges = { held: [], waiting: [] };

const isSame = (a: Owner, b: Owner): boolean => a.node === b.node && a.owner === b.owner;

const overlap = (a: Range, b: Range): boolean => a.start <= b.end && b.start <= a.end;

/** The first lock of somebody else that is in the way. */
export const conflict = ({ held }: FileRanges, wanted: RangeLock): RangeLock | undefined =>
  held.find((lock) => !isSame(lock, wanted) && overlap(lock, wanted) && (lock.isExclusive || wanted.isExclusive));

/** What is left of a lock without a range: up to two pieces. */
function without(lock: RangeLock, { start, end }: Range): readonly RangeLock[] {
  if (!overlap(lock, { start, end })) return [lock];
  return [
    ...(lock.start < start ? [{ ...lock, end: start - 1n }] : []),
    ...(lock.end > end ? [{ ...lock, start: end + 1n }] : []),
  ];
}

/** With this lock in place of what its owner had there. Neighbours of the same kind become one. */
function withLock(held: readonly RangeLock[], { start, end, isExclusive, ...owner }: RangeLock): readonly RangeLock[] {
  let whole: RangeLock = { start, end, isExclusive, node: owner.node, owner: owner.owner, pid: owner.pid };
  const rest: RangeLock[] = [];
  for (const lock of held) {
    if (!isSame(lock, whole)) rest.push(lock);
    else if (lock.isExclusive === isExclusive && lock.start <= end + 1n && start <= lock.end + 1n) {
      whole = {
        ...whole,
        start: lock.start < whole.start ? lock.start : whole.start,
        end: lock.end > whole.end ? lock.end : whole.end,
      };
    } else rest.push(...without(lock, { start, end }));
  }
  return [...rest, whole];
}

export interface Outcome {
  readonly file: FileRanges;
  /** Requests that have waited, and have their locks now. */
  readonly granted: readonly Waiting[];
}

/** Whoever waited goes on where nothing is in the way any more, the first first. */
function settled(file: FileRanges): Outcome {
  let { held } = file;
  const granted: Waiting[] = [];
  const waiting = file.waiting.filter((request) => {
    if (conflict({ held, waiting: [] }, request) !== undefined) return true;
    held = withLock(held, request);
    granted.push(request);
    return false;
  });
  return { file: { held, waiting }, granted };
}

/** `isPatient`: it waits where others are in the way; else it is refused. */
export function lock(
  file: FileRanges,
  request: Waiting,
  isPatient: boolean,
): Outcome & { readonly answer: 'granted' | 'refused' | 'waits' } {
  if (conflict(file, request) === undefined) {
    // What was exclusive before may be shared now.
    const outcome = settled({ ...file, held: withLock(file.held, request) });
    return { ...outcome, answer: 'granted' };
  }
  if (!isPatient) return { file, granted: [], answer: 'refused' };
  const waiting = [...file.waiting.filter(({ id }) => id !== request.id), request];
  return { file: { ...file, waiting }, granted: [], answer: 'waits' };
}

export const unlock = (file: FileRanges, owner: Owner, range: Range): Outcome =>
  settled({
    ...file,
    held: file.held.flatMap((one) => (isSame(one, owner) ? without(one, range) : [one])),
  });

/** The request of this owner that waits for exactly this lock. */
export const waitingFor = ({ waiting }: FileRanges, wanted: RangeLock): Waiting | undefined =>
  waiting.find(
    (one) =>
      isSame(one, wanted) &&
      one.pid === wanted.pid &&
      one.start === wanted.start &&
      one.end === wanted.end &&
      one.isExclusive === wanted.isExclusive,
  );

/** The owner has closed the file, or was ended while it waited. */
export const close = (file: FileRanges, owner: Owner): Outcome =>
  settled({
    held: file.held.filter((one) => !isSame(one, owner)),
    waiting: file.waiting.filter((one) => !isSame(one, owner)),
  });

/** Those who are not among these nodes have no locks any more. */
export const onlyOf = (file: FileRanges, nodes: readonly string[]): Outcome =>
  settled({
    held: file.held.filter(({ node }) => nodes.includes(node)),
    waiting: file.waiting.filter(({ node }) => nodes.includes(node)),
  });
