/**
 * *Facts* are options that are added to the configuration for the policy engine: cluster properties that
 * Pacemaker's controller stores in the configuration itself, and the features that this release supports. They appear
 * in stored policy engine inputs, but never in the cluster's configuration.
 */
import { type Cib, withQuorum } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import { incarnationKey, reportedWatchdogMs } from '../model/member-state.ts';
import { clusterOption, watchdogTimeoutMs } from '../options/read.ts';
import { type ConnectionKind, nodesOutside } from './connections.ts';

const factsId = 'systole-facts';

function withFact(configuration: Configuration, name: string, value: string): Configuration {
  const pair = { id: `${factsId}-${name}`, name, value };
  const others = configuration.options.find(({ id }) => id === factsId)?.pairs ?? [];
  const facts = { id: factsId, pairs: [...others.filter((one) => one.name !== name), pair] };
  return { ...configuration, options: [...withoutFacts(configuration).options, facts] };
}

/** Reads a fact added by the DC. An ordinary option with the same name is ignored. */
export const factOf = ({ options }: Configuration, name: string): string | undefined =>
  options.find(({ id }) => id === factsId)?.pairs.find((pair) => pair.name === name)?.value;

export const withoutFacts = (configuration: Configuration): Configuration => ({
  ...configuration,
  options: configuration.options.filter(({ id }) => id !== factsId),
});

/** The kinds of non-member nodes that the cluster connects to: any of `remote`, `guest` and `bundle`, or `none`. */
export const connectionsFact = 'systole-connections';

/** A status attribute of a remote node that this cluster has connected to: the last term that the node accepted. */
export const obeyedTerm = 'systole-obeyed';

/** Whether connections to remote nodes are enabled. */
export const connectsRemoteNodes = (configuration: Configuration): boolean =>
  clusterOption(configuration, 'systole-remote-nodes');

/** Whether bundles that contain a primitive are enabled. */
export const runsBundles = (configuration: Configuration): boolean => clusterOption(configuration, 'systole-bundles');

/** Whether any remote node has ever accepted commands from this cluster, and may therefore be running resources. */
export const hasBeenObeyed = ({ status }: Cib): boolean =>
  status.nodes.some(({ other }) => other?.[obeyedTerm] !== undefined);

/** Whether connections to guest nodes are enabled. */
export const hasGuestNodes = (configuration: Configuration): boolean =>
  clusterOption(configuration, 'systole-guest-nodes');

/** A protected member does not survive `{ ...input }`, so an edited input has to be built again. */
declare class Complete {
  protected readonly isPolicyInput: true;
}

/** A CIB with everything that the policy engine needs to know. Only `policyInput` produces one. */
export type PolicyInput = Cib & Complete;

/**
 * Builds the policy engine's input, for the DC and for every prediction of what the DC would do.
 *
 * @param hasQuorum Required for a member's own CIB, which does not record it. Use `recorded` for a CIB from the API, a
 * file, a shadow copy or an earlier input.
 */
export function policyInput(cib: Cib, hasQuorum: boolean | 'recorded'): PolicyInput {
  const isRecorded = hasQuorum === 'recorded';
  if (isRecorded && factOf(cib.configuration, connectionsFact) !== undefined) return cib as PolicyInput;
  // Pacemaker connects to all kinds of nodes, which is the engine's default.
  const isPacemakers = isRecorded && cib.status.nodes.every(({ other }) => other?.[incarnationKey] === undefined);
  const configuration = isPacemakers
    ? cib.configuration
    : withFact(cib.configuration, connectionsFact, enabledConnections(cib).join(' ') || 'none');
  return withWatchdogFact({ ...(isRecorded ? cib : withQuorum(cib, hasQuorum)), configuration }) as PolicyInput;
}

/**
 * The kinds of connections to plan. A kind that has been connected stays included even if it is now disabled; otherwise
 * the resources on its nodes would be started a second time.
 */
function enabledConnections({ configuration, status }: Cib): readonly ConnectionKind[] {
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

/** The same option name that Pacemaker's controller uses. */
const watchdogFact = 'have-watchdog';

/** With watchdog fencing, the cluster has fencing even without a device. An explicit `have-watchdog` takes precedence. */
function withWatchdogFact(cib: Cib): Cib {
  const { configuration, status } = cib;
  const longestMs = Math.max(0, ...status.nodes.map((state) => reportedWatchdogMs(state) ?? 0));
  return clusterOption(configuration, watchdogFact) === undefined && watchdogTimeoutMs(configuration, longestMs) > 0
    ? { ...cib, configuration: withFact(configuration, watchdogFact, 'true') }
    : cib;
}
