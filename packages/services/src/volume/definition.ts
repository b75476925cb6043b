/** The resources and constraints of a service's replicated volume. */
import {
  type Configuration,
  withPurpose,
  resourcesWithin,
  type Volume,
  volumeParameters,
  volumeNodesOf,
} from '@systole/cib';
import { Draft } from '@systole/language/draft/draft';
import { refused } from '@systole/procedures/run';
import { assign, edited } from '../definition/draft-edits.ts';
import { withMarks } from '../definition/marks.ts';
import { fitted } from '../recipes/fitted.ts';

const operations = [
  'op start timeout=60s interval=0 op stop timeout=90s interval=0',
  'op promote timeout=90s interval=0 op demote timeout=90s interval=0',
  'op monitor role=Promoted interval=4s timeout=60s op monitor role=Unpromoted interval=5s timeout=60s',
].join(' ');

const nodesId = ({ clone }: Volume): string => `${clone}-nodes`;

/** The other nodes need neither DRBD nor a probe. */
const nodesStatement = (id: string, volume: Volume): string =>
  `location ${id} ${volume.clone} resource-discovery=never rule -inf: ${volume.copies.map(({ node }) => `#uname ne ${node}`).join(' and ')}`;

export const pinId = ({ clone }: Volume): string => `${clone}-in-progress`;

/** Allows promotion only on one node, while a procedure changes the volume. Its purpose keeps a restore from bringing it back. */
export function withPin(configuration: Configuration, volume: Volume, node: string): Configuration {
  const id = pinId(volume);
  const pinned = fitted(
    configuration,
    volume.name,
    `location ${id} ${volume.clone} rule $role=Promoted -inf: #uname ne ${node}`,
  );
  const constraints = pinned.constraints.map((one) => (one.id === id ? withPurpose(one, 'pin') : one));
  return { ...pinned, constraints };
}

const withParameters = (configuration: Configuration, volume: Volume): Configuration =>
  edited(configuration, (draft) => {
    for (const [name, value] of Object.entries(volumeParameters(volume)))
      assign(draft, volume.primitive, 'parameters', name, value);
  });

/** The constraint keeps its position, because a change that reorders the constraints conflicts with every other change to them. */
export function withCopies(configuration: Configuration, volume: Volume): Configuration {
  const id = volumeNodesOf(configuration, volume)?.id ?? nodesId(volume);
  const index = configuration.constraints.findIndex((one) => one.id === id);
  const others = configuration.constraints.filter((one) => one.id !== id);
  const added = fitted({ ...configuration, constraints: others }, volume.name, nodesStatement(id, volume));
  const own = added.constraints.filter((one) => one.id === id).map((one) => withPurpose(one, 'volume-nodes'));
  const constraints = others.toSpliced(index < 0 ? others.length : index, 0, ...own);
  return withParameters({ ...added, constraints }, volume);
}

/** Adds the volume to the service of the same name. */
export function withVolume(configuration: Configuration, volume: Volume): Configuration {
  const { name, clone, primitive } = volume;
  const [colocation, order] = [`${name}-with-data`, `${name}-after-data`];
  const known = new Draft(configuration);
  const taken = [clone, primitive, colocation, order, nodesId(volume), pinId(volume)].find((id) => known.find(id));
  if (taken !== undefined) throw refused(`${taken} already exists, and the volume of ${name} needs that ID; rename it`);
  const statements = [
    `primitive ${primitive} ocf:systole:volume ${operations}`,
    `clone ${clone} ${primitive} meta promotable=true clone-max=2 interleave=true`,
    `colocation ${colocation} inf: ${name} ${clone}:Promoted`,
    `order ${order} Mandatory: ${clone}:promote ${name}:start`,
  ];
  const added = edited(withCopies(fitted(configuration, name, statements.join('\n')), volume), (draft) => {
    for (const { id } of configuration.resources.filter((one) => one.id === name).flatMap(resourcesWithin))
      for (const meta of ['data-storage', 'data-node', 'data-mounts']) assign(draft, id, 'meta', meta, undefined);
  });
  return withMarks(added, name);
}
