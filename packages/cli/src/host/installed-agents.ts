/** Finds and describes the agents installed on this machine. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type AgentMetadata, metadataTimeoutMs } from '@systole/admission/lint/parameters';
import { defaultProvider } from '@systole/cib';
import { type LaunchProblem, SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import {
  type AgentDescription,
  type AgentName,
  type AgentPlaces,
  formatAgentName,
  hasUnit,
  type LocatedAgent,
  locateAgent,
  searchedFirst,
  standardPlaces,
} from '@systole/ra';
import { agentsIn, describeLocated, fileProblem, parameterValidator } from '@systole/ra/installed';
import { agentDirectories } from './agent-directories.ts';

/** The bundled agents are next to the shell's package. This file's depth differs between the sources and a build. */
const here = dirname(fileURLToPath(import.meta.url));
const above = ['../../..', '../..', '..'].map((path) => join(here, path));
const packages = above.find((directory) => existsSync(join(directory, 'ra', 'agents'))) ?? here;
/** The agent search paths, the same as the daemon's. */
export const agentPlaces = (): AgentPlaces =>
  searchedFirst(agentDirectories(), standardPlaces({ ra: join(packages, 'ra'), stonith: join(packages, 'stonith') }));

export const locateInstalled = (agent: AgentName): LocatedAgent | undefined =>
  locateAgent(agent, agentPlaces(), (paths) => paths.find((path) => existsSync(path)));

/** Lists all agents on this machine. */
export const installedAgents = (): readonly AgentName[] => agentsIn(agentPlaces());

export const noAgent = (name: string): SystoleError => {
  const installed = installedAgents();
  return new SystoleError(
    'notFound',
    `the agent "${name}" is not installed on this machine${didYouMean(name, [...installed.map(formatAgentName), ...installed.map((agent) => agent.type)])}`,
  );
};

/**
 * Expands a short agent name as configuration statements do: `fence_*` is a fence agent; another bare type is from
 * ocf:heartbeat, or else from the provider that has it.
 */
export function agentNamed(text: string): AgentName {
  const parts = text.split(':');
  const [first = '', second = '', third = ''] = parts;
  if (parts.length === 3) return { class: first, provider: second, type: third };
  const ofType = (type: string, wanted: string): AgentName => {
    const found = installedAgents().filter((agent) => agent.type === type && agent.class === wanted);
    return (
      found.find((agent) => agent.provider === defaultProvider) ??
      found[0] ?? { class: wanted, provider: defaultProvider, type }
    );
  };
  if (parts.length === 2) return first === 'ocf' ? ofType(second, 'ocf') : { class: first, type: second };
  return first.startsWith('fence_') ? { class: 'stonith', type: first } : ofType(first, 'ocf');
}

/**
 * Returns an error message if an agent is not installed. Init scripts and units are not checked, because only the
 * daemon knows its search paths for them.
 */
export function absenceOf(agent: AgentName): string | undefined {
  if (agent.class !== 'ocf' && agent.class !== 'stonith') return undefined;
  const located = locateInstalled(agent);
  return located === undefined ? noAgent(formatAgentName(agent)).message : undefined;
}

/** Returns the path of an agent's executable or metadata, or undefined if it is not installed. */
export const pathOf = (agent: AgentName): string | undefined => locateInstalled(agent)?.path;

/** Why an installed agent cannot be executed on this machine, if so. */
export function agentFileProblem(agent: AgentName): LaunchProblem | undefined {
  const path = pathOf(agent);
  return path === undefined ? undefined : fileProblem(path);
}

/** An agent and its executable. A name given as a path (`./myagent`) need not be installed yet. */
export interface Found {
  readonly agent: AgentName;
  readonly located: LocatedAgent;
}

/** @throws SystoleError if the agent is not installed. */
export function findAgent(text: string): Found {
  if (/^\.{0,2}\//.test(text)) {
    const path = resolve(text);
    if (!existsSync(path)) throw new SystoleError('notFound', `the file ${path} does not exist`);
    const script = statSync(path).isFile() ? readFileSync(path, 'latin1') : '';
    if (
      !script.includes('meta-data') &&
      (script.includes('### BEGIN INIT INFO') || basename(dirname(path)) === 'init.d')
    )
      return { agent: { class: 'lsb', type: basename(path) }, located: { kind: 'lsb', path } };
    const agent = { class: 'ocf', provider: basename(dirname(path)), type: basename(path) };
    return { agent, located: { kind: 'ocf', path } };
  }
  const agent = agentNamed(text);
  const located = locateInstalled(agent);
  if (located === undefined) throw noAgent(formatAgentName(agent));
  // All systemd units share one executable, so check for the unit file.
  if (located.kind === 'systemd' && !hasUnit(agent.type, agentPlaces(), existsSync))
    throw noAgent(formatAgentName(agent));
  return { agent, located };
}

/** @throws SystoleError if the agent is not installed or returns no valid metadata. */
export const describeAgent = (agent: AgentName): AgentDescription => describeFound(findAgent(formatAgentName(agent)));

export const describeFound = ({ agent, located }: Found): AgentDescription =>
  describeLocated(agent, located, agentPlaces());

/** Returns what admission control needs to know about a local agent. */
export function agentMetadata(agent: AgentName): AgentMetadata {
  const located = locateInstalled(agent);
  if (located === undefined) return { type: 'absent', installed: () => installedAgents().map(formatAgentName) };
  if (agent.class !== 'ocf' && agent.class !== 'stonith') return { type: 'failed', reason: 'it takes no parameters' };
  try {
    return { type: 'described', description: describeLocated(agent, located, agentPlaces(), metadataTimeoutMs) };
  } catch (error) {
    if (error instanceof SystoleError) return { type: 'failed', reason: error.message };
    throw error;
  }
}

/** Longer than in the daemon, because `verify` validates every resource, and each node check takes about 150 ms. */
const validationsMs = 30_000;

export const localValidator = (): ReturnType<typeof parameterValidator> =>
  // The system's own Node.js may be too old for the programs that the agents validate with.
  parameterValidator({ ...agentPlaces(), node: process.execPath }, () => performance.now(), validationsMs);

/** Undefined if the agent is not installed on this machine, or its metadata cannot be read. */
export function describeIfInstalled(agent: AgentName): AgentDescription | undefined {
  try {
    return describeAgent(agent);
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}
