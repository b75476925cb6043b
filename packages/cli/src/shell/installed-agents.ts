/** The agents of this machine: where they are, which there are, what they say of themselves. */
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SystoleError } from '@systole/kernel';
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
import { agentsIn, describeLocated } from '@systole/ra/installed';
import { didYouMean } from '@systole/language/suggest';
import { type AgentMetadata, metadataTimeoutMs } from '@systole/diagnostics/lint/parameters';
import { agentFolders } from './agent-folders.ts';

/** Our own agents are beside the shell's package, of which this file is deeper in the sources than in a build. */
const here = dirname(fileURLToPath(import.meta.url));
const above = ['../../..', '../..', '..'].map((path) => join(here, path));
const packages = above.find((folder) => existsSync(join(folder, 'ra', 'agents'))) ?? here;
/** Where this machine's agents are, as its daemon has it. */
export const agentPlaces = (): AgentPlaces =>
  searchedFirst(agentFolders(), standardPlaces({ ra: join(packages, 'ra'), stonith: join(packages, 'stonith') }));
const places = agentPlaces;

/** All agents of this machine. */
export const installedAgents = (): readonly AgentName[] => agentsIn(places());

export const noAgent = (name: string): SystoleError => {
  const installed = installedAgents();
  return new SystoleError(
    'notFound',
    `there is no agent "${name}" on this machine${didYouMean(name, [...installed.map(formatAgentName), ...installed.map((agent) => agent.type)])}`,
  );
};

/** As in statements: a type alone is of ocf:heartbeat, a fence agent if it begins so, or the only one of that type. */
export function agentNamed(text: string): AgentName {
  const parts = text.split(':');
  const [first = '', second = '', third = ''] = parts;
  if (parts.length === 3) return { class: first, provider: second, type: third };
  const ofType = (type: string, wanted: string): AgentName => {
    const found = installedAgents().filter((agent) => agent.type === type && agent.class === wanted);
    return (
      found.find((agent) => agent.provider === 'heartbeat') ??
      found[0] ?? { class: wanted, provider: 'heartbeat', type }
    );
  };
  if (parts.length === 2) return first === 'ocf' ? ofType(second, 'ocf') : { class: first, type: second };
  return first.startsWith('fence_') ? { class: 'stonith', type: first } : ofType(first, 'ocf');
}

/**
 * Why an agent cannot be run here; undefined if it can, or if only the daemon knows where it looks (its own places for
 * init scripts and units).
 */
export function absenceOf(agent: AgentName): string | undefined {
  if (agent.class !== 'ocf' && agent.class !== 'stonith') return undefined;
  const located = locateAgent(agent, places(), (paths) => paths.find((path) => existsSync(path)));
  return located === undefined ? noAgent(formatAgentName(agent)).message : undefined;
}

/** The program of an agent, or where it describes itself; undefined if it is not here. */
export function pathOf(agent: AgentName): string | undefined {
  const located = locateAgent(agent, places(), (paths) => paths.find((path) => existsSync(path)));
  return located?.path;
}

/** An agent and its program. What is written as a path (`./myagent`) is an OCF agent that is not installed yet. */
export interface Found {
  readonly agent: AgentName;
  readonly located: LocatedAgent;
}

/** @throws SystoleError if there is no such agent here. */
export function findAgent(text: string): Found {
  if (/^\.{0,2}\//.test(text)) {
    const path = resolve(text);
    if (!existsSync(path)) throw new SystoleError('notFound', `there is no file ${path}`);
    const agent = { class: 'ocf', provider: basename(dirname(path)), type: basename(path) };
    return { agent, located: { kind: 'ocf', path } };
  }
  const agent = agentNamed(text);
  const all = places();
  const located = locateAgent(agent, all, (paths) => paths.find((path) => existsSync(path)));
  if (located === undefined) throw noAgent(formatAgentName(agent));
  // Every unit has the same program: whether there is such a unit its file tells.
  if (located.kind === 'systemd' && !hasUnit(agent.type, all, existsSync)) throw noAgent(formatAgentName(agent));
  return { agent, located };
}

/** @throws SystoleError if there is no such agent, or it does not describe itself. */
export const describeAgent = (agent: AgentName): AgentDescription => describeFound(findAgent(formatAgentName(agent)));

export const describeFound = ({ agent, located }: Found): AgentDescription => describeLocated(agent, located, places());

/** What admission control needs to know about an agent of this machine. */
export function agentMetadata(agent: AgentName): AgentMetadata {
  const located = locateAgent(agent, places(), (paths) => paths.find((path) => existsSync(path)));
  if (located === undefined) return { type: 'absent', installed: () => installedAgents().map(formatAgentName) };
  if (agent.class !== 'ocf' && agent.class !== 'stonith') return { type: 'failed', reason: 'it takes no parameters' };
  try {
    return { type: 'described', description: describeLocated(agent, located, places(), metadataTimeoutMs) };
  } catch (error) {
    if (error instanceof SystoleError) return { type: 'failed', reason: error.message };
    throw error;
  }
}
