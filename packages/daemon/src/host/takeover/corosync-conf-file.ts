/** Keeps `corosync.conf` in the runtime directory up to date. The package systole-pacemaker-names links /etc/corosync to it. */
import { join } from 'node:path';
import { type ClusterDescription, corosyncConf } from '@systole/compat/corosync/conf';
import { replaceUnflushed } from '@systole/linux/system/replace-file';

/** @returns a function to call after every turn of the daemon. It rewrites the file only when the description has changed. */
export function corosyncConfWriter(
  runtimeDirectory: string,
  describe: () => ClusterDescription,
  onError: (error: unknown) => void,
): () => void {
  let written: ClusterDescription | undefined;
  return () => {
    const description = describe();
    const { nodes, name, isTwoNode } = description;
    if (nodes === written?.nodes && name === written.name && isTwoNode === written.isTwoNode) return;
    written = description;
    try {
      replaceUnflushed(join(runtimeDirectory, 'corosync.conf'), corosyncConf(description), 0o644);
    } catch (error) {
      onError(error);
    }
  };
}
