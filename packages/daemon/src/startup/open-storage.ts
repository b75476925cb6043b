/** First phase of startup: reads the cluster key and everything that the previous run left on disk and in the run directory. */
import { resolve } from 'node:path';
import type { DaemonConfiguration } from '../configuration/configuration.ts';
import { hasRebooted } from '@systole/linux/system/boot';
import { machineIdentity } from '@systole/linux/system/machine-identity';
import { systemClock } from '@systole/linux/system/clock';
import { readKnownConsoles } from '../host/console/open-console-peers.ts';
import { ClusterNames } from '../host/names/cluster-names.ts';
import { NodeHistory } from '../host/storage/node-history.ts';
import { openMemberNote } from '../host/storage/member-note-file.ts';
import { RecordStore } from '../host/storage/record-store.ts';
import { loadSettingsRevision } from '../host/storage/settings-revision.ts';
import { readStoredState } from '../host/storage/stored-state.ts';
import { SharedMemoryDirectory } from '@systole/linux/processes/shared-memory-directory';
import { PreviousRun } from '@systole/linux/processes/previous-run';
import { readKeyRing } from '../configuration/key-file.ts';
import type { Logger } from '@systole/linux/system/log';

export type Storage = Awaited<ReturnType<typeof openStorage>>;

/** @param path Path of the configuration file. */
export async function openStorage(configuration: DaemonConfiguration, path: string, log: Logger) {
  const { node: self } = configuration;
  const { keys, rotation } = await readKeyRing(configuration.key);
  const complain = (text: string): void => log.error({ event: 'record.damaged' }, text);
  const store = await RecordStore.open(configuration.state, complain);
  const note = await openMemberNote(
    path,
    { cluster: configuration.wireName, node: self, machine: machineIdentity() },
    (error) =>
      log.warn(
        { event: 'record.failed', err: error },
        'could not write the membership note next to the configuration file',
      ),
  );
  const known = await readStoredState({ directory: configuration.state, store, noted: note.found, complain });
  const knownConsoles = await readKnownConsoles(store, systemClock.wall(), log);
  const hostNames = await ClusterNames.open(configuration, store, log);
  const settingsRevision = await loadSettingsRevision(store);
  const memory = SharedMemoryDirectory.open(resolve(path));
  const previousRun = new PreviousRun(configuration.run, memory?.path);
  const { resources, survivors, problems } = previousRun.read();
  for (const problem of problems) log.warn({ event: 'record.damaged' }, problem);
  const hasBooted = hasRebooted(configuration.run) && memory?.isOfThisBoot !== true;
  const { losses } = known;
  const history = await NodeHistory.open({
    state: configuration.state,
    node: self,
    hasBooted,
    losses,
    watchdog: configuration.watchdog,
    log,
  });
  return {
    keys,
    rotation,
    store,
    note,
    known,
    knownConsoles,
    hostNames,
    settingsRevision,
    memory,
    previousRun,
    resources,
    survivors,
    hasBooted,
    history,
  };
}
