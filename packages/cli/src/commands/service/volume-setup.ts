/** Plans the replicated volume of `service add --data` and `service set --data`, and reports the result. */
import { randomBytes } from 'node:crypto';
import { clusterOption, type Configuration, type Volume, type VolumeCopy, volumesOf } from '@systole/cib';
import { indented, sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { byText } from '@systole/services/by-text';
import type { Surveys } from '@systole/services/definition/preflight';
import { withoutReplicatedFiles } from '@systole/services/definition/replicated-files';
import { diskOn, type ServiceRequest, type StorageRequest } from '@systole/services/definition/request';
import { unitsOf } from '@systole/services/definition/settings';
import {
  type Candidate,
  chooseNodes,
  describeData,
  describeSpares,
  diskOf,
  formatSize,
  freeNumbers,
  hasData,
  mib,
  ownerProblems,
  sizeOf,
  spaceWarnings,
  storageProblems,
} from '@systole/services/volume/checks';
import type { VolumePlan } from '@systole/services/volume/plan';
import type { Context } from '../../shell/context.ts';
import { needDrivenProcedures } from '../../shell/driven.ts';
import { clusterSettings } from '../../shell/procedure.ts';
import { fencingProblem } from './checks.ts';
import { directoriesOf } from './volume-request.ts';
import { firewallProblems, newCopy, newSuffix, surveyStorage } from './volume-survey.ts';

/** The steps of the procedure that take time. */
export const shownSteps = /^(?:preparing|stopping|copying|starting|waiting) /;

const foundDirectories = ({ programs }: Surveys): readonly string[] =>
  programs.flatMap(({ nodes }) => nodes.flatMap(({ installation }) => installation.stateDirectories ?? []));

const projectOf = ({ settings }: ServiceRequest): string | undefined =>
  settings.programs.find(({ kind }) => kind === 'compose')?.value;

/** With two votes, neither node could continue safely without the other. */
async function clusterProblems(
  context: Context,
  configuration: Configuration,
  nodes: readonly string[],
): Promise<readonly string[]> {
  const { members, quorum } = await clusterSettings(context);
  const voters = members.filter(({ votes }) => votes > 0).length + (quorum.device === undefined ? 0 : 1);
  const fencing = clusterOption(configuration, 'fencing-enabled')
    ? await fencingProblem(context, nodes)
    : { text: 'it is disabled', fix: 'Set it up; a watchdog is enough (docs/how-to/fencing.md).' };
  return [
    ...(voters >= 3
      ? []
      : [
          'replicated data needs a third vote. Add a node (systole cluster token), or an arbiter or a witness (systole quorum device add)',
        ]),
    ...(clusterOption(configuration, 'no-quorum-policy') === 'ignore'
      ? ['with no-quorum-policy=ignore, both sides of a split brain could write; remove that property']
      : []),
    ...(fencing === undefined ? [] : [`replicated data needs fencing, but ${fencing.text}.\n    → ${fencing.fix}`]),
  ];
}

/** @throws SystoleError `refused`. With `--force`, the `risks` are only warnings. */
export function needNoProblems(
  context: Context,
  what: string,
  problems: readonly string[],
  risks: readonly string[],
): void {
  const all = [...problems, ...risks];
  if (problems.length > 0 || (risks.length > 0 && !context.options.isForced))
    throw refused(`cannot ${what}; nothing was changed:${indented(all)}`, { problems: all });
  for (const text of risks) context.remark(`warning: ${text}`);
}

/**
 * @param active The nodes on which the cluster runs the service. Undefined for a new service.
 * @throws SystoleError `refused` with all problems.
 */
export async function planVolume(
  context: Context,
  configuration: Configuration,
  [request, storage]: readonly [ServiceRequest, StorageRequest],
  surveys: Surveys,
  active?: readonly string[],
): Promise<VolumePlan> {
  await needDrivenProcedures(context);
  const { name, settings } = request;
  const [project, declared, volumes] = [projectOf(request), foundDirectories(surveys), volumesOf(configuration)];
  const directories = directoriesOf(storage, project === undefined ? [] : declared);
  const members = (await context.client.status()).nodes.filter(({ kind }) => kind === 'member');
  const question = {
    directories,
    disks: storage.disks.map(({ path }) => path),
    findsSpares: storage.disks.length === 0,
  };
  // A node that does not answer may be the one with the data.
  const needed = members
    .map((one) => one.name)
    .filter((node) => storage.source === undefined || node === storage.source);
  const found = await surveyStorage(context, name, question, needed);
  if (storage.disks.length === 0)
    throw refused(
      `--data requires --disk with a spare disk, partition or logical volume on two nodes${indented(describeSpares(found))}`,
    );
  const candidates = found.map((one): Candidate => {
    const installations = surveys.programs
      .flatMap(({ nodes }) => nodes.filter(({ node }) => node === one.node))
      .map(({ installation }) => withoutReplicatedFiles(installation, directories));
    const isStandby = members.some((row) => row.name === one.node && row.standby === true);
    return {
      ...one,
      isRunning: active?.includes(one.node) ?? installations.some(({ isRunning }) => isRunning),
      isUsable: !isStandby && installations.every(({ problems }) => problems.length === 0),
    };
  });
  // Without a node's survey, it is not known whether the service is using the data there.
  if (storage.source === undefined) needNoProblems(context, `replicate the data of ${name}`, surveys.unchecked, []);
  const pair = chooseNodes(storage, candidates);
  const [from, to] = pair;
  const nodes = pair.map(({ node }) => node);
  const numbers = freeNumbers(found, volumes);
  const elsewhere = active?.find((node) => node !== from.node);
  const problems = [
    ...(await clusterProblems(context, configuration, nodes)),
    ...byText(
      members.filter((one) => nodes.includes(one.name)).map((one) => ({ ...one, node: one.name })),
      ({ standby }) => (standby === true ? ['the node is in standby; see: systole node online'] : []),
    ),
    ...(elsewhere === undefined
      ? []
      : [
          `${name} is running on ${elsewhere}, but the data is on ${from.node}. Move it there first: ${sh`systole resource move ${name} ${from.node}`}`,
        ]),
    ...storageProblems(storage, pair, { volumes, declared, project }),
  ];
  const risks = [
    // The user IDs in a container do not depend on its host's accounts.
    ...(project === undefined ? ownerProblems(from, to) : []),
    ...(await firewallProblems(context, name, numbers.port, pair, nodes)),
  ];
  needNoProblems(context, `replicate the data of ${name}`, problems, risks);
  for (const text of spaceWarnings(from)) context.remark(`warning: ${text}`);

  const [source, peer] = [newCopy(from, diskOf(storage, from)), newCopy(to, diskOf(storage, to))];
  const sizeMib = sizeOf(pair.map((one) => diskOf(storage, one)));
  // The agent of an earlier release needs the secret as a parameter.
  const { derivesVolumeSecrets } = await context.client.getFeatures();
  const volume = {
    name,
    clone: `${name}-data`,
    primitive: `${name}-volume`,
    directories,
    sizeMib,
    ...numbers,
    ...(derivesVolumeSecrets !== true && { secret: randomBytes(24).toString('hex') }),
    copies: [source, peer],
  };
  const suffix = newSuffix();
  const kept = pair.filter((one) => one.storage.directories.some(({ exists }) => exists)).map(({ node }) => node);
  const steps = [
    `create the volume ${volume.clone} of ${formatSize(sizeMib * mib)} on ${nodes.map((node) => `${diskOn(storage, node)} of ${node}`).join(' and ')}, replicated over TCP port ${numbers.port}`,
    `copy ${directories.join(', ')} from ${from.node} (${describeData(from)}) to the volume, while ${name} is stopped`,
    ...candidates
      .filter((one) => one !== from && hasData(one))
      .map((one) => `not use the data on ${one.node} (${describeData(one)})`),
    ...(kept.length === 0 ? [] : [`keep the original directories on ${kept.join(' and ')}, with the suffix ${suffix}`]),
  ];
  const parents = from.storage.directories.flatMap((one) => one.parents);
  return { volume, source, peer, suffix, units: unitsOf(settings), parents, steps, kept };
}

/** For a repeated command. @throws SystoleError `refused` unless the service has the volume that the options describe. */
export async function needSameVolume(context: Context, volume: Volume, storage: StorageRequest): Promise<void> {
  const { name, copies } = volume;
  const directories = directoriesOf(storage, volume.directories);
  if (directories.join('\n') !== volume.directories.toSorted().join('\n'))
    throw refused(
      `${name} already replicates ${volume.directories.join(', ')}. To change the directories, run ${sh`systole service remove ${name}`}, which copies the data back, and add it again`,
    );
  const disks = [...storage.disks.map(({ path }) => path), ...copies.map(({ disk }) => disk)];
  const found = await surveyStorage(context, name, { directories: [], disks }, []);
  const differs = ({ node, disk }: VolumeCopy): boolean => {
    const facts = found.find((one) => one.node === node)?.storage.disks;
    const stable = (path: string): string | undefined => facts?.find((one) => one.path === path)?.stablePath;
    return stable(diskOn(storage, node) ?? disk) !== stable(disk);
  };
  if (
    copies.some(differs) ||
    storage.disks.some(({ node }) => node !== undefined && !copies.some((one) => one.node === node))
  )
    throw refused(
      `${name} already has a volume on ${copies.map(({ node, disk }) => `${disk} of ${node}`).join(' and ')}. To change that, see: systole service replace-disk --help, or replace-node`,
    );
}
