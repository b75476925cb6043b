/** The settings file of an arbiter. */
import { strictObject } from '@systole/api/strict-object';
import type { Result } from '@systole/kernel';
import { Type } from 'typebox';
import { arbiterPort } from './address.ts';
import { checkHost } from './check-addresses.ts';
import { clusterName, loadSettings, optional, port, required, siteName, text } from './settings-file.ts';

export const defaultArbiterState = '/var/lib/systole-arbiter';

const sitesSchema = strictObject({
  name: required(siteName, "This arbiter's name in the `site.voters` setting of the sites."),
  key: required(text, 'The key file that all sites share.'),
});

const clusterSchema = strictObject({
  name: required(clusterName, 'Cluster name, or its `wire_name` if it was renamed.'),
  key: required(text, 'File that contains the output of `systole-arbiter derive` for this cluster.'),
});

export const arbiterSchema = strictObject({
  state: optional(text, 'Directory in which granted votes are saved.', '`/var/lib/systole-arbiter`'),
  address: optional(text, 'IP address to listen on.', 'All addresses'),
  port: optional(port, 'UDP port to listen on.', '`5416`'),
  sites: optional(sitesSchema, 'Vote on the tickets of a multi-site cluster. Set `sites`, `clusters` or both.'),
  clusters: optional(
    Type.Array(clusterSchema, { minItems: 1, maxItems: 256 }),
    'Up to 256 clusters for which this arbiter provides a quorum vote.',
  ),
});

interface NameAndKey {
  readonly name: string;
  readonly key: string;
}

/** With defaults filled in and paths made absolute. */
export interface ArbiterSettings {
  readonly state: string;
  readonly address: string;
  readonly port: number;
  readonly sites: NameAndKey | undefined;
  readonly clusters: readonly NameAndKey[];
}

export function readArbiterFile(path: string): Result<ArbiterSettings, readonly string[]> {
  const read = loadSettings(arbiterSchema, path);
  if (!read.ok) return read;
  const file = read.value;
  const { written, absolute } = file;
  const { clusters = [], sites } = written;
  if (clusters.length === 0 && sites === undefined) file.refuse([], 'must set clusters, sites or both');
  for (const [index, { name }] of clusters.entries())
    if (clusters.findIndex((other) => other.name === name) < index)
      file.refuse(['clusters', index], `is a second entry for the cluster ${name}`);
  checkHost(file, ['address'], written.address);
  return file.result({
    state: absolute(written.state ?? defaultArbiterState),
    address: written.address ?? '::',
    port: written.port ?? arbiterPort,
    sites: sites && { name: sites.name, key: absolute(sites.key) },
    clusters: clusters.map(({ name, key }) => ({ name, key: absolute(key) })),
  });
}
