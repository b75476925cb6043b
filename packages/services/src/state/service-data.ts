/** Decides where a service keeps its data, from its configuration and from the directories that the nodes have found. */
import type { Installation, ServiceData } from '@systole/api';
import {
  type AgentTraits,
  allPrimitives,
  type Configuration,
  dataNodesOf,
  metaAttribute,
  mustRunOnce,
  recoveryClass,
  type Resource,
  resourcesWithin,
  type ServiceParts,
  servicesOfConfiguration,
  templatesIn,
  traitsOf,
  unconditionalValues,
} from '@systole/cib';
import { defined, listed, printable, sh } from '@systole/kernel';

export interface DataDirectory {
  readonly path: string;
  readonly storage: 'replicated' | 'shared' | 'local';
  /** The service is known to write there. Otherwise only its unit or its name points to the directory. */
  readonly isInUse: boolean;
}

/** What a node has found for one primitive. */
export interface ObservedData {
  readonly resource: string;
  readonly directories?: readonly DataDirectory[];
}

/** A mount that contains data, and that could be missing on a running machine. */
export type DataMount = NonNullable<Installation['dataMounts']>[number];

export const isWithin = (path: string, directory: string): boolean =>
  path === directory || path.startsWith(directory.replace(/\/*$/u, '/'));

interface Place {
  readonly storage: ServiceData['storage'];
  readonly directories: readonly string[];
  /** How the data gets to the other nodes, or why that is not needed. */
  readonly note?: string;
  readonly isInferred?: true;
}

interface Configured {
  readonly service: ServiceParts;
  /** The storage that the configuration provides or declares. */
  readonly place: Place | undefined;
  /** Whether what the nodes find can change the result. */
  readonly isInspected: boolean;
  /** The node to which its local data binds it. */
  readonly node: string | undefined;
}

interface Agent {
  readonly storage: AgentTraits['storage'];
  readonly values: ReadonlyMap<string, string>;
}

const isMount = ({ storage }: Agent): boolean => storage === 'file-system' || storage === 'pool';

/** A service that starts a program after its file system has mounted it for that program, and not for its clients. */
const providesStorage = (agents: readonly Agent[]): boolean =>
  agents.slice(-1).some((last) => isMount(last) || last.storage === 'drbd-device');

/** The storage that the Filesystem and ZFS resources among these provide. */
function mountedStorage(agents: readonly Agent[]): Place | undefined {
  const mounts = agents.filter(isMount);
  if (mounts.length === 0) return undefined;
  const directories = mounts.flatMap(
    ({ values }) => values.get('directory') ?? values.get('pool')?.replace(/^/u, '/') ?? [],
  );
  return agents.some(
    ({ storage, values }) => storage === 'drbd-device' || values.get('device')?.startsWith('/dev/drbd'),
  )
    ? { storage: 'replicated', directories, note: 'DRBD' }
    : { storage: 'shared', directories };
}

function configure(configuration: Configuration): ReadonlyMap<string, Configured> {
  const byId = new Map(configuration.resources.map((one) => [one.id, one]));
  const services = new Map(servicesOfConfiguration(configuration).map((one) => [one.name, one]));
  const topsOf = (name: string): readonly Resource[] =>
    services.get(name)?.tops.flatMap((id) => byId.get(id) ?? []) ?? [];
  const templates = templatesIn(configuration.resources);
  const agentsOf = (name: string): readonly Agent[] =>
    allPrimitives(topsOf(name))
      .filter(({ id }) => services.get(name)?.servers.includes(id))
      .map(({ agent, template = '', parameters }) => ({
        storage: traitsOf(agent ?? templates.get(template)?.agent).storage,
        values: unconditionalValues([...parameters, ...(templates.get(template)?.parameters ?? [])]),
      }));
  const classify = (service: ServiceParts): Omit<Configured, 'service' | 'node'> => {
    const { name, volume, needs, isCloned, servers } = service;
    const metas = topsOf(name)
      .flatMap(resourcesWithin)
      .map(({ meta }) => unconditionalValues(meta));
    const declared = [...metas, unconditionalValues(configuration.resourceDefaults)]
      .filter((meta) => meta.has('data-storage'))
      .map((meta) => metaAttribute(meta, 'data-storage'))[0];
    const isDeclared = declared !== undefined && declared !== 'auto';
    if (volume !== undefined) {
      const note = `on ${volume.copies.map(({ node }) => node).join(' and ')}`;
      return { place: { storage: 'replicated', directories: volume.directories, note }, isInspected: !isDeclared };
    }
    if (isDeclared) return { place: { storage: declared, directories: [], note: 'declared' }, isInspected: false };
    if (servers.length === 0) return { place: { storage: 'none', directories: [] }, isInspected: false };
    if (isCloned && metas.some((meta) => metaAttribute(meta, 'promotable')))
      return { place: { storage: 'replicated', directories: [], note: 'by the service' }, isInspected: false };
    const needed = needs.map((need) => agentsOf(need.service)).filter(providesStorage);
    const place = mountedStorage([agentsOf(name), ...needed].flat());
    // A failover moves no instance of a clone, and a bundle names its own storage.
    return { place, isInspected: !isCloned && byId.get(name)?.kind !== 'bundle' };
  };
  const nodes = new Map([...dataNodesOf(configuration).values()].map(({ service, node }) => [service, node]));
  return new Map(
    [...services.values()]
      .filter(({ name }) => mustRunOnce(recoveryClass(configuration, name)))
      .map((service) => [service.name, { service, node: nodes.get(service.name), ...classify(service) }]),
  );
}

const cache = new WeakMap<Configuration, ReadonlyMap<string, Configured>>();

function configuredIn(configuration: Configuration): ReadonlyMap<string, Configured> {
  let known = cache.get(configuration);
  if (known === undefined) cache.set(configuration, (known = configure(configuration)));
  return known;
}

/** The primitives whose data the nodes look for: to find out where it is or, if that is declared, which mounts hold it. */
export const inspectedPrimitives = (configuration: Configuration): ReadonlySet<string> =>
  new Set(
    [...configuredIn(configuration).values()].flatMap(({ service, isInspected, place }) =>
      isInspected || (!service.isCloned && (place?.storage === 'local' || place?.storage === 'shared'))
        ? service.servers
        : [],
    ),
  );

const pathsOf = (directories: readonly DataDirectory[]): readonly string[] => [
  ...new Set(directories.map(({ path }) => path)),
];

function placeOf({ place: configured, isInspected, node }: Configured, observed: readonly ObservedData[]): Place {
  const found = isInspected ? observed.flatMap(({ directories = [] }) => directories) : [];
  const [remote] = found.filter(({ storage }) => storage !== 'local');
  const place: Place | undefined =
    configured ??
    (remote && {
      storage: remote.storage,
      directories: pathsOf(found.filter(({ storage }) => storage === remote.storage)),
      isInferred: true,
    });
  // A package creates its default directory even if the data has been put elsewhere.
  const local = found.filter(
    ({ path, storage, isInUse }) =>
      storage === 'local' &&
      (place === undefined || (isInUse && !place.directories.some((directory) => isWithin(path, directory)))),
  );
  if (local.length > 0) return { storage: 'local', directories: pathsOf(local), isInferred: true };
  if (place !== undefined) return place;
  // The node may be offline, or may not have found the data again since the service has restarted.
  if (node !== undefined) return { storage: 'local', directories: [], isInferred: true };
  return isInspected && observed.length > 0
    ? { storage: 'none', directories: [], note: 'no data found', isInferred: true }
    : { storage: 'unknown', directories: [] };
}

/** For each primitive of the services without configured storage, whether it has local data; undefined if it was not observed. */
export function hasLocalData(
  configuration: Configuration,
  observed: readonly ObservedData[],
): ReadonlyMap<string, boolean | undefined> {
  const byResource = new Map(observed.map((one) => [one.resource, one]));
  const verdicts = new Map<string, boolean | undefined>();
  for (const configured of configuredIn(configuration).values()) {
    if (!configured.isInspected || configured.place !== undefined) continue;
    const { servers } = configured.service;
    const own = servers.flatMap((id) => byResource.get(id) ?? []);
    const isLocal = placeOf(configured, own).storage === 'local';
    for (const id of servers)
      verdicts.set(
        id,
        byResource.get(id)?.directories?.some(({ storage }) => isLocal && storage === 'local'),
      );
  }
  return verdicts;
}

/** Where a service keeps its data, according to its configuration and to what one node has found. */
export function storageOf(
  configuration: Configuration,
  name: string,
  observed: readonly ObservedData[],
): Pick<Place, 'storage' | 'isInferred'> | undefined {
  const configured = configuredIn(configuration).get(name);
  return configured && (configured.place ?? placeOf(configured, observed));
}

/** Docker and Podman give such a volume a random name, so no other node would use a replica of its directory. */
export const isAnonymousVolume = (path: string): boolean => /\/volumes\/[\da-f]{64}\/_data$/u.test(path);

/** How to make these local directories follow a service. `replicated` are the directories of its volume. */
function replicationAdvice(name: string, directories: readonly string[], replicated: readonly string[]): string {
  if (replicated.length > 0) return `configure ${name} to keep that data in ${listed(replicated)}, and restart it`;
  const command = (options: string): string => `${sh`systole service set ${name}`} ${options} --disk DEVICE`;
  if (directories.some(isAnonymousVolume))
    return `move the data of each anonymous volume to a directory, mount that in the Compose file, and replicate it: ${command('--data DIRECTORY')}`;
  if (directories.length === 0) return `replicate it to a spare disk: ${command('--data DIRECTORY')}`;
  const options = directories.map((directory) => sh`--data ${directory}`).join(' ');
  return `replicate it to a spare disk, with any other data that was not found: ${command(options)}`;
}

const fixFor = ({ name, volume }: ServiceParts, directories: readonly string[]): string =>
  `${replicationAdvice(name, directories, volume?.directories ?? [])}; if a failover does not need it: ${sh`systole service set ${name} --no-data`}`;

/** Whether the service's data has been neither found nor declared. */
export const isUnknown = ({ storage, isInferred }: Pick<ServiceData, 'storage' | 'isInferred'>): boolean =>
  storage === 'unknown' || (storage === 'none' && isInferred === true);

/** How to settle whether a service has data. */
export const declarationAdvice = (name: string): string =>
  `if it keeps no data, run: ${sh`systole service set ${name} --no-data`}; otherwise declare where its data is (docs/how-to/applications.md)`;

/** Undefined for a service that allows duplicates, which by definition has no data of its own. */
export function serviceData(
  configuration: Configuration,
  name: string,
  observed: readonly ObservedData[],
): ServiceData | undefined {
  const configured = configuredIn(configuration).get(name);
  if (configured === undefined) return undefined;
  const place = placeOf(configured, observed);
  const { storage, directories: paths, note, isInferred } = place;
  // JSON and the metrics report `none` also if no data was found.
  const word = isUnknown(place) ? 'unknown' : storage;
  const directories = paths.map((path) => printable(path));
  const details = [
    listed(directories),
    (storage === 'local' && configured.node !== undefined ? `on ${configured.node}` : note) ?? '',
  ]
    .filter((part) => part !== '')
    .join(', ');
  return {
    storage,
    directories,
    description: details === '' ? word : `${word} (${details})`,
    ...defined({ isInferred }),
    ...(storage === 'local' && { fix: fixFor(configured.service, directories) }),
  };
}
