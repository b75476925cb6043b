/** The arbiter's key. It authenticates vote traffic with the members, but cannot be used to impersonate a member. */
import { hkdfSync } from 'node:crypto';
import type { ClusterKey } from '../wire/seal.ts';

/** Derives the key one-way from the cluster key, keeping the key id. */
export const arbiterKey = ({ id, key, primary }: ClusterKey, clusterName: string): ClusterKey => ({
  id,
  primary,
  key: new Uint8Array(hkdfSync('sha256', key, clusterName, 'systole/1/arbiter', 32)),
});
