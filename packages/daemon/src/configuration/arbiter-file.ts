/** The settings file of an arbiter. */
import type { Result } from '@systole/kernel';
import { Type } from 'typebox';
import { arbiterPort } from './address.ts';
import { checkHost } from './check-addresses.ts';
import { clusterName, loadSettings, port, siteName, strict, text } from './settings-file.ts';

const schema = Type.Object(
  {
    /** Where the last grants are kept. */
    state: Type.Optional(text),
    /** Where to listen; every address, and port 5416, by default. */
    address: Type.Optional(text),
    port: Type.Optional(port),
    /** A vote about tickets between sites: the arbiter's name in the sites' files, and the same key file as at the sites. */
    sites: Type.Optional(Type.Object({ name: siteName, key: text }, strict)),
    /** Each with the file of its derived key, which `systole-arbiter derive` makes from the cluster key. */
    clusters: Type.Optional(
      Type.Array(Type.Object({ name: clusterName, key: text }, strict), { minItems: 1, maxItems: 256 }),
    ),
  },
  strict,
);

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
  const read = loadSettings(schema, path);
  if (!read.ok) return read;
  const file = read.value;
  const { written, absolute } = file;
  const { clusters = [], sites } = written;
  if (clusters.length === 0 && sites === undefined) file.refuse([], 'needs clusters, or sites');
  for (const [index, { name }] of clusters.entries())
    if (clusters.findIndex((other) => other.name === name) < index)
      file.refuse(['clusters', index], `is a second entry for the cluster ${name}`);
  checkHost(file, ['address'], written.address);
  return file.result({
    state: absolute(written.state ?? '/var/lib/systole-arbiter'),
    address: written.address ?? '::',
    port: written.port ?? arbiterPort,
    sites: sites && { name: sites.name, key: absolute(sites.key) },
    clusters: clusters.map(({ name, key }) => ({ name, key: absolute(key) })),
  });
}
