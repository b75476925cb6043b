/** What the fencer must know of the configuration: its devices, levels, options and nodes, read from the CIB. */
import {
  allPrimitives,
  type AttributeSet,
  type Cib,
  clusterOption,
  nodesOutside,
  optionValue,
  references,
  resourceMeta,
  type RuleContext,
  valuesOf,
  watchdogTimeoutMs,
} from '@systole/cib';
import { isUnguarded, nodeState, toldWatchdogMs, transientAttributes } from '@systole/crm';
import type { Epoch } from '@systole/kernel';
import type { FenceDevice, FencerNode, FencerOptions } from '@systole/stonith';

/** When rules are asked. */
interface RuleTime {
  readonly at: Epoch;
  readonly timeZone: string;
}

interface ConfiguredDevices {
  readonly devices: readonly FenceDevice[];
  /** When a date in a rule changes them next, in milliseconds since 1970. */
  readonly changeAt?: number;
}

/** Every primitive of class stonith, wherever it stands, with the values that its sets give at that time. */
export function fenceDevices(cib: Cib, self: string, { at, timeZone }: RuleTime): ConfiguredDevices {
  const { configuration } = cib;
  let change = Infinity;
  const context: RuleContext = {
    now: Math.floor(at / 1000),
    timeZone,
    references: references(configuration),
    noteChange: (seconds) => (change = Math.min(change, seconds * 1000)),
  };
  const templates = new Map(
    configuration.resources.flatMap((one) => (one.kind === 'template' ? [[one.id, one] as const] : [])),
  );
  const values = (sets: readonly AttributeSet[], inherited: readonly AttributeSet[], more: Partial<RuleContext>) =>
    Object.fromEntries(valuesOf([...inherited, ...sets], { ...context, ...more }));

  const devices = allPrimitives(configuration.resources).flatMap((primitive): readonly FenceDevice[] => {
    const template = primitive.template === undefined ? undefined : templates.get(primitive.template);
    const agent = primitive.agent ?? template?.agent;
    if (agent?.class !== 'stonith') return [];
    const meta = values(primitive.meta, template?.meta ?? [], { agent });
    const parameters = values(primitive.parameters, template?.parameters ?? [], { agent });
    const isStopped = optionValue(resourceMeta['target-role'], meta['target-role']) === 'Stopped';
    return [
      { id: primitive.id, agent, parameters, meta, isAllowedHere: !isStopped && !isBanned(cib, primitive.id, self) },
    ];
  });
  return { devices, ...(change === Infinity ? {} : { changeAt: change }) };
}

/**
 * True if the node's location scores for the device add up to less than 0. Rules decide where it runs, not who may use it.
 * Semantics: Pacemaker's fencer.
 */
const isBanned = ({ configuration }: Cib, resource: string, node: string): boolean =>
  configuration.constraints.reduce(
    (sum, one) =>
      one.kind === 'location' && one.resource === resource && one.node === node ? sum + (one.score ?? 0) : sum,
    0,
  ) < 0;

/**
 * Silence proves a reset only where a node that hears no other has no quorum. With `two_node` each of the two holds it alone
 * and feeds its watchdog: then the watchdog's time-out is no fencing (simulator: both ran the service).
 */
export function fencerOptions(
  cib: Cib,
  {
    isTwoNode,
    watchdogMs,
    outdatedQuorumMs,
  }: { readonly isTwoNode: boolean; readonly watchdogMs: number; readonly outdatedQuorumMs: number },
): FencerOptions {
  const timeoutMs = isTwoNode ? 0 : watchdogTimeoutMs(cib.configuration, watchdogMs);
  return {
    watchdogTimeoutMs: timeoutMs === 0 ? 0 : timeoutMs + outdatedQuorumMs,
    reaction: clusterOption(cib.configuration, 'fencing-reaction'),
    isConcurrent: clusterOption(cib.configuration, 'concurrent-fencing'),
  };
}

/** Whether the time after which silence proves a reset is to be made from the watchdog's own. */
export const wantsOwnWatchdogTime = (cib: Cib): boolean => watchdogTimeoutMs(cib.configuration, 1) === 2;

/**
 * Nodes with their attributes, for topologies that select by attribute, and whether silence proves anything of them. It never
 * does of a node that is no member: nothing resets it when it is cut off (simulator, with remote nodes, seed 5005).
 */
export function fencerNodes(cib: Cib, { at, timeZone }: RuleTime): readonly FencerNode[] {
  const context = { now: Math.floor(at / 1000), timeZone, references: references(cib.configuration) };
  const { nodes } = cib.configuration;
  const connected = new Set(nodesOutside(cib.configuration).map(({ name }) => name));
  const further = [...connected].filter((name) => !nodes.some((node) => node.name === name));
  const all = [...nodes, ...further.map((name) => ({ id: name, name, type: 'remote', attributes: [] }))];
  return all.map(({ id, name, type, attributes }) => {
    const state = nodeState(cib, name);
    const isMember = (type ?? 'member') === 'member' && !connected.has(name);
    const watchdogMs = state === undefined ? undefined : toldWatchdogMs(state);
    return {
      id,
      name,
      attributes: Object.fromEntries([...valuesOf(attributes, context), ...transientAttributes(state)]),
      ...(!isMember || (state !== undefined && isUnguarded(state)) ? { isUnguarded: true } : {}),
      ...(isMember ? {} : { isRemote: true }),
      ...(watchdogMs === undefined ? {} : { watchdogMs }),
    };
  });
}

/** True if the watchdogs of all nodes are as good in both: the fencer need not be told. */
export const sameGuards = ({ status: before }: Cib, { status: after }: Cib): boolean =>
  before.nodes === after.nodes ||
  (before.nodes.length === after.nodes.length &&
    after.nodes.every((state, index) => {
      const earlier = before.nodes[index];
      if (state === earlier) return true;
      return (
        earlier !== undefined &&
        isUnguarded(earlier) === isUnguarded(state) &&
        toldWatchdogMs(earlier) === toldWatchdogMs(state)
      );
    }));

/** Remembered to see whether something of class stonith changed; everything else leaves the fencer alone. */
export const sameFencing = (before: Cib, after: Cib): boolean =>
  before.configuration.resources === after.configuration.resources &&
  before.configuration.constraints === after.configuration.constraints &&
  before.configuration.options === after.configuration.options &&
  before.configuration.fencingLevels === after.configuration.fencingLevels &&
  before.configuration.nodes === after.configuration.nodes;
