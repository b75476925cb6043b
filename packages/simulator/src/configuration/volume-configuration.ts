/** The resources that `service set --data` gives the service `wiki`, with copies on the first two nodes. */
import { type Configuration, emptyCib, soleCopyRecord, type Volume, volumeParameters } from '@systole/cib';
import { editByLines } from '@systole/language/edits/line';
import { machineName } from '../world/machines/machine-names.ts';
import { volumeIds } from '../plan/volumes.ts';

export const firstVolume: Volume = {
  ...volumeIds,
  directories: ['/srv/wiki'],
  sizeMib: 100,
  minor: 100,
  port: 7790,
  secret: 'secret',
  copies: [1, 2].map((id) => ({ node: machineName(id), address: `10.0.0.${id}`, id: `copy${id}`, disk: '/dev/vdb' })),
};

export function withStatements(configuration: Configuration, statements: readonly string[]): Configuration {
  const facts = { now: 0, node: '', nodes: configuration.nodes.map(({ name }) => name), resources: [] };
  const lines = statements.map((statement) => `configure ${statement}`);
  return editByLines({ ...emptyCib, configuration }, lines, facts).draft.finish();
}

export const volumePrimitive = (volume: Volume): string =>
  [
    `primitive ${volume.primitive} ocf:systole:volume params`,
    ...Object.entries(volumeParameters(volume)).map(([name, value]) => `${name}="${value}"`),
    'op start timeout=60s op stop timeout=90s op promote timeout=90s op demote timeout=90s',
    'op monitor role=Promoted interval=4s timeout=60s op monitor role=Unpromoted interval=5s timeout=60s',
  ].join(' ');

/** Only the first node has data. */
export function withVolume(before: Configuration): Configuration {
  const { name, clone, primitive, copies } = firstVolume;
  const after = withStatements(before, [
    volumePrimitive(firstVolume),
    `clone ${clone} ${primitive} meta promotable=true clone-max=2 interleave=true self-healing=true`,
    `location ${clone}-nodes ${clone} resource-discovery=never rule -inf: ${copies.map(({ node }) => `#uname ne ${node}`).join(' and ')}`,
    `colocation ${name}-with-data inf: ${name} ${clone}:Promoted`,
    `order ${name}-after-data Mandatory: ${clone}:promote ${name}:start`,
  ]);
  return { ...after, constraints: [...after.constraints, soleCopyRecord(volumeIds, machineName(1), 'created')] };
}
