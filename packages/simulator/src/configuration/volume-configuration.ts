/** The volume that the simulated operator gives the service `wiki`, with copies on the first two nodes. */
import type { StorageSurvey, StorageSurveyRequest } from '@systole/api';
import type { Volume, VolumeCopy } from '@systole/cib';
import type { Definition } from '@systole/services/definition/options';
import { volumeIds } from '../plan/volumes.ts';
import { machineName } from '../world/machines/machine-names.ts';

const copyOn = (id: number): VolumeCopy => ({
  node: machineName(id),
  address: `10.0.0.${id}`,
  id: `copy${id}`,
  disk: '/dev/vdb',
});

const [source, peer] = [copyOn(1), copyOn(2)];

export const firstVolume: Volume = {
  ...volumeIds,
  directories: ['/srv/wiki'],
  sizeMib: 100,
  minor: 100,
  port: 7790,
  secret: 'secret',
  encrypt: true,
  copies: [source, peer],
};

/** The options that create such a volume. */
export const volumeOptions: Definition = {
  data: firstVolume.directories,
  disk: firstVolume.copies.map(({ node, disk }) => `${node}=${disk}`),
  'data-from': source.node,
};

export const spareDisk = '/dev/vdc';

/** Every node has the directories, and every disk that a command asks about is unused. */
export const storageSurvey = ({ disks, directories }: StorageSurveyRequest): StorageSurvey => ({
  missing: [],
  encryption: { hasReceivedEsp: true },
  disks: disks.map((path) => ({ path, stablePath: path, bytes: 2 ** 30 })),
  spares: [],
  directories: directories.map((path) => ({
    path,
    exists: true,
    isPrepared: false,
    files: 0,
    bytes: 0,
    freeBytes: 2 ** 30,
    modifiedAt: 0,
    writers: [],
    uids: [],
    gids: [],
    parents: [],
  })),
  minors: [],
  ports: [],
  users: {},
  groups: {},
});
