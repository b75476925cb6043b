/** Chooses the nodes of a new volume, finds what speaks against it, and describes the volume that would be created. */
import type { StatusReport } from '@systole/api';
import { clusterOption, type Configuration, type Volume, type VolumeProtection, volumesOf } from '@systole/cib';
import { formatBytes, indented, sh } from '@systole/kernel';
import type { ClusterSettings } from '@systole/procedures/host';
import { refused } from '@systole/procedures/run';
import { byText } from '../by-text.ts';
import type { FencingProblem } from '../definition/objections.ts';
import type { Surveys } from '../definition/preflight.ts';
import { withoutReplicatedFiles } from '../definition/replicated-files.ts';
import { diskOn, type ServiceRequest, type StorageRequest } from '../definition/request.ts';
import { isWithin } from '../state/service-data.ts';
import {
  type Candidate,
  chooseNodes,
  describeData,
  describeSpares,
  diskOf,
  freeNumbers,
  hasData,
  mib,
  newCopy,
  ownerProblems,
  protectionProblems,
  sizeOf,
  type StorageNode,
  spaceRisks,
  storageProblems,
  unchanged,
  type VolumeObjections,
} from './checks.ts';
import type { VolumePlan } from './plan.ts';

/** What a command has found out before it creates a volume. */
export interface SetupFacts {
  readonly configuration: Configuration;
  readonly request: ServiceRequest;
  readonly storage: StorageRequest;
  /** The absolute paths of `storage.directories`. */
  readonly directories: readonly string[];
  readonly surveys: Surveys;
  readonly members: readonly Pick<StatusReport['nodes'][number], 'name' | 'standby'>[];
  readonly found: readonly StorageNode[];
  /** The nodes on which the cluster runs the service. Undefined for a new service. */
  readonly active: readonly string[] | undefined;
}

export interface SetupChoice extends SetupFacts {
  readonly candidates: readonly Candidate[];
  /** The node that has the data, and its peer. */
  readonly pair: readonly [Candidate, Candidate];
  readonly numbers: Pick<Volume, 'minor' | 'port'>;
}

/** The values that depend on the clock or on randomness. */
interface Fresh {
  readonly suffix: string;
  readonly ids: readonly [string, string];
}

export const foundDirectories = ({ programs }: Surveys): readonly string[] =>
  programs.flatMap(({ nodes }) => nodes.flatMap(({ installation }) => installation.stateDirectories ?? []));

export const projectOf = ({ definition }: ServiceRequest): string | undefined => definition.compose;

const protectionOf = ({ protection }: ServiceRequest): VolumeProtection => ({ encrypt: true, ...protection });

const isStandby = ({ members }: SetupFacts, node: string): boolean =>
  members.some(({ name, standby }) => name === node && standby === true);

/** @throws SystoleError `refused` if the facts do not determine two nodes. */
export function chooseSetup(facts: SetupFacts): SetupChoice {
  const { configuration, request, storage, directories, surveys, found, active } = facts;
  if (storage.disks.length === 0)
    throw refused(
      `--data requires --disk with a spare disk, partition or logical volume on two nodes${indented(describeSpares(found))}`,
    );
  // Without a node's survey, it is not known whether the service is using the data there.
  if (storage.source === undefined && surveys.unchecked.length > 0)
    throw unchanged(`replicate the data of ${request.name}`, surveys.unchecked);
  const candidates = found.map((one): Candidate => {
    const installations = surveys.programs
      .flatMap(({ nodes }) => nodes.filter(({ node }) => node === one.node))
      .map(({ installation }) => withoutReplicatedFiles(installation, directories));
    return {
      ...one,
      isRunning: active?.includes(one.node) ?? installations.some(({ isRunning }) => isRunning),
      isUsable: !isStandby(facts, one.node) && installations.every(({ problems }) => problems.length === 0),
    };
  });
  const pair = chooseNodes(storage, candidates);
  return { ...facts, candidates, pair, numbers: freeNumbers(found, volumesOf(configuration)) };
}

/** With two votes, neither node could continue safely without the other. */
export function clusterProblems(
  configuration: Configuration,
  { members, quorum }: ClusterSettings,
  unfenced: FencingProblem,
): readonly string[] {
  const voters = members.filter(({ votes }) => votes > 0).length + (quorum.device === undefined ? 0 : 1);
  const fencing = clusterOption(configuration, 'fencing-enabled')
    ? unfenced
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

export function setupObjections(choice: SetupChoice): VolumeObjections {
  const { configuration, request, storage, surveys, pair, active } = choice;
  const [{ name }, [from, to], project] = [request, pair, projectOf(request)];
  const elsewhere = active?.find((node) => node !== from.node);
  const problems = [
    ...byText(pair, ({ node }) =>
      isStandby(choice, node) ? ['the node is in standby; see: systole node online'] : [],
    ),
    ...(elsewhere === undefined
      ? []
      : [
          `${name} is running on ${elsewhere}, but the data is on ${from.node}. Move it there first: ${sh`systole service move ${name} ${from.node}`}`,
        ]),
    ...byText(pair, (one) => protectionProblems(one, protectionOf(request))),
    ...storageProblems(storage, pair, {
      volumes: volumesOf(configuration),
      declared: foundDirectories(surveys),
      project,
    }),
  ];
  // The user IDs in a container do not depend on its host's accounts.
  const ofProgram = project === undefined ? ownerProblems(from, to) : omittedVolumes(choice);
  return { problems, risks: [...ofProgram, ...spaceRisks(from)] };
}

/** After a failover, the containers would find these volumes empty or outdated. */
const omittedVolumes = ({ surveys, directories }: SetupChoice): readonly string[] =>
  [...new Set(foundDirectories(surveys))]
    .filter((path) => !directories.some((directory) => isWithin(path, directory)))
    .map(
      (path) =>
        `the project's volume ${path} would not be replicated. Add ${sh`--data ${path}`}, or use --force if a failover does not need it`,
    );

export function planSetup(choice: SetupChoice, { suffix, ids }: Fresh): VolumePlan {
  const { request, storage, directories, candidates, pair, numbers } = choice;
  const [{ name, definition }, [from, to]] = [request, pair];
  const [source, peer] = [newCopy(from, diskOf(storage, from), ids[0]), newCopy(to, diskOf(storage, to), ids[1])];
  const sizeMib = sizeOf(pair.map((one) => diskOf(storage, one)));
  const volume = {
    name,
    clone: `${name}-data`,
    primitive: `${name}-volume`,
    directories,
    sizeMib,
    ...numbers,
    ...protectionOf(request),
    copies: [source, peer],
  };
  const kept = pair.filter((one) => one.storage.directories.some(({ exists }) => exists)).map(({ node }) => node);
  const steps = [
    `create the volume ${volume.clone} of ${formatBytes(sizeMib * mib)} on ${pair.map(({ node }) => `${diskOn(storage, node)} of ${node}`).join(' and ')}, replicated over TCP port ${numbers.port}${volume.encrypt === true ? ', encrypted with IPsec' : ''}`,
    `copy ${directories.join(', ')} from ${from.node} (${describeData(from)}) to the volume, while ${name} is stopped`,
    ...candidates
      .filter((one) => one !== from && hasData(one))
      .map((one) => `not use the data on ${one.node} (${describeData(one)})`),
    ...(kept.length === 0 ? [] : [`keep the original directories on ${kept.join(' and ')}, with the suffix ${suffix}`]),
  ];
  const parents = from.storage.directories.flatMap((one) => one.parents);
  return { volume, source, peer, suffix, units: definition.units ?? [], parents, steps, kept };
}
