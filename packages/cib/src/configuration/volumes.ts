/** Replicated volumes: the parameters of `ocf:systole:volume`. */
import { defined } from '@systole/kernel';
import { traitsOf } from '@systole/ra/traits';
import { parseBoolean } from '../model/boolean.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Location } from '../model/constraints.ts';
import type { Resource } from '../model/resources.ts';
import { unconditionalValues } from '../options/read.ts';
import { constraintPurpose } from './constraint-purpose.ts';

export interface VolumeCopy {
  readonly node: string;
  /** The IP address on which the node replicates. */
  readonly address: string;
  /** 16 uppercase hexadecimal digits, not all zero. They identify the disk, so a replacement gets a new ID. */
  readonly id: string;
  /** The path that is tried first. It contains no white space. */
  readonly disk: string;
}

export interface VolumeProtection {
  /** It never writes without its second copy. */
  readonly strict?: boolean;
  /** Undefined if the operator has not decided. Replication is then not encrypted. */
  readonly encrypt?: boolean;
}

export interface VolumeSettings extends VolumeProtection {
  /** The DRBD resource is `systole-NAME`. */
  readonly name: string;
  /** Absolute paths without colons. */
  readonly directories: readonly string[];
  readonly sizeMib: number;
  readonly minor: number;
  readonly port: number;
  /** Without it, the nodes derive the secret from the cluster key. */
  readonly secret?: string;
  readonly copies: readonly VolumeCopy[];
}

export interface Volume extends VolumeSettings {
  readonly clone: string;
  readonly primitive: string;
}

export const isVolumePrimitive = (resource: Resource): boolean =>
  resource.kind === 'primitive' && traitsOf(resource.agent).feature === 'volume';

/** Where the primary mounts the file system. The data of `/var/lib/wiki` is in its subdirectory `var/lib/wiki`. */
export const volumeRoot = (name: string): string => `/run/systole-volumes/${name}`;

const mib = 1024 * 1024;

/** The largest volume that fits on a disk. DRBD's metadata takes 1 MiB for every 32 GiB, and less than 1 MiB more. */
export const volumeSizeMib = (diskBytes: number): number =>
  Math.floor(diskBytes / mib) - Math.ceil(diskBytes / mib / 32_768) - 1;

export const volumeParameters = (volume: VolumeSettings): Readonly<Record<string, string>> => ({
  name: volume.name,
  directories: volume.directories.join(':'),
  size: String(volume.sizeMib),
  minor: String(volume.minor),
  port: String(volume.port),
  ...defined({ secret: volume.secret, strict: volume.strict?.toString(), encrypt: volume.encrypt?.toString() }),
  copies: volume.copies.map(({ node, address, id, disk }) => [node, address, id, disk].join(',')).join(' '),
});

function parseCopy(text: string): VolumeCopy {
  const [node = '', address = '', id = '', ...disk] = text.split(',');
  return { node, address, id, disk: disk.join(',') };
}

/** The volume that a top-level resource manages, if any. */
export function volumeOf(resource: Resource): Volume | undefined {
  if (resource.kind !== 'clone' || !isVolumePrimitive(resource.member)) return undefined;
  const values = unconditionalValues(resource.member.parameters);
  const list = (name: string, separator: string): readonly string[] =>
    (values.get(name) ?? '').split(separator).filter((one) => one !== '');
  const flag = (name: string): boolean | undefined => parseBoolean(values.get(name) ?? '');
  return {
    clone: resource.id,
    primitive: resource.member.id,
    name: values.get('name') ?? '',
    directories: list('directories', ':'),
    sizeMib: Number(values.get('size')),
    minor: Number(values.get('minor')),
    port: Number(values.get('port')),
    ...defined({ secret: values.get('secret'), strict: flag('strict'), encrypt: flag('encrypt') }),
    copies: list('copies', ' ').map(parseCopy),
  };
}

export const volumesOf = ({ resources }: Configuration): readonly Volume[] =>
  resources.flatMap((one) => volumeOf(one) ?? []);

/** The constraint that keeps a volume on the nodes that have its copies. */
export const volumeNodesOf = ({ constraints }: Configuration, { clone }: Pick<Volume, 'clone'>): Location | undefined =>
  constraints.find(
    (one): one is Location =>
      one.kind === 'location' && one.resource === clone && constraintPurpose(one) === 'volume-nodes',
  );

/** Names the ban that the policy engine derives from a volume's record. No configured constraint can have such an ID. */
export const promotionBanId = ({ name }: Pick<Volume, 'name'>, purpose: 'sole-copy' | 'forced-copy'): string =>
  `#${purpose}-${name}`;
