/**
 * Collects the properties that should be identical on all nodes: versions, the agents of configured resources, and the
 * shared settings in the configuration file. `systole cluster diff` compares the profiles of all members.
 */
import { createHash } from 'node:crypto';
import { readlinkSync } from 'node:fs';
import { release } from 'node:os';
import process from 'node:process';
import { numberedLinks } from '@systole/api';
import { allPrimitives, type Configuration } from '@systole/cib';
import { localTimeZone } from '@systole/kernel';
import { firstExisting, readFileBounded } from '@systole/linux/system/bounded-files';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import { type AgentName, type AgentPlaces, formatAgentName, locateAgent, unitName } from '@systole/ra';
import { readConfiguration } from '../../configuration/configuration.ts';

/** Settings that are expected to differ between nodes. */
const ownFields = new Set(['node', 'state', 'run', 'key', 'socket', 'address', 'interface', 'peers']);

export interface NodeProfileParts {
  readonly version: string;
  /** The configuration file. It is re-read, so a manual edit shows up before it takes effect. */
  readonly path: string;
  readonly places: AgentPlaces;
}

export function nodeProfile(
  { version, path, places }: NodeProfileParts,
  configuration: Configuration,
): Readonly<Record<string, string>> {
  return {
    systole: version,
    'node.js': process.version,
    kernel: release(),
    system: /^PRETTY_NAME="?([^"\n]*)/m.exec(textOrEmpty('/etc/os-release'))?.[1] ?? 'unknown',
    'time zone': localTimeZone(readlinkSync, process.env['TZ']),
    ...settings(path),
    ...agents(configuration, places),
  };
}

function settings(path: string): Readonly<Record<string, string>> {
  try {
    const read = readConfiguration(readFileBounded(path).toString(), path);
    if (!read.ok) return { file: read.error.join('; ') };
    const { written } = read.value;
    // Links are compared by number, whether that is written out or follows from their position.
    const links = Object.fromEntries(numberedLinks(written).map((link) => [link.id, link]));
    return Object.fromEntries(flat({ ...written, links }, ''));
  } catch (error) {
    return { file: (error as Error).message };
  }
}

/** Flattens settings to pairs such as `timing.suspect 350`. A list of scalars stays one value. */
function flat(value: unknown, path: string): readonly (readonly [string, string])[] {
  if (typeof value !== 'object' || value === null) return [[path, String(value)]];
  if (Array.isArray(value) && value.every((each) => typeof each !== 'object'))
    return [[path, [...value].map(String).toSorted().join(' ')]];
  return Object.entries(value).flatMap(([name, inner]) =>
    ownFields.has(name) ? [] : flat(inner, path === '' ? name : `${path}.${name}`),
  );
}

/** A short digest of each agent. Nodes with different versions of an agent behave differently after a failover. */
function agents(configuration: Configuration, places: AgentPlaces): Readonly<Record<string, string>> {
  const templates = configuration.resources.filter((resource) => resource.kind === 'template');
  const names = new Map(
    [...templates, ...allPrimitives(configuration.resources)].flatMap(({ agent }) =>
      agent === undefined ? [] : [[formatAgentName(agent), agent] as const],
    ),
  );
  return Object.fromEntries(
    [...names]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, agent]) => {
        const path = programOf(agent, places);
        return [`agent ${name}`, path === undefined ? 'missing' : digest(path)];
      }),
  );
}

/** For a systemd resource, returns its unit file, since all of them share one driver. */
const programOf = (agent: AgentName, places: AgentPlaces): string | undefined =>
  agent.class === 'systemd'
    ? firstExisting(places.systemdUnits.map((directory) => `${directory}/${unitName(agent.type)}`))
    : locateAgent(agent, places, firstExisting)?.path;

function digest(path: string): string {
  try {
    return createHash('sha256').update(readFileBounded(path)).digest('hex').slice(0, 8);
  } catch {
    return 'unreadable';
  }
}
