/** The plan for a new replicated volume, and the input of the procedure that creates it. */
import type { Ownership } from '@systole/api';
import {
  type Cib,
  type Configuration,
  diff,
  serviceMetaName,
  serviceRoleMetaName,
  type Volume,
  type VolumeCopy,
} from '@systole/cib';
import { Draft } from '@systole/language/draft/draft';
import { readValue } from '@systole/language/model/values';
import { startupOf } from '../definition/change-plan.ts';
import type { Surveys } from '../definition/preflight.ts';
import { serviceNamed } from '../parts.ts';
import { endpointsOf } from '../steps/reachability.ts';
import type { OutsideCopies } from '../steps/copies-outside.ts';
import { type VolumeSetup, withFirstSoleCopy } from '../steps/volume-setup.ts';
import { pinId, withPin, withVolume } from './definition.ts';

export interface VolumePlan {
  readonly volume: Volume;
  readonly source: VolumeCopy;
  readonly peer: VolumeCopy;
  readonly suffix: string;
  readonly units: readonly string[];
  readonly parents: readonly Ownership[];
  /** What the command does, for the operator. */
  readonly steps: readonly string[];
  /** The nodes on which an original directory is kept. */
  readonly kept: readonly string[];
}

/** The service runs only on the nodes that have a copy, so the others need not have it installed. */
export function onDataNodes(
  surveys: Surveys,
  { copies }: { readonly copies: readonly Pick<VolumeCopy, 'node'>[] },
): Surveys {
  const only = <Each extends Surveys['addresses' | 'programs'][number]>(one: Each): Each => ({
    ...one,
    nodes: one.nodes.filter(({ node }) => copies.some((copy) => copy.node === node)),
  });
  const postponed = surveys.postponed?.filter((node) => copies.some((copy) => copy.node === node)) ?? [];
  return { ...surveys, programs: surveys.programs.map(only), addresses: surveys.addresses.map(only), postponed };
}

/** A volume marks its service, and replaces what was declared about its data. A rollback restores these values. */
function changedMeta(
  before: Configuration,
  after: Configuration,
  service: string,
): NonNullable<VolumeSetup['previousMeta']> {
  const [old, next] = [new Draft(before), new Draft(after)];
  return serviceNamed(before, service).ids.flatMap((id) =>
    [serviceMetaName, serviceRoleMetaName, 'data-storage', 'data-node', 'data-mounts'].flatMap((name) => {
      const value = readValue(old.need(id), 'meta', name);
      return value === readValue(next.need(id), 'meta', name)
        ? []
        : [{ id, name, ...(value !== undefined && { value }) }];
    }),
  );
}

/** @param configuration Has the service, but not yet its volume. */
export function setupOf(
  cib: Cib,
  configuration: Configuration,
  { volume, source, peer, suffix, units, parents }: VolumePlan,
  outside: readonly OutsideCopies[],
  existing?: VolumeSetup['existing'],
): VolumeSetup {
  const { name, clone, primitive } = volume;
  const after = withPin(withVolume(configuration, volume), volume, source.node);
  const startup = startupOf(after, name);
  const isDataNode = (node: string): boolean => node === source.node || node === peer.node;
  return {
    volume,
    source,
    peer,
    suffix,
    units,
    parents,
    // Only for feature set 16, whose daemons do not write the record in their step.
    change: diff(cib, withFirstSoleCopy({ ...cib, configuration: after }, { volume, source })),
    pin: pinId(volume),
    created: existing === undefined ? serviceNamed(after, name).ids : [clone, primitive],
    startup: { ...startup, primitives: [primitive, ...startup.primitives] },
    endpoints: endpointsOf(after, name),
    outside: outside.map((one) => ({ ...one, unused: one.unused.filter(isDataNode) })),
    ...(existing !== undefined && { existing, previousMeta: changedMeta(configuration, after, name) }),
  };
}

export function describeVolume({ source, peer, suffix, kept }: VolumePlan): string {
  return [
    `Its data is replicated from ${source.node} to ${peer.node}. It can fail over when the first synchronization has finished; see: systole status`,
    ...(kept.length === 0
      ? []
      : [
          `The original directories are kept on ${kept.join(' and ')}, with the suffix ${suffix}. Delete them when you no longer need them.`,
        ]),
  ].join('\n');
}
