/**
 * What a DC adds to the configuration when it asks the policy engine: facts about the cluster that Pacemaker's controller
 * keeps in the configuration itself, and what this release can carry out. They are in what is kept of a decision, and
 * belong into no configuration.
 */
import type { Cib } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import { clusterOption, watchdogTimeoutMs } from '../options/read.ts';
import { type ConnectionKind, nodesOutside } from './connections.ts';

const factsId = 'systole-facts';

export function withFact(configuration: Configuration, name: string, value: string): Configuration {
  const pair = { id: `${factsId}-${name}`, name, value };
  const others = configuration.options.find(({ id }) => id === factsId)?.pairs ?? [];
  const facts = { id: factsId, pairs: [...others.filter((one) => one.name !== name), pair] };
  return { ...configuration, options: [...withoutFacts(configuration).options, facts] };
}

/** Only what a DC has added: a configuration cannot say it. */
export const factOf = ({ options }: Configuration, name: string): string | undefined =>
  options.find(({ id }) => id === factsId)?.pairs.find((pair) => pair.name === name)?.value;

export const withoutFacts = (configuration: Configuration): Configuration => ({
  ...configuration,
  options: configuration.options.filter(({ id }) => id !== factsId),
});

/** Which connections to machines that are no members are carried out: any of `remote`, `guest`, `bundle`, or `none`. */
export const connectionsFact = 'systole-connections';

/** Noted of a remote node that has been connected by this cluster: its state has the term that it obeyed last. */
export const obeyedTerm = 'systole-obeyed';

/** Whether an operator lets remote nodes be connected. */
export const connectsRemoteNodes = (configuration: Configuration): boolean =>
  clusterOption(configuration, 'systole-remote-nodes');

/** Whether an operator lets bundles with a primitive inside run. */
export const runsBundles = (configuration: Configuration): boolean => clusterOption(configuration, 'systole-bundles');

/** Whether a remote node has obeyed the cluster: services may run there. */
export const hasBeenObeyed = ({ status }: Cib): boolean =>
  status.nodes.some(({ other }) => other?.[obeyedTerm] !== undefined);

/** Whether an operator has asked for guest nodes. */
export const hasGuestNodes = (configuration: Configuration): boolean =>
  clusterOption(configuration, 'systole-guest-nodes');

/**
 * A live cluster's CIB as its policy engine is to read it. Without this fact, as in a file of Pacemaker's, all connections
 * are planned for. Where watchdogs are relied on the cluster has fencing, also without a device. `ownWatchdogMs`: after so long
 * this node's resets it, which counts where the timeout is negative.
 */
export function withClusterFacts(cib: Cib, ownWatchdogMs = 0): Cib {
  const { configuration } = cib;
  const kinds = carriedOut(cib);
  const known = withFact(configuration, connectionsFact, kinds.length === 0 ? 'none' : kinds.join(' '));
  return {
    ...cib,
    configuration: hasWatchdogs(configuration, ownWatchdogMs) ? withFact(known, watchdogFact, 'true') : known,
  };
}

/**
 * What runs on a node that was connected counts, also if its option forbids that by now: it would be started a second time.
 */
function carriedOut({ configuration, status }: Cib): readonly ConnectionKind[] {
  const outside = nodesOutside(configuration);
  const kinds = new Map(outside.map(({ name, kind }) => [name, kind]));
  const obeyed = status.nodes.filter(({ other }) => other?.[obeyedTerm] !== undefined);
  const tried = new Set(obeyed.map(({ id, name = id }) => kinds.get(name) ?? 'remote'));
  const isWanted = {
    remote: connectsRemoteNodes(configuration),
    guest: hasGuestNodes(configuration),
    bundle: outside.some(({ kind }) => kind === 'bundle') && runsBundles(configuration),
  };
  return (['remote', 'guest', 'bundle'] as const).filter((kind) => isWanted[kind] || tried.has(kind));
}

/** Under this name Pacemaker's controller says it, too. */
const watchdogFact = 'have-watchdog';

/** `fencing-watchdog-timeout` is set, and nobody has said whether there are any. */
const hasWatchdogs = (configuration: Configuration, ownWatchdogMs: number): boolean =>
  clusterOption(configuration, watchdogFact) === undefined && watchdogTimeoutMs(configuration, ownWatchdogMs) > 0;
