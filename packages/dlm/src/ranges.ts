/**
 * POSIX byte-range locks on one file, as taken by `fcntl` and `lockf`. A process replaces its own locks; conflicting
 * requests from others wait or fail. The functions are pure, so every member of a lockspace computes the same result.
 */

/** First and last byte, inclusive. */
export interface Range {
  readonly start: bigint;
  readonly end: bigint;
}

/** The owner of a lock: a file descriptor table on a node. */
export interface Owner {
  readonly node: string;
  readonly owner: string;
  readonly pid: number;
}

export interface RangeLock extends Range, Owner {
  readonly isExclusive: boolean;
}

/** A request that is blocked by a conflicting lock. */
export interface Waiting extends RangeLock {
  readonly id: string;
}

export interface FileRanges {
  readonly held: readonly RangeLock[];
  /** In order of arrival. */
  readonly waiting: readonly Waiting[];
}

export const noRanges: FileRanges = { held: [], waiting: [] };

const isSame = (a: Owner, b: Owner): boolean => a.node === b.node && a.owner === b.owner;

const overlap = (a: Range, b: Range): boolean => a.start <= b.end && b.start <= a.end;

/** The first lock of another owner that conflicts with `wanted`. */
export const conflict = ({ held }: FileRanges, wanted: RangeLock): RangeLock | undefined =>
  held.find((lock) => !isSame(lock, wanted) && overlap(lock, wanted) && (lock.isExclusive || wanted.isExclusive));

/** Subtracts a range from a lock, which leaves up to two pieces. */
function without(lock: RangeLock, { start, end }: Range): readonly RangeLock[] {
  if (!overlap(lock, { start, end })) return [lock];
  return [
    ...(lock.start < start ? [{ ...lock, end: start - 1n }] : []),
    ...(lock.end > end ? [{ ...lock, start: end + 1n }] : []),
  ];
}

/** Adds a lock, replacing the owner's locks in that range. Adjacent locks of the same type are merged. */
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
  /** Waiting requests that have now been granted. */
  readonly granted: readonly Waiting[];
}

/** Grants the waiting requests that no longer conflict, oldest first. */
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

/** Requests a lock. On a conflict, a blocking request waits and any other is refused. */
export function lock(
  file: FileRanges,
  request: Waiting,
  isPatient: boolean,
): Outcome & { readonly answer: 'granted' | 'refused' | 'waits' } {
  if (conflict(file, request) === undefined) {
    // Downgrading an exclusive lock to a shared one may unblock waiters.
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

/** Finds this owner's waiting request for exactly this lock. */
export const waitingFor = ({ waiting }: FileRanges, wanted: RangeLock): Waiting | undefined =>
  waiting.find(
    (one) =>
      isSame(one, wanted) &&
      one.pid === wanted.pid &&
      one.start === wanted.start &&
      one.end === wanted.end &&
      one.isExclusive === wanted.isExclusive,
  );

/** Removes the locks and requests of an owner that has closed the file or was killed while waiting. */
export const close = (file: FileRanges, owner: Owner): Outcome =>
  settled({
    held: file.held.filter((one) => !isSame(one, owner)),
    waiting: file.waiting.filter((one) => !isSame(one, owner)),
  });

/** Removes the locks and requests of all nodes that are not listed. */
export const onlyOf = (file: FileRanges, nodes: readonly string[]): Outcome =>
  settled({
    held: file.held.filter(({ node }) => nodes.includes(node)),
    waiting: file.waiting.filter(({ node }) => nodes.includes(node)),
  });
