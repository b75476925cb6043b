/** The key of one remote node. It gives no access to members or to other remote nodes. */
import { hkdfSync } from 'node:crypto';
import type { ClusterKey } from '../wire/seal.ts';

/** Derives the key one-way from the cluster key, keeping the key id. */
export const remoteKey = ({ id, key, primary }: ClusterKey, clusterName: string, node: string): ClusterKey => ({
  id,
  primary,
  key: new Uint8Array(hkdfSync('sha256', key, clusterName, `systole/1/remote/${node}`, 32)),
});
