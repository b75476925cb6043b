/** The steps that work on the disks and directories of a replicated volume's nodes. */
import type { Ownership } from '@systole/api';
import {
  soleCopyOf,
  type VolumeCopy,
  volumeParameters,
  type VolumeSettings,
  volumesOf,
  withSoleCopy,
} from '@systole/cib';
import { type ClusterState, observedRows } from '@systole/pe';
import { type Action, announced, done } from '@systole/procedures/driven-steps';
import type { DataDirectories, GuardedUnits, LocalCopy } from '@systole/procedures/task';
import type { ServiceAction, ServiceStep } from './memory.ts';

export interface VolumeFiles extends Pick<DataDirectories, 'suffix' | 'units'> {
  readonly volume: VolumeSettings;
}

export interface VolumeRelease extends VolumeFiles {
  /** The copy whose data is put back into the directories. Absent if it stays on the disks. */
  readonly newest?: VolumeCopy;
  /** The nodes that have mount points, and are online. */
  readonly nodes: readonly string[];
}

const taskTimeoutMs = 300_000;
/** Copying and comparing at 2 MiB/s. A task that takes longer is only reported as stalled. */
const transferMs = ({ sizeMib }: VolumeSettings): number => taskTimeoutMs + sizeMib * 500;

export const ending = 'To end this procedure, run: systole --force cluster cancel';

const localCopy = (volume: VolumeSettings, { node, disk }: VolumeCopy): LocalCopy => ({
  node,
  disk,
  parameters: volumeParameters(volume),
});

const directoriesOf = ({ volume: { name, directories }, suffix, units }: VolumeFiles): DataDirectories => ({
  name,
  directories,
  suffix,
  units,
});

const listed = ({ volume }: VolumeFiles): string => volume.directories.join(', ');

export const primaryOf = (state: ClusterState, primitive: string): string | undefined =>
  observedRows(state).find(({ id, role, failed }) => id === primitive && role === 'Promoted' && !failed)?.nodes[0];

export function initializing(volume: VolumeSettings, copy: VolumeCopy): ServiceStep {
  const { node, disk } = copy;
  const [input, common] = [localCopy(volume, copy), { node, timeoutMs: taskTimeoutMs }];
  return {
    ...common,
    text: `preparing ${disk} on ${node}`,
    isAnnounced: true,
    task: { name: 'volume-initialize', input },
    undo: [{ ...common, text: `releasing ${disk} on ${node}`, task: { name: 'volume-erase', input } }],
  };
}

export const puttingBack = (files: VolumeFiles, node: string): Action => ({
  text: `removing the mount points on ${node}`,
  node,
  task: { name: 'volume-put-back', input: directoriesOf(files) },
  timeoutMs: taskTimeoutMs,
});

export const settingAside = (files: VolumeFiles, node: string, parents: readonly Ownership[]): ServiceStep => ({
  text: `creating the mount points on ${node}`,
  node,
  task: { name: 'volume-set-aside', input: { ...directoriesOf(files), parents } },
  timeoutMs: taskTimeoutMs,
  undo: [puttingBack(files, node)],
});

export const guardingUnits = (input: GuardedUnits, node: string): ServiceStep => ({
  text: `updating the units' mount assertions on ${node}`,
  node,
  task: { name: 'volume-guard-units', input },
  timeoutMs: taskTimeoutMs,
  remains: `${input.name} has been changed. ${ending}`,
});

export const importing = (files: VolumeFiles, copy: VolumeCopy): ServiceStep => ({
  text: `copying ${listed(files)} to the volume on ${copy.node}, and verifying the copy`,
  isAnnounced: true,
  node: copy.node,
  task: { name: 'volume-import', input: { ...directoriesOf(files), ...localCopy(files.volume, copy) } },
  timeoutMs: transferMs(files.volume),
});

export const exporting = (files: VolumeFiles, copy: VolumeCopy, isOptional: boolean): Action => ({
  text: `copying the data from the volume to ${listed(files)} on ${copy.node}`,
  node: copy.node,
  task: { name: 'volume-export', input: { ...directoriesOf(files), ...localCopy(files.volume, copy), isOptional } },
  timeoutMs: transferMs(files.volume),
});

/** Once the volume has stopped, its record is final. A disk may have failed since the command chose the copy. */
export const confirmingNewest = ({ volume, newest }: Pick<VolumeRelease, 'volume' | 'newest'>): ServiceAction => ({
  text: `checking the copies of ${volume.name}`,
  decide: ({ cib }) => {
    const sole = soleCopyOf(cib, volume)?.node;
    if (newest === undefined || sole === undefined || sole === newest.node) return done;
    return { cause: `the copy on ${newest.node} has become outdated, and only ${sole} has the current data` };
  },
});

/** The edit that deletes a volume also empties its record, because a restored volume of the same name may have other disks. */
export function endingRecord(volume: VolumeSettings, action: Action): Action {
  if (!('edit' in action)) return action;
  return {
    ...action,
    edit: (before) => {
      const cib = action.edit(before);
      const isKept = volumesOf(cib.configuration).some(({ name }) => name === volume.name);
      return isKept || soleCopyOf(cib, volume) === undefined ? cib : withSoleCopy(cib, volume, undefined);
    },
  };
}

/** For a volume that has been deleted. Its disks keep their data. */
export function releasing(release: VolumeRelease): readonly ServiceStep[] {
  const { volume, newest, nodes } = release;
  const disks = (newest === undefined ? volume.copies : [newest]).map(({ node, disk }) => `${disk} on ${node}`);
  const remains = `${volume.name} has been removed. Its data is on ${disks.join(' and ')}, which "mount -t ext4" can mount. ${ending}`;
  return [
    ...(newest === undefined ? [] : [announced(exporting(release, newest, true))]),
    ...nodes.map((node) => puttingBack(release, node)),
  ].map((step) => Object.assign(step, { remains }));
}
