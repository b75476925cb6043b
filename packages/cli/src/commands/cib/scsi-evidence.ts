/** Reads what this machine knows about the reservation keys of `fence_scsi`. */
import { existsSync, readFileSync } from 'node:fs';
import { corosyncConfPath, nodeIdsOf, parseCorosyncConf } from '@systole/takeover/corosync-conf';
import type { ScsiEvidence } from '@systole/takeover/scsi-keys';

/** Where `fence_scsi` stores the key that it registered: upstream, and in Debian's build. */
const keyFiles = ['/var/run/cluster/fence_scsi.key', '/var/run/cluster.key'];

const fileText = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8').trim() : undefined;

export function scsiEvidence(self: string, textOf = fileText): ScsiEvidence {
  const conf = parseCorosyncConf(textOf(corosyncConfPath) ?? '');
  const ownKey = keyFiles.map((path) => textOf(path)).find((key) => key !== undefined);
  return { self, ownKey, corosyncIds: conf.ok ? nodeIdsOf(conf.value) : [] };
}
