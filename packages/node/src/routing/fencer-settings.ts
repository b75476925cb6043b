/** Extracts the fencer's configuration from the CIB: devices, levels, options and nodes. */
import {
  allPrimitives,
  type AttributeSet,
  type Cib,
  clusterOption,
  nodesOutside,
  optionValue,
  references,
  reportedWatchdogMs,
  resourceMeta,
  type RuleContext,
  templatesIn,
  valuesOf,
  watchdogTimeoutMs,
} from '@systole/cib';
import { isUnguarded, knownIncarnation, nodeState, removedNodes, transientAttributes } from '@systole/crm';
import type { Epoch } from '@systole/kernel';
import type { FenceDevice, FencerNode, FencerOptions } from '@systole/stonith';
import { withImpliedHost } from '@systole/stonith/devices';

/** The time at which rules are evaluated. */
interface RuleTime {
  readonly at: Epoch;
  readonly timeZone: string;
}

interface ConfiguredDevices {
  readonly devices: readonly FenceDevice[];
  /** When a date rule next changes the devices, in milliseconds since the Unix epoch. */
  readonly changeAt?: number;
}

/** All primitives of class stonith, including nested ones, with their attributes evaluated for the given time. */
export function fenceDevices(cib: Cib, self: string, { at, timeZone }: RuleTime): ConfiguredDevices {
  const { configuration } = cib;
  let change = Infinity;
  const context: RuleContext = {
    now: Math.floor(at / 1000),
    timeZone,
    references: references(configuration),
    noteChange: (seconds) => (change = Math.min(change, seconds * 1000)),
  };
  const templates = templatesIn(configuration.resources);
  const values = (sets: readonly AttributeSet[], inherited: readonly AttributeSet[], more: Partial<RuleContext>) =>
    Object.fromEntries(valuesOf([...inherited, ...sets], { ...context, ...more }));

  const devices = allPrimitives(configuration.resources).flatMap((primitive): readonly FenceDevice[] => {
    const template = primitive.template === undefined ? undefined : templates.get(primitive.template);
    const agent = primitive.agent ?? template?.agent;
    if (agent?.class !== 'stonith') return [];
    const meta = values(primitive.meta, template?.meta ?? [], { agent });
    const parameters = values(primitive.parameters, template?.parameters ?? [], { agent });
    const isStopped = optionValue(resourceMeta['target-role'], meta['target-role']) === 'Stopped';
    const isAllowedHere = !isStopped && !isBanned(cib, primitive.id, self);
    return [withImpliedHost({ id: primitive.id, agent, parameters, meta, isAllowedHere }, configuration)];
  });
  return { devices, ...(change === Infinity ? {} : { changeAt: change }) };
}

/**
 * Whether the node's location scores for the device add up to less than 0. As in Pacemaker's fencer, rules affect only
 * where the device runs, not which nodes may use it.
 */
const isBanned = ({ configuration }: Cib, resource: string, node: string): boolean =>
  configuration.constraints.reduce(
    (sum, one) =>
      one.kind === 'location' && one.resource === resource && one.node === node ? sum + (one.score ?? 0) : sum,
    0,
  ) < 0;

/**
 * Builds the fencer's options. Silence implies a reset only if an isolated node loses quorum. With `two_node`, both
 * nodes keep quorum and feed their watchdogs, so watchdog fencing is disabled: otherwise both would run the same
 * services.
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

/** Whether the fencing timeout is to be derived from the watchdog's own timeout, which a negative value requests. */
export const wantsOwnWatchdogTime = (cib: Cib): boolean => watchdogTimeoutMs(cib.configuration, 1) === 2;

/**
 * The nodes with their attributes, for topologies that select by attribute, and whether watchdog fencing applies to
 * them. It never applies to remote or guest nodes, because nothing resets them when they are cut off.
 */
export function fencerNodes(cib: Cib, { at, timeZone }: RuleTime): readonly FencerNode[] {
  const context = { now: Math.floor(at / 1000), timeZone, references: references(cib.configuration) };
  const { nodes } = cib.configuration;
  const connected = new Set([
    ...nodesOutside(cib.configuration).map(({ name }) => name),
    ...removedNodes(cib).map(({ id, name = id }) => name),
  ]);
  const further = [...connected].filter((name) => !nodes.some((node) => node.name === name));
  const all = [...nodes, ...further.map((name) => ({ id: name, name, type: 'remote', attributes: [] }))];
  return all.map(({ id, name, type, attributes }) => {
    const state = nodeState(cib, name);
    const isMember = (type ?? 'member') === 'member' && !connected.has(name);
    const watchdogMs = state === undefined ? undefined : reportedWatchdogMs(state);
    return {
      id,
      name,
      incarnation: knownIncarnation(state) ?? 0,
      attributes: Object.fromEntries([...valuesOf(attributes, context), ...transientAttributes(state)]),
      ...(!isMember || (state !== undefined && isUnguarded(state)) ? { isUnguarded: true } : {}),
      ...(isMember ? {} : { isRemote: true }),
      ...(watchdogMs === undefined ? {} : { watchdogMs }),
    };
  });
}

/** Whether every node's incarnation and watchdog state are the same in both CIBs, so that the fencer needs no update. */
export const sameGuards = ({ status: before }: Cib, { status: after }: Cib): boolean =>
  before.nodes === after.nodes ||
  (before.nodes.length === after.nodes.length &&
    after.nodes.every((state, index) => {
      const earlier = before.nodes[index];
      if (state === earlier) return true;
      return (
        earlier !== undefined &&
        isUnguarded(earlier) === isUnguarded(state) &&
        knownIncarnation(earlier) === knownIncarnation(state) &&
        reportedWatchdogMs(earlier) === reportedWatchdogMs(state)
      );
    }));

/** Whether the configuration sections that affect fencing are unchanged. */
export const sameFencing = (before: Cib, after: Cib): boolean =>
  before.configuration.resources === after.configuration.resources &&
  before.configuration.constraints === after.configuration.constraints &&
  before.configuration.options === after.configuration.options &&
  before.configuration.fencingLevels === after.configuration.fencingLevels &&
  before.configuration.nodes === after.configuration.nodes;
