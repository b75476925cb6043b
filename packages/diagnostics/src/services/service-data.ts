/** Decides where a service keeps its data, from its configuration and from the directories that the nodes have found. */
import type { ServiceData } from '@systole/api';
import {
  allPrimitives,
  type Configuration,
  metaAttribute,
  recoveryClass,
  type Resource,
  resourcesWithin,
  type ServiceParts,
  servicesOfConfiguration,
  templatesIn,
  unconditionalValues,
} from '@systole/cib';
import { printable, sh } from '@systole/kernel';
import { listed } from '../text/listed.ts';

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

export const isWithin = (path: string, directory: string): boolean =>
  path === directory || path.startsWith(directory.replace(/\/*$/u, '/'));

interface Place {
  readonly storage: ServiceData['storage'];
  readonly directories: readonly string[];
  /** How the data gets to the other nodes, or why that is not needed. */
  readonly note?: string;
}

interface Configured {
  readonly service: ServiceParts;
  /** The storage that the configuration provides or declares. */
  readonly place: Place | undefined;
  /** Whether what the nodes find can change the result. */
  readonly isInspected: boolean;
}

/** The storage that the Filesystem and ZFS resources among these provide. */
function mountedStorage(resources: readonly Resource[], { resources: all }: Configuration): Place | undefined {
  const templates = templatesIn(all);
  const agents = allPrimitives(resources).map(({ agent, template = '', parameters }) => ({
    type: (agent ?? templates.get(template)?.agent)?.type,
    values: unconditionalValues([...parameters, ...(templates.get(template)?.parameters ?? [])]),
  }));
  const mounts = agents.filter(({ type }) => type === 'Filesystem' || type === 'ZFS');
  if (mounts.length === 0) return undefined;
  const directories = mounts.flatMap(
    ({ values }) => values.get('directory') ?? values.get('pool')?.replace(/^/u, '/') ?? [],
  );
  return agents.some(({ type, values }) => type === 'drbd' || values.get('device')?.startsWith('/dev/drbd'))
    ? { storage: 'replicated', directories, note: 'DRBD' }
    : { storage: 'shared', directories };
}

function configure(configuration: Configuration): ReadonlyMap<string, Configured> {
  const byId = new Map(configuration.resources.map((one) => [one.id, one]));
  const services = new Map(servicesOfConfiguration(configuration).map((one) => [one.name, one]));
  const topsOf = (name: string): readonly Resource[] =>
    services.get(name)?.tops.flatMap((id) => byId.get(id) ?? []) ?? [];
  const classify = (service: ServiceParts): Omit<Configured, 'service'> => {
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
    const place = mountedStorage([name, ...needs.map((need) => need.service)].flatMap(topsOf), configuration);
    // A failover moves no instance of a clone, and a bundle names its own storage.
    return { place, isInspected: !isCloned && byId.get(name)?.kind !== 'bundle' };
  };
  return new Map(
    [...services.values()]
      .filter(({ name }) => recoveryClass(configuration, name) === 'exclusive')
      .map((service) => [service.name, { service, ...classify(service) }]),
  );
}

const cache = new WeakMap<Configuration, ReadonlyMap<string, Configured>>();

function configuredIn(configuration: Configuration): ReadonlyMap<string, Configured> {
  let known = cache.get(configuration);
  if (known === undefined) cache.set(configuration, (known = configure(configuration)));
  return known;
}

/** The primitives whose data the nodes look for. */
export const inspectedPrimitives = (configuration: Configuration): ReadonlySet<string> =>
  new Set(
    [...configuredIn(configuration).values()].flatMap(({ service, isInspected }) =>
      isInspected ? service.servers : [],
    ),
  );

const pathsOf = (directories: readonly DataDirectory[]): readonly string[] => [
  ...new Set(directories.map(({ path }) => path)),
];

function placeOf({ place: configured, isInspected }: Configured, observed: readonly ObservedData[]): Place {
  const found = isInspected ? observed.flatMap(({ directories = [] }) => directories) : [];
  const [remote] = found.filter(({ storage }) => storage !== 'local');
  const place =
    configured ??
    (remote && {
      storage: remote.storage,
      directories: pathsOf(found.filter(({ storage }) => storage === remote.storage)),
    });
  // A package creates its default directory even if the data has been put elsewhere.
  const local = found.filter(
    ({ path, storage, isInUse }) =>
      storage === 'local' &&
      (place === undefined || (isInUse && !place.directories.some((directory) => isWithin(path, directory)))),
  );
  if (local.length > 0) return { storage: 'local', directories: pathsOf(local) };
  if (place !== undefined) return place;
  return isInspected && observed.length > 0
    ? { storage: 'none', directories: [], note: 'no data found' }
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

function fixFor({ name, volume }: ServiceParts, directories: readonly string[]): string {
  const options = directories.map((directory) => sh`--data ${directory}`).join(' ');
  const replicate =
    volume === undefined
      ? `replicate it to a spare disk: ${sh`systole service set ${name}`} ${options} --disk DEVICE`
      : `configure ${name} to keep that data in ${listed(volume.directories)}, and restart it`;
  return `${replicate}; if a failover does not need it: ${sh`systole service set ${name} --no-data`}`;
}

/** Undefined for a service that allows duplicates, which by definition has no data of its own. */
export function serviceData(
  configuration: Configuration,
  name: string,
  observed: readonly ObservedData[],
): ServiceData | undefined {
  const configured = configuredIn(configuration).get(name);
  if (configured === undefined) return undefined;
  const { storage, directories: paths, note } = placeOf(configured, observed);
  const directories = paths.map((path) => printable(path));
  const details = [listed(directories), note ?? ''].filter((part) => part !== '').join(', ');
  return {
    storage,
    directories,
    description: details === '' ? storage : `${storage} (${details})`,
    ...(storage === 'local' && { fix: fixFor(configured.service, directories) }),
  };
}
