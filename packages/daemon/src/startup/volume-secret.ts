/** Gives `ocf:systole:volume` the secret with which the two copies of a volume authenticate each other. It is never in the CIB. */
import { dirname, join } from 'node:path';
import type { Logger } from '@systole/linux/system/log';
import { replaceUnflushed } from '@systole/linux/system/replace-file';
import type { ClusterKey } from '@systole/messaging';
import { volumeSecret } from '../host/console/derived-secrets.ts';

/** Call it at startup and whenever the keys change. The agent looks for the file next to the daemon's socket. */
export function publishVolumeSecret(socket: string, keys: readonly ClusterKey[], log: Pick<Logger, 'error'>): void {
  const [key, path] = [keys.find(({ primary }) => primary), join(dirname(socket), 'volume-secret')];
  try {
    if (key !== undefined) replaceUnflushed(path, `${volumeSecret(key)}\n`);
  } catch (error) {
    log.error({ event: 'record.failed', err: error }, `cannot write ${path}, so replicated volumes may not connect`);
  }
}
