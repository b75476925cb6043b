/** What the main thread and messaging's thread know of each other at once, without waiting for a message. */
import process from 'node:process';

export interface Shared {
  /** [aliveWord] is raised by the main thread while it lives; [quorumWord] is 1 while messaging holds quorum. */
  readonly words: Int32Array;
  /** When messaging's thread is due to look around again, in milliseconds of each of the two clocks. */
  readonly due: BigInt64Array;
}

export const aliveWord = 0;
export const quorumWord = 1;

/** The monotonic clock that both threads share, and the wall clock, which does not stand while the machine sleeps. */
type Clocks = readonly [monotonicMs: bigint, wallMs: bigint];

const clocks = (): Clocks => [process.hrtime.bigint() / 1_000_000n, BigInt(Date.now())];

/** If messaging is so late, this process slept, and its quorum may have run out meanwhile. */
const lateMs = 150n;

export const makeShared = (): Shared => ({
  words: new Int32Array(new SharedArrayBuffer(8)),
  due: new BigInt64Array(new SharedArrayBuffer(16)),
});

/** Messaging has looked around, and does so again after `restMs`: no later than its quorum would run out. */
export function noteLook({ due }: Shared, restMs: number, now = clocks()): void {
  const rest = BigInt(Math.floor(restMs));
  Atomics.store(due, 0, now[0] + rest);
  Atomics.store(due, 1, now[1] + rest);
}

export const holdsQuorum = ({ words, due }: Shared, now = clocks()): boolean =>
  now.every((ms, clock) => ms < Atomics.load(due, clock) + lateMs) && Atomics.load(words, quorumWord) === 1;
