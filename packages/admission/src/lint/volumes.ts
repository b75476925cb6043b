/** Lint checks for manual edits that would let a replicated volume lose data, or let its service run without it. */
import {
  type Configuration,
  clusterOption,
  INFINITY,
  metaAttribute,
  type ServiceParts,
  servicesOfConfiguration,
  unconditionalValues,
  type Volume,
  volumesOf,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import type { Finding } from './finding.ts';
import type { QuorumFacts } from './split.ts';
import { warning } from './violation.ts';

export function volumeHazards(configuration: Configuration, facts: QuorumFacts): readonly Finding[] {
  const volumes = volumesOf(configuration);
  const services = volumes.length === 0 ? [] : servicesOfConfiguration(configuration);
  return [
    ...harmfulVolumeSettings(configuration),
    ...volumes.flatMap((volume) => [
      ...copies(configuration, volume),
      ...services.filter(({ tops }) => tops.includes(volume.clone)).flatMap((one) => ties(configuration, one, volume)),
      ...splitBrainHazards(configuration, volume, facts),
    ]),
  ];
}

export const harmfulVolumeSettings = (configuration: Configuration): readonly Finding[] =>
  volumesOf(configuration).flatMap((volume, _, all) => [
    ...cloneSettings(configuration, volume),
    ...conflicts(volume, all),
  ]);

function cloneSettings({ resources }: Configuration, { clone }: Volume): readonly Finding[] {
  const meta = unconditionalValues(resources.find(({ id }) => id === clone)?.meta ?? []);
  const wrong = (name: string, value: string, harm: string): Finding =>
    warning(
      ['volume.setting', clone, name],
      `${clone}: ${harm}`,
      sh`systole resource meta ${clone} set ${name} ${value}`,
    );
  return [
    ...(metaAttribute(meta, 'promotable')
      ? []
      : [wrong('promotable', 'true', 'the volume is not promotable, so it is never mounted')]),
    ...(metaAttribute(meta, 'promoted-max') > 1
      ? [wrong('promoted-max', '1', 'a volume can be mounted on only one node, so a second promotion fails')]
      : []),
    ...((metaAttribute(meta, 'clone-max') ?? 2) < 2
      ? [wrong('clone-max', '2', 'with fewer than two instances, the data is not replicated')]
      : []),
    ...(['nothing', 'quorum'].includes(meta.get('requires') ?? '')
      ? [wrong('requires', 'fencing', 'the volume does not require fencing, so its service may run twice')]
      : []),
    ...(metaAttribute(meta, 'globally-unique') === true
      ? [wrong('globally-unique', 'false', 'the instances of a volume are interchangeable')]
      : []),
  ];
}

function copies(configuration: Configuration, volume: Volume): readonly Finding[] {
  const { primitive, name } = volume;
  const nodes = volume.copies.map(({ node }) => node);
  const known = configuration.nodes.map((node) => node.name);
  const replace = (node: string): string => `${sh`systole service replace-node ${name} ${node}`} NODE DEVICE`;
  return [
    ...(new Set(nodes).size === 2
      ? []
      : [
          warning(
            ['volume.copies', primitive],
            `${primitive}: the parameter copies must name two different nodes`,
            `restore it: ${sh`systole configure edit ${primitive}`}`,
          ),
        ]),
    // A file that is checked without a cluster may have no nodes.
    ...nodes
      .filter((node) => known.length > 0 && !known.includes(node))
      .map((node) =>
        warning(
          ['volume.unknownNode', primitive, node],
          `${primitive} has a copy on ${node}, which is not a node of the cluster`,
          replace(node),
        ),
      ),
  ];
}

/** Each pair is reported once. */
const conflicts = (volume: Volume, all: readonly Volume[]): readonly Finding[] =>
  all
    .slice(0, all.indexOf(volume))
    .filter((other) => other.directories.some((directory) => volume.directories.includes(directory)))
    .map((other) =>
      warning(
        ['volume.sameDirectory', volume.primitive, other.primitive],
        `${volume.primitive} and ${other.primitive} are mounted on the same directory, so one hides the other's data`,
        'give each service its own directory',
      ),
    );

export const isColocatedWithVolume = ({ constraints }: Configuration, resource: string, { clone }: Volume): boolean =>
  constraints.some(
    (one) =>
      one.kind === 'colocation' &&
      one.dependent === resource &&
      one.primary === clone &&
      one.primaryRole === 'Promoted' &&
      (one.score ?? 0) >= INFINITY,
  );

export const isOrderedAfterVolume = (
  { constraints }: Configuration,
  ids: readonly string[],
  { clone }: Volume,
): boolean =>
  constraints.some(
    (one) =>
      one.kind === 'order' &&
      one.first === clone &&
      one.firstAction === 'promote' &&
      ids.includes(one.then ?? '') &&
      (one.orderKind ?? (one.score === 0 ? 'Optional' : 'Mandatory')) === 'Mandatory' &&
      one.symmetrical !== false,
  );

function ties(configuration: Configuration, { name, ids }: ServiceParts, volume: Volume): readonly Finding[] {
  const { clone } = volume;
  if (name === clone)
    return [
      warning(
        ['volume.unused', clone],
        `no service is colocated with the volume ${clone}, so its service may start on a node without the data`,
        `add: colocation ID inf: SERVICE ${clone}:Promoted`,
      ),
    ];
  return [
    ...(isColocatedWithVolume(configuration, name, volume)
      ? []
      : [
          warning(
            ['volume.notColocated', name],
            `${name} may start on a node where its volume is not mounted`,
            `add: colocation ${name}-with-data inf: ${name} ${clone}:Promoted`,
          ),
        ]),
    ...(isOrderedAfterVolume(configuration, ids, volume)
      ? []
      : [
          warning(
            ['volume.notOrdered', name],
            `${name} may start before its volume is mounted, or still be running when it is unmounted`,
            `add: order data-then-${name} Mandatory: ${clone}:promote ${name}:start`,
          ),
        ]),
  ];
}

/** If both sides of a split have quorum, each can record its own copy as the current one, unless it has to fence the other first. */
export function splitBrainHazards(
  configuration: Configuration,
  { clone }: Volume,
  facts: QuorumFacts,
): readonly Finding[] {
  const ignoresQuorum = clusterOption(configuration, 'no-quorum-policy') === 'ignore';
  if (clusterOption(configuration, 'fencing-enabled') || !(ignoresQuorum || facts.isTwoNode === true)) return [];
  return [
    warning(
      ['volume.splitBrain', clone],
      `without fencing or a majority, both copies of ${clone} accept writes in a split brain, and those of one are lost`,
      ignoresQuorum
        ? 'enable fencing, or run: systole configure property no-quorum-policy=stop'
        : 'enable fencing, or add a third node, an arbiter or a witness',
    ),
  ];
}
