/** What a disaster recovery does with a replicated volume whose disks are gone. Only the operator may choose new disks. */
import { type Configuration, servicesOfConfiguration, type Volume } from '@systole/cib';
import { sh } from '@systole/kernel';
import { backupTargets } from '../backups/targets.ts';
import { assign, edited } from '../definition/draft-edits.ts';
import { isWithin } from '../state/service-data.ts';
import { removeService } from '../steps/steps.ts';

export interface BackedUpVolume {
  readonly service: string;
  readonly volume: Volume;
  /** The directories in its backups. */
  readonly paths: readonly string[];
}

export const backedUpVolumes = (configuration: Configuration): readonly BackedUpVolume[] =>
  backupTargets(configuration).flatMap(({ service, paths }) => {
    const { volume } = servicesOfConfiguration(configuration).find(({ name }) => name === service) ?? {};
    return volume === undefined ? [] : { service, volume, paths };
  });

/** The directories that a restore would leave empty. */
export const omittedDirectories = ({ volume, paths }: BackedUpVolume): readonly string[] =>
  volume.directories.filter((directory) => !paths.some((path) => isWithin(directory, path)));

/** The service then has local data on that node, as before `service set --data`. */
export const withoutVolume = (
  configuration: Configuration,
  { service, volume, paths }: BackedUpVolume,
  node: string,
): Configuration =>
  edited(configuration, (draft) => {
    removeService(draft, [volume.clone, volume.primitive]);
    const meta = {
      'data-storage': 'local',
      'data-node': node,
      'backup-paths': paths.map((path) => sh`${path}`).join(' '),
    };
    for (const [name, value] of Object.entries(meta)) assign(draft, service, 'meta', name, value);
  });

/** The operator replaces each `DEVICE`. */
export const replicationCommand = ({ service, volume }: BackedUpVolume): string =>
  [
    sh`systole service set ${service}`,
    ...volume.directories.map((path) => sh`--data ${path}`),
    ...volume.copies.map(({ node }) => `--disk ${node}=DEVICE`),
    ...(volume.strict === true ? ['--strict'] : []),
    ...(volume.encrypt === true ? [] : ['--no-encrypt']),
  ].join(' ');
