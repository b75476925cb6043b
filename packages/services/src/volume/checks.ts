/** Chooses the nodes of a new volume from the members' surveys, and judges whether they can hold it. */
import type { DirectoryFacts, DiskFacts, StorageSurvey } from '@systole/api';
import { type Volume, type VolumeCopy, volumeSizeMib, type VolumeProtection } from '@systole/cib';
import { formatBytes, indented, sh, type SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { refused } from '@systole/procedures/run';
import { byText } from '../by-text.ts';
import { diskOn, type StorageRequest } from '../definition/request.ts';
import { isWithin } from '../state/service-data.ts';

export interface StorageNode {
  readonly node: string;
  readonly storage: StorageSurvey;
  /** The address at which the other members reach it. */
  readonly address: string | undefined;
  readonly listeningPorts: readonly number[];
}

export interface Candidate extends StorageNode {
  /** The service is running there, inside or outside the cluster. */
  readonly isRunning: boolean;
  /** The service is installed, and the node is not in standby. */
  readonly isUsable: boolean;
}

export const mib = 1024 * 1024;
/** The journal and the inode tables of a small file system. */
const overheadMib = 48;
/** Clear of the numbers that DRBD's manual uses in its examples. */
const [firstMinor, firstPort] = [100, 7800];

const total = ({ storage }: StorageNode, key: 'files' | 'bytes'): number =>
  storage.directories.reduce((sum, one) => sum + one[key], 0);

export const hasData = (node: StorageNode): boolean => total(node, 'files') > 0;

export function describeData(node: StorageNode): string {
  if (!hasData(node)) return 'no files';
  const modifiedAt = Math.max(...node.storage.directories.map((one) => one.modifiedAt));
  const time = `${new Date(modifiedAt).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
  const files = total(node, 'files');
  return `${files} ${files === 1 ? 'file' : 'files'}, ${formatBytes(total(node, 'bytes'))}, last modified ${time}`;
}

export const diskOf = (request: StorageRequest, { node, storage }: StorageNode): DiskFacts | undefined =>
  storage.disks.find(({ path }) => path === diskOn(request, node));

export const describeSpares = (nodes: readonly StorageNode[]): readonly string[] =>
  byText(nodes, ({ storage }) => storage.spares.map(({ path, bytes }) => `${path} (${formatBytes(bytes)}) is unused`));

/** The source is never guessed: it is the only node with data, or the only one on which the service is using its data. */
function sourceOf(request: StorageRequest, nodes: readonly Candidate[]): Candidate | undefined {
  if (request.source !== undefined) return nodes.find(({ node }) => node === request.source);
  const [holders, running] = [nodes.filter(hasData), nodes.filter(({ isRunning }) => isRunning)];
  if (holders.length < 2) return holders[0];
  const [only, second] = running;
  if (only !== undefined && second === undefined && hasData(only)) return only;
  const lines = holders.map(
    (one) => `${one.node}: ${describeData(one)}${one.isRunning ? '; the service is running' : ''}`,
  );
  throw refused(
    `several nodes have data, and only one node's data can be replicated; nothing was changed:${indented(lines)}\n` +
      'Choose it with --data-from NODE. The directories of the other nodes are kept.',
  );
}

/** The source and the peer. @throws SystoleError `refused` */
export function chooseNodes(request: StorageRequest, nodes: readonly Candidate[]): readonly [Candidate, Candidate] {
  const names = nodes.map(({ node }) => node);
  const named = request.disks.flatMap(({ node }) => node ?? []);
  for (const node of [...named, request.source ?? []].flat())
    if (!names.includes(node))
      throw refused(`${node} is not an online member of the cluster${didYouMean(node, names)}`);
  const faults = (one: Candidate): number =>
    Number(diskOf(request, one)?.problem !== undefined) +
    Number(one.storage.missing.length > 0) +
    Number(!one.isUsable);
  const ranked = nodes
    .filter((one) => diskOf(request, one) !== undefined)
    .toSorted(
      (a, b) =>
        Number(named.includes(b.node)) - Number(named.includes(a.node)) ||
        faults(a) - faults(b) ||
        Number(b.isRunning) - Number(a.isRunning),
    );
  const source = sourceOf(request, nodes) ?? ranked[0];
  const peer = ranked.find((one) => one !== source);
  if (source !== undefined && !ranked.includes(source))
    throw refused(`the data is on ${source.node}, so that node needs a disk: --disk ${source.node}=DEVICE`);
  if (source === undefined || peer === undefined)
    throw refused(
      'a volume needs a disk on each of two nodes. Specify --disk DEVICE, or --disk NODE=DEVICE for each of them',
    );
  return [source, peer];
}

/** What is wrong with a node that is about to get a copy on this disk. */
export const copyProblems = ({ storage, address }: StorageNode, disk: DiskFacts | undefined): readonly string[] => [
  ...storage.missing,
  ...(address === undefined ? ['its IP address is not known to the other members'] : []),
  ...(disk?.problem === undefined ? [] : [`${disk.path} ${disk.problem}`]),
  ...storage.directories.flatMap(({ path, problem }) => (problem === undefined ? [] : `${path} ${problem}`)),
];

export const sizeOf = (disks: readonly (DiskFacts | undefined)[]): number =>
  volumeSizeMib(Math.min(...disks.map((disk) => disk?.bytes ?? 0)));

/** @param deviceBytes The size of DRBD's device. It grows by itself when both disks are larger than the file system. */
export function capacityProblems(disk: DiskFacts | undefined, sizeMib: number, deviceBytes: number): readonly string[] {
  if (disk === undefined || disk.problem !== undefined) return [];
  const metadataBytes = deviceBytes / 32_768 + 36 * 1024;
  if (sizeOf([disk]) >= sizeMib && disk.bytes >= deviceBytes + metadataBytes) return [];
  const size = formatBytes(Math.max(sizeMib * mib, deviceBytes));
  return [`${disk.path} has ${formatBytes(disk.bytes)}, which is too small for a volume of ${size} and its metadata`];
}

interface Surroundings {
  readonly volumes: readonly Volume[];
  /** The directories that the service creates by itself. */
  readonly declared: readonly string[];
  /** The directory of a Compose project. */
  readonly project: string | undefined;
}

/** Problems that no option overrides. */
export function storageProblems(
  request: StorageRequest,
  pair: readonly [Candidate, Candidate],
  { volumes, declared, project }: Surroundings,
): readonly string[] {
  const [source] = pair;
  const disks = pair.map((one) => diskOf(request, one));
  const neededMib = Math.ceil((total(source, 'bytes') * 1.1) / mib) + overheadMib;
  const isTooSmall = disks.every((disk) => disk?.problem === undefined) && sizeOf(disks) < neededMib;
  const ofDirectory = ({ path, exists }: DirectoryFacts): readonly string[] => [
    ...volumes.flatMap(({ name, directories }) =>
      directories
        .filter((one) => isWithin(one, path) || isWithin(path, one))
        .map((one) => `${one} is already replicated for ${name}`),
    ),
    ...(project !== undefined && isWithin(project, path)
      ? [`${path} contains the Compose file, which the standby needs too; specify the directories of its volumes`]
      : []),
    ...(exists || declared.includes(path)
      ? []
      : [`on ${source.node}: ${path} does not exist. Check the path, or create it with the right owner`]),
  ];
  return [
    ...byText(pair, (one) => copyProblems(one, diskOf(request, one))),
    ...byText(pair, ({ storage, isRunning }) =>
      storage.directories
        .filter(({ writers }) => !isRunning && writers.length > 0)
        .map(({ path, writers }) => `${writers.join(', ')} is writing to ${path}; stop it first`),
    ),
    ...source.storage.directories.flatMap(ofDirectory),
    ...(isTooSmall
      ? [
          `the data needs a volume of ${formatBytes(neededMib * mib)}, but the smaller disk has only ${formatBytes(Math.min(...disks.map((disk) => disk?.bytes ?? 0)))}`,
        ]
      : []),
  ];
}

/** A file system stores numbers, so the files would belong to someone else after a failover. */
export function ownerProblems(source: StorageNode, peer: StorageNode): readonly string[] {
  const kinds = [
    ['user', 'users', 'uids', 'uid'],
    ['group', 'groups', 'gids', 'gid'],
  ] as const;
  return kinds.flatMap(([kind, accounts, ids, option]) =>
    Object.entries(source.storage[accounts])
      .filter(([, id]) => source.storage.directories.some((one) => one[ids].includes(id)))
      .flatMap(([name, id]) => {
        const other = peer.storage[accounts][name];
        if (other === id) return [];
        const [fact, verb] = other === undefined ? ['does not exist', 'add'] : [`${other}`, 'mod'];
        return `the ${kind} ${name} owns data, and has ${option.toUpperCase()} ${id} on ${source.node}, but ${fact} on ${peer.node}. Run there: ${kind}${verb} --${option} ${id} ${sh`${name}`}`;
      }),
  );
}

/** The first device number and port that no member uses, so that any of them can take a copy later. */
export function freeNumbers(nodes: readonly StorageNode[], volumes: readonly Volume[]): Pick<Volume, 'minor' | 'port'> {
  const firstFree = (first: number, used: readonly number[]): number =>
    used.includes(first) ? firstFree(first + 1, used) : first;
  return {
    minor: firstFree(firstMinor, [
      ...volumes.map(({ minor }) => minor),
      ...nodes.flatMap(({ storage }) => storage.minors),
    ]),
    port: firstFree(firstPort, [
      ...volumes.map(({ port }) => port),
      ...nodes.flatMap(({ storage, listeningPorts }) => [...storage.ports, ...listeningPorts]),
    ]),
  };
}

/** A rollback copies back what the service has written to the volume. */
export const spaceRisks = ({ node, storage }: StorageNode): readonly string[] =>
  storage.directories
    .filter(({ bytes, freeBytes }) => bytes > freeBytes)
    .map(
      ({ path }) =>
        `${node} has no room for a second copy of ${path}. If the service changed its data and then failed to start, the rollback could not finish. Free some space, or use --force`,
    );

export interface VolumeObjections {
  readonly problems: readonly string[];
  /** `--force` turns these into warnings. */
  readonly risks: readonly string[];
}

export const unchanged = (what: string, problems: readonly string[]): SystoleError =>
  refused(`cannot ${what}; nothing was changed:${indented(problems)}`, { problems });

export const newCopy = ({ node, address = '' }: StorageNode, disk: DiskFacts | undefined, id: string): VolumeCopy => ({
  node,
  address,
  id,
  disk: disk?.stablePath ?? '',
});

/** Why a node cannot give a volume this protection. */
export function protectionProblems(
  { storage: { encryption } }: StorageNode,
  { strict, encrypt }: VolumeProtection,
): readonly string[] {
  if (strict !== true && encrypt !== true) return [];
  const waiver = encrypt === true ? '. If the network is trusted, use --no-encrypt' : '';
  if (encryption === undefined)
    return [`upgrade Systole, because this release has no encrypted or strict volumes${waiver}`];
  return encrypt === true && encryption.problem !== undefined
    ? [
        `the kernel cannot encrypt the replication with IPsec, which needs the modules xfrm_user, esp4 and authencesn (${encryption.problem})${waiver}`,
      ]
    : [];
}
