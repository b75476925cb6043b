/** Lists the nodes with their attributes. Remote and guest nodes are offline until their connections are observed. */
import {
  addScores,
  type ConfiguredNode,
  mergeSets,
  type NodeState,
  parseScore,
  statelessOnlyCause,
} from '@systole/cib';
import { by, byCodeUnit, inTurn } from '@systole/kernel';
import type { Options } from '../configuration/options.ts';
import { readUtilization } from '../configuration/primitives.ts';
import { whyUnsupported } from '../configuration/unsupported-connections.ts';
import { booleanOf, isTrue } from '../configuration/values.ts';
import { type Draft, type Node, none } from './cluster-state.ts';
import { readFailCounts } from './fail-counts.ts';
import { isSet, mayFence, memberCondition, offline, requestsShutdown } from './node-conditions.ts';
import type { Observer, Setting } from './observer.ts';

/** Sorts `n2` before `n10`, ignoring case. */
const naturalKey = ({ name }: ConfiguredNode): string =>
  name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(20, '0'));

export function readNodes(setting: Setting): readonly Draft<Node>[] {
  const { cib, observedResources, reportError } = setting;
  const byName = new Map<string, ConfiguredNode>();
  for (const node of cib.configuration.nodes) {
    if (node.type === 'ping') reportError(`node ${node.name} is ignored: nodes of type ping are not supported`);
    else byName.set(node.name, node);
  }
  for (const { name } of observedResources.connections)
    if (!byName.has(name)) byName.set(name, { id: name, name, type: 'remote', attributes: [], utilization: [] });

  const ids = new Set(Array.from(byName.values(), ({ id }) => id.toLowerCase()));
  const entries = cib.status.nodes.filter(({ id }) => id !== '');
  const statusById = new Map(entries.map((entry) => [entry.id.toLowerCase(), entry]));
  const unmatched = entries.filter(({ id }) => !ids.has(id.toLowerCase()));
  const statusByName = new Map(unmatched.map((entry) => [entry.name?.toLowerCase(), entry]));
  return [...byName.values()]
    .sort(
      inTurn(
        by(naturalKey, byCodeUnit),
        by(({ name }) => name, byCodeUnit),
      ),
    )
    .map((node, index) =>
      readNode(
        setting,
        node,
        index,
        statusById.get(node.id.toLowerCase()) ?? statusByName.get(node.name.toLowerCase()),
      ),
    );
}

/** Nodes without an entry come last. */
export function inStatusOrder({ cib, nodes }: Observer): readonly Node[] {
  const positions = new Map(cib.status.nodes.map((status, index) => [status, index]));
  const positionOf = ({ status }: Node): number => (status && positions.get(status)) ?? positions.size;
  return nodes.toSorted((a, b) => positionOf(a) - positionOf(b));
}

function readNode(setting: Setting, configured: ConfiguredNode, index: number, status: NodeState | undefined): Node {
  const { cib, options, observedResources, ruleContext } = setting;
  const { id, name } = configured;
  const connection = observedResources.named(name);
  const outside = connection?.definition.launcherId === undefined ? 'remote' : 'guest';
  const kind = configured.type === 'remote' ? outside : 'member';
  const isDc = id === cib.header.dcId;
  const attributes = readAttributes(setting, configured, status, { kind, isDc });
  const { isOnline, isPending, uncleanReason } =
    kind === 'member' ? memberCondition(setting, status, attributes) : offline;
  const isShutdown = requestsShutdown(attributes);
  const discovers = booleanOf(attributes.get('resource-discovery-enabled')) ?? true;
  return {
    index,
    id,
    name,
    kind,
    isDc,
    status,
    whyUnsupported:
      kind === 'member' || connection?.isRemoved
        ? undefined
        : whyUnsupported(setting, connection?.isBundled ? 'bundle' : kind),
    isOnline,
    isPending,
    isUnclean: uncleanReason !== undefined,
    uncleanReason,
    isFenceable: mayFence(setting, isOnline),
    needsRecovery: false,
    isStandby: isPending || isTrue(attributes.get('standby')),
    isStandbyByFailure: false,
    isMaintenance: isTrue(attributes.get('maintenance')),
    wasInMaintenance: isSet(status?.inMaintenance),
    isShutdown,
    statelessOnly: statelessOnlyCause(attributes),
    isExpectedUp: kind === 'member' && status?.expected === 'member' && !isShutdown,
    // Without fencing, only a probe can show that a remote node does not run something.
    allowsProbes: discovers || kind === 'member' || (kind === 'remote' && !options.isFencingEnabled),
    score: configured.score ?? 0,
    attributes,
    utilization: readUtilization([configured.utilization, status?.transientUtilization ?? none], ruleContext),
    ...healthOf(attributes, options),
    failures: readFailCounts(attributes),
    connection: undefined,
    running: none,
  };
}

const kindAttribute = { member: 'cluster', remote: 'remote', guest: 'container' } as const;

function readAttributes(
  { options, ruleContext }: Setting,
  configured: ConfiguredNode,
  status: NodeState | undefined,
  { kind, isDc }: Pick<Node, 'kind' | 'isDc'>,
): ReadonlyMap<string, string> {
  const attributes = new Map([
    ['#uname', configured.name],
    ['#id', configured.id],
    ['#kind', kindAttribute[kind]],
    ['#is_dc', String(isDc)],
  ]);
  const cluster = options.raw.get('cluster-name');
  if (cluster !== undefined) attributes.set('#cluster-name', cluster);
  mergeSets(status?.transientAttributes ?? none, ruleContext, attributes);
  mergeSets(configured.attributes, ruleContext, attributes);
  const site = attributes.get('#site-name') ?? attributes.get('site-name') ?? cluster;
  if (site !== undefined) attributes.set('#site-name', site);
  return attributes;
}

function healthOf(attributes: Node['attributes'], options: Options): Pick<Node, 'healthScore' | 'health'> {
  const { healthStrategy, healthBase, healthScores } = options;
  if (healthStrategy === 'none') return { healthScore: 0, health: undefined };
  const values = [...attributes].flatMap(([name, value]) => (name.startsWith('#health') ? value.toLowerCase() : []));
  const scores = values.map((value) =>
    value === 'red' || value === 'yellow' || value === 'green' ? healthScores[value] : (parseScore(value) ?? 0),
  );
  const worst = Math.min(...values.filter((value) => value !== 'green').map((value) => parseScore(value) ?? 0));
  return {
    healthScore: scores.reduce(addScores, healthStrategy === 'progressive' ? healthBase : 0),
    health: worst < 0 ? 'red' : worst === 0 ? 'yellow' : undefined,
  };
}
