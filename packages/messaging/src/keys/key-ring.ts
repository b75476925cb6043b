/**
 * The cluster keys that a node holds, and the rotation in progress. The key file is replaced atomically, so after a
 * crash it holds the ring from either before or after a rotation step.
 *
 * The ring is the only record of a node's progress (* marks the primary key):
 *
 *     before   [A*]          the new key B has not arrived
 *     added    [A*, B]       B is accepted; A still encrypts
 *     primary  [B*, A]       B encrypts; A is still accepted
 *     done     [B*]
 */
import type { ClusterKey } from '../wire/seal.ts';

/** A key rotation that all members have agreed on. */
export interface Rotation {
  /** Id of the new key. */
  readonly to: number;
  /** Fingerprint of the new key (8 hex digits, one-way), which distinguishes it from another key with the same id. */
  readonly print: string;
  /** Number of the view in which the rotation began. If two rotations conflict, the later one wins. */
  readonly number: number;
  /**
   * Nodes that the operator excluded. The rotation does not wait for them, and they need the new key file before they
   * can rejoin.
   */
  readonly without: readonly string[];
}

export interface KeyRing {
  /** Exactly one is primary. */
  readonly keys: readonly ClusterKey[];
  readonly rotation?: Rotation;
}

export const stages = ['before', 'added', 'primary', 'done'] as const;
export type Stage = (typeof stages)[number];

/** A ring as reported to other nodes: key ids and fingerprints, never key material. */
export interface RingReport {
  readonly keys: readonly { readonly id: number; readonly print: string }[];
  /** Id of the key that the node encrypts with. */
  readonly primary: number;
  readonly rotation?: Rotation;
  /** An arbiter still replies to the node under an older key only. */
  readonly arbiterBehind?: boolean;
}

export const primaryOf = ({ keys }: KeyRing): ClusterKey => keys.find(({ primary }) => primary) as ClusterKey;

/** Returns the stage that a node has reached in `rotation`. */
export function stageOf({ keys, primary }: RingReport, { to, print }: Rotation): Stage {
  if (!keys.some((key) => key.id === to && key.print === print)) return 'before';
  if (primary !== to) return 'added';
  return keys.length > 1 ? 'primary' : 'done';
}

/** Adds `key` as an accepted key. It replaces any non-primary key with the same id. */
export const withKey = ({ keys }: KeyRing, key: Uint8Array, rotation: Rotation): KeyRing => ({
  keys: [...keys.filter(({ id, primary }) => primary || id !== rotation.to), { id: rotation.to, key, primary: false }],
  rotation,
});

/** Makes the new key primary, and lists it first as the key file does. */
export const withPrimary = ({ keys }: KeyRing, rotation: Rotation): KeyRing => ({
  keys: [
    ...keys.filter(({ id }) => id === rotation.to).map((key) => ({ ...key, primary: true })),
    ...keys.filter(({ id }) => id !== rotation.to).map((key) => ({ ...key, primary: false })),
  ],
  rotation,
});

/** Removes all keys but the new one, which completes the rotation. */
export const withoutOthers = ({ keys }: KeyRing, { to }: Rotation): KeyRing => ({
  keys: keys.filter(({ id }) => id === to).map((key) => ({ ...key, primary: true })),
});

/** Returns the first unused id after that of the primary key. */
export const nextKeyId = ({ keys }: KeyRing): number => {
  let id = (primaryOf({ keys }).id + 1) % 65_536;
  while (keys.some((key) => key.id === id)) id = (id + 1) % 65_536;
  return id;
};
