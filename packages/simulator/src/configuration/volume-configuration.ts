/** The volume that the simulated operator gives the service `wiki`, with copies on the first two nodes. */
import type { Volume, VolumeCopy } from '@systole/cib';
import type { StorageNode } from '@systole/services/volume/checks';
import type { VolumePlan } from '@systole/services/volume/plan';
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

export const volumePlanFor = (units: readonly string[]): VolumePlan => ({
  volume: firstVolume,
  source,
  peer,
  suffix: '.original',
  units,
  parents: [],
  steps: [],
  kept: [],
});

export const spareDisk = '/dev/vdc';

/** The survey of a node that has a copy, and a spare disk to replace it. */
export const storageOn = ({ node, address }: VolumeCopy): StorageNode => ({
  node,
  address,
  listeningPorts: [],
  storage: {
    missing: [],
    encryption: {},
    disks: [{ path: spareDisk, stablePath: spareDisk, bytes: 2 ** 30 }],
    spares: [],
    directories: [],
    minors: [],
    ports: [],
    users: {},
    groups: {},
  },
});
