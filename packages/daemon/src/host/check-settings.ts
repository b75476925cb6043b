/** `systoled --check`: runs the checks that startup performs before it opens any socket or device. Writes nothing. */
import { existsSync } from 'node:fs';
import { emptyCib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';
import type { DaemonConfiguration } from '../configuration/configuration.ts';
import { readKeys } from '../configuration/key-file.ts';
import { allNames, checkVoters, readCib, restored } from '@systole/node';
import { quorumSettings } from './quorum-device/quorum-settings.ts';
import { RecordStore } from './storage/record-store.ts';

/**
 * Returns warnings. A missing or unreadable key is only a warning, so that a file can be checked on another machine or
 * before the key is copied. @throws SystoleError with the reason why the daemon would refuse to start.
 */
export async function checkSettings(configuration: DaemonConfiguration, path: string): Promise<readonly string[]> {
  const warnings = [...configuration.warnings];
  const { key, site, state, node: self, nodes } = configuration;
  for (const file of site === undefined ? [key] : [key, site.key]) {
    await readKeys(file).catch((error: unknown): readonly ClusterKey[] => {
      if (!(error instanceof SystoleError) || error.code !== 'notFound') throw error;
      warnings.push(`the daemon cannot start without its key: ${error.message}`);
      return [];
    });
  }
  // The nodes of the stored CIB have votes too.
  const cib = existsSync(state) ? await storedCib(state, (text) => warnings.push(text)) : emptyCib;
  const voters = checkVoters({ quorum: quorumSettings(configuration), nodes }, allNames({ nodes, self }, cib));
  if (!voters.ok) throw new SystoleError('invalid', `${path}: ${voters.error}`);
  return warnings;
}

async function storedCib(directory: string, warn: (text: string) => void): Promise<typeof emptyCib> {
  try {
    const loaded = await (await RecordStore.open(directory, warn)).load('cib');
    return restored(loaded.type === 'present' ? readCib(loaded.content) : undefined)?.state.cib ?? emptyCib;
  } catch (error) {
    warn(`the stored CIB was not taken into account: ${(error as Error).message}`);
    return emptyCib;
  }
}
