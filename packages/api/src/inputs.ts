/** Policy engine inputs that the DC stores for each transition, so that the decision can be replayed. */
import type { Cib } from '@systole/cib';

/** The complete input of `schedule`, with metadata to identify and verify it. */
export interface StoredInput {
  readonly format: 'systole-input/1';
  /** The transition's id, as shown in the timeline. */
  readonly transition: string;
  /** The transition's number on the DC. 0 if the policy engine failed and produced no transition. */
  readonly number: number;
  readonly node: string;
  /** The current time as given to the policy engine, in milliseconds since the Unix epoch. */
  readonly at: number;
  /** The time zone for rule dates without an offset. Default: UTC. */
  readonly timeZone?: string;
  readonly cause: string;
  /** The release that made the decision. */
  readonly release: string;
  /** The `transitionDigest` of the result. Absent if the policy engine failed. */
  readonly decision?: string;
  /** The policy engine's error message. */
  readonly failure?: string;
  /** Whether secrets have been masked. If so, parameter digests can no longer be compared. */
  readonly isMasked?: boolean;
  readonly cib: Cib;
}

/** The metadata of a stored input, without the CIB. */
export interface InputRow {
  readonly transition: string;
  readonly number: number;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
  /** Compressed size on disk. */
  readonly bytes: number;
  /** Increases by one with each input that a node stores. */
  readonly serial: number;
}
