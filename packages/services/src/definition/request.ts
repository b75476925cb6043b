/** What an operator asks of `service add` or `service set`. */
import type { VolumeProtection } from '@systole/cib';
import { canonicalIp } from '@systole/kernel';
import type { Setting, Settings } from './settings.ts';

export interface StorageRequest {
  /** As they were typed, because a word may name a Compose volume. */
  readonly directories: readonly string[];
  /** A disk without a node applies to every node that has no other. */
  readonly disks: readonly { readonly node?: string; readonly path: string }[];
  /** The node whose data is replicated. */
  readonly source?: string;
}

export interface ServiceRequest {
  readonly name: string;
  readonly settings: Settings;
  /** The settings that the command line gives or removes. */
  readonly named: ReadonlySet<Setting>;
  /** The volume that the command line asks for. */
  readonly storage?: StorageRequest;
  readonly grows?: boolean;
  readonly protection?: VolumeProtection;
}

export const diskOn = ({ disks }: StorageRequest, node: string): string | undefined =>
  (disks.find((one) => one.node === node) ?? disks.find((one) => one.node === undefined))?.path;

export const isSameIp = (a: string, b: string): boolean => canonicalIp(a) === canonicalIp(b);
