/**
 * The shared memory through which the main thread and the messaging thread see each other's state without waiting for a
 * message.
 */
import process from 'node:process';

export interface Shared {
  /**
   * The main thread increments [aliveWord] to show that it is alive. [quorumWord] is 1 while messaging holds quorum.
   * [renewalWord] is the descriptor of the file in which messaging renews the services' leases, or 0.
   */
  readonly words: Int32Array;
  /** When the messaging thread's next turn is due, in milliseconds on each of the two clocks. */
  readonly due: BigInt64Array;
}

export const aliveWord = 0;
export const quorumWord = 1;
export const renewalWord = 2;

/**
 * The monotonic clock that both threads share, and the wall clock, which keeps running while the machine is suspended.
 */
type Clocks = readonly [monotonicMs: bigint, wallMs: bigint];

export const readClocks = (): Clocks => [process.hrtime.bigint() / 1_000_000n, BigInt(Date.now())];

/** If messaging is this late, the process was paused and its quorum lease may have expired. */
const lateMs = 150n;

export const makeShared = (): Shared => ({
  words: new Int32Array(new SharedArrayBuffer(12)),
  due: new BigInt64Array(new SharedArrayBuffer(16)),
});

/**
 * Records that messaging ran at `now` and will run again within `sleepMs`, which is no later than its quorum lease expires.
 */
export function recordTurn({ due }: Shared, sleepMs: number, now: Clocks): void {
  const sleep = BigInt(Math.floor(sleepMs));
  Atomics.store(due, 0, now[0] + sleep);
  Atomics.store(due, 1, now[1] + sleep);
}

export const holdsQuorum = ({ words, due }: Shared, now = readClocks()): boolean =>
  now.every((ms, clock) => ms < Atomics.load(due, clock) + lateMs) && Atomics.load(words, quorumWord) === 1;
