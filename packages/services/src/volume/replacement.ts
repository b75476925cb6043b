/** Plans `service replace-disk` and `replace-node`, which replace one copy of a volume with an empty disk. */
import type { StatusReport } from '@systole/api';
import { type Cib, diff, type Volume } from '@systole/cib';
import { refused } from '@systole/procedures/run';
import { byText } from '../by-text.ts';
import { startupOf } from '../definition/change-plan.ts';
import type { FencingProblem } from '../definition/objections.ts';
import type { SurveyedProgram } from '../definition/preflight.ts';
import { withoutReplicatedFiles } from '../definition/replicated-files.ts';
import type { Definition } from '../definition/options.ts';
import { targetOf } from '../definition/programs.ts';
import { definitionOf } from '../definition/stored.ts';
import { outsideCopies } from '../definition/unit-installation.ts';
import { needVolume, serviceNamed } from '../parts.ts';
import type { CopyReplacement } from '../steps/volume-replacement.ts';
import {
  capacityProblems,
  copyProblems,
  describeData,
  hasData,
  newCopy,
  ownerProblems,
  protectionProblems,
  type StorageNode,
  unchanged,
  type VolumeObjections,
} from './checks.ts';
import { type CopyState, copyStates, pairOf, replacementObstacle } from './copies.ts';
import { pinId, withCopies, withPin } from './definition.ts';

export interface Replacement {
  readonly name: string;
  readonly from: string;
  readonly to: string;
  readonly device: string;
}

export interface ReplacedCopy extends Replacement {
  readonly volume: Volume;
  readonly definition: Definition;
  readonly old: CopyState;
  readonly keeper: CopyState;
  /** The disk of the primary is replaced, so the directories are mounted from the volume, and the cluster runs the programs. */
  readonly isInService: boolean;
}

/** What the nodes have reported. */
export interface ReplacementFacts extends ReplacedCopy {
  readonly found: readonly StorageNode[];
  /** The surveys of the node that gets the new copy. There are none while it is in service. */
  readonly programs: readonly SurveyedProgram[];
}

/** @throws SystoleError `refused` if the copy must not be given up. */
export function replacedCopy(
  cib: Cib,
  status: Pick<StatusReport, 'nodes' | 'resources'>,
  request: Replacement,
): ReplacedCopy {
  const [{ configuration }, { name, from, to }] = [cib, request];
  const service = serviceNamed(configuration, name);
  const volume = needVolume(service);
  const [old, keeper] = pairOf(name, copyStates(cib, volume, status), from);
  if (to === keeper.node) throw refused(`${to} already has the other copy`);
  if (!status.nodes.some((one) => one.name === to && one.kind === 'member'))
    throw refused(`${to} is not a member of the cluster; see: systole cluster add --help`);
  const obstacle = replacementObstacle(name, old, keeper);
  if (obstacle !== undefined) throw unchanged(`replace the copy on ${from}`, [obstacle]);
  const definition = definitionOf(configuration, service.name);
  return { ...request, volume, definition, old, keeper, isInService: old.isPrimary && to === from };
}

/** The node that gets the new copy, and the one that has the files. @throws SystoleError `refused` if one has not answered. */
export function replacementNodes({ from, to, old, keeper, found, isInService }: ReplacementFacts): {
  readonly target: StorageNode;
  readonly primary: StorageNode;
} {
  const target = found.find(({ node }) => node === to);
  const primary = found.find(({ node }) => node === (old.isPrimary ? from : keeper.node));
  if (target === undefined || primary === undefined) throw refused(`cannot inspect the data on ${from}; try again`);
  return { target: isInService ? { ...target, storage: { ...target.storage, directories: [] } } : target, primary };
}

export function replacementObjections(facts: ReplacementFacts, fencing: FencingProblem): VolumeObjections {
  const { from, to, volume, definition, found, programs } = facts;
  const { minor, port, sizeMib, directories } = volume;
  const { target, primary } = replacementNodes(facts);
  const [disk] = target.storage.disks;
  const deviceBytes = Math.max(...found.map(({ storage }) => storage.attached?.[minor]?.deviceBytes ?? 0));
  const isTaken = to !== from && (target.storage.minors.includes(minor) || target.listeningPorts.includes(port));
  const problems = byText([target], (one) => [
    ...copyProblems(one, disk),
    ...protectionProblems(one, volume),
    ...capacityProblems(disk, sizeMib, deviceBytes),
    ...(isTaken ? [`/dev/drbd${minor} or TCP port ${port} is in use`] : []),
    ...(fencing === undefined ? [] : [fencing.text]),
  ]);
  const risks = [
    ...programs.flatMap(({ nodes }) =>
      byText(nodes, ({ installation }) => withoutReplicatedFiles(installation, directories).problems),
    ),
    ...(definition.compose === undefined ? ownerProblems(primary, target) : []),
  ];
  return { problems, risks };
}

/** Returns the input of the procedure, and its steps for the operator. */
export function planReplacement(
  cib: Cib,
  facts: ReplacementFacts,
  { id, suffix, isRunning }: { readonly id: string; readonly suffix: string; readonly isRunning: boolean },
): { readonly input: CopyReplacement; readonly steps: readonly string[] } {
  const { configuration } = cib;
  const { name, from, to, device, volume: before, definition, old, keeper, programs, isInService } = facts;
  const { target, primary } = replacementNodes(facts);
  const copy = newCopy(target, target.storage.disks[0], id);
  const volume = { ...before, copies: before.copies.map((one) => (one.node === from ? copy : one)) };
  const startup = startupOf(configuration, name);
  const input: CopyReplacement = {
    volume,
    copy,
    keeper: keeper.node,
    suffix,
    units: definition.units ?? [],
    ...(to !== from && old.isOnline && { former: from }),
    parents: primary.storage.directories.flatMap(({ parents }) => parents),
    outside: programs
      .flatMap(({ program, nodes }) => outsideCopies(targetOf(name, definition, program), nodes))
      .map((one) => ({ ...one, unused: [] })),
    hasMountPoints: isInService || (to === from && target.storage.directories.every(({ isPrepared }) => isPrepared)),
    pin: {
      id: pinId(volume),
      change: diff(cib, { ...cib, configuration: withPin(configuration, volume, keeper.node) }),
    },
    change: diff(cib, { ...cib, configuration: withCopies(configuration, volume) }),
    ...(old.isPrimary && isRunning && { startup }),
    timeoutMs: startup.timeoutMs,
  };
  const steps = [
    ...(old.isPrimary ? [`move ${name} to ${keeper.node}`] : []),
    ...(hasData(target)
      ? [`keep the data on ${to} (${describeData(target)}) in directories with the suffix ${suffix}`]
      : []),
    `stop using ${old.disk} on ${from}, without erasing it`,
    `copy the volume from ${keeper.node} to ${device} on ${to}`,
  ];
  return { input, steps };
}
