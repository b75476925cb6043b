/** Builds the action for one operation of a resource, with everything that its agent receives. */
import {
  type AgentName,
  dataMountsIn,
  formatStandbyRevision,
  hasLeaseExpired,
  healthCheckMeta,
  INFINITY,
  metaAttribute,
  mustRunOnce,
  parseDateTime,
  replicaMeta,
  serviceMetaName,
  standbyRevisionMeta,
  statelessName,
  traitsOf,
} from '@systole/cib';
import { containerHost } from '../configuration/bundles.ts';
import { durationOf } from '../configuration/values.ts';
import type { TransitionAction } from '../graph/transition.ts';
import {
  cloneOf,
  type ClusterState,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';
import {
  findOperation,
  type OperationAttributes,
  type OperationName,
  resolveOperation,
} from '../configuration/operations.ts';
import { type Parameters, passable } from '../configuration/digests.ts';
import { failuresMax } from '../observe/failure-backoff.ts';
import { currentRevision } from '../observe/standby-revisions.ts';
import { evaluate, mayHaveRule, parametersOn } from '../configuration/parameters.ts';

/** The observed state, and where each instance should run. */
export interface Outlook {
  readonly state: ClusterState;
  readonly targetOf: (instance: PrimitiveInstance) => Node | undefined;
}

/** An action to which the plan still adds its own fields. */
export type DraftAction = { -readonly [Key in keyof TransitionAction]: TransitionAction[Key] } & {
  meta: Record<string, string>;
};

/** Without rules, all actions and digests of a resource use the same parameters, on every node. */
const fixedParameters = new WeakMap<PrimitiveInstance['definition'], Parameters>();

function configuredParameters(state: ClusterState, instance: PrimitiveInstance, node: Node): Parameters {
  const { definition } = instance;
  const known = fixedParameters.get(definition);
  if (known !== undefined) return known;
  const parameters = Object.fromEntries(parametersOn(state, instance, node));
  if (!definition.parameterSets.some((sets) => sets.some(mayHaveRule))) fixedParameters.set(definition, parameters);
  return parameters;
}

/** The configured parameters, and those that depend on where a bundle's replica runs. */
export function resourceParameters({ state, targetOf }: Outlook, instance: PrimitiveInstance, node: Node): Parameters {
  const parameters = configuredParameters(state, instance, node);
  const { replica } = instance;
  if (replica?.remote === instance && parameters['addr'] === containerHost)
    return {
      ...parameters,
      addr: (targetOf(replica.container) ?? replica.container.activeNodes[0])?.name ?? containerHost,
    };
  if (replica?.child === instance && replica.ipAddress !== undefined)
    return { ...parameters, pcmk_external_ip: replica.ipAddress };
  return parameters;
}

const agentText = ({ class: standard, provider, type }: AgentName): string =>
  provider === undefined ? `${standard}:${type}` : `${standard}:${provider}:${type}`;

/** Whether rules may give the instance's operations other parameters or attributes on each node. */
export const mayDependOnNode = ({ cib }: ClusterState, { definition }: PrimitiveInstance): boolean =>
  cib.configuration.operationDefaults.some(mayHaveRule) ||
  definition.parameterSets.some((sets) => sets.some(mayHaveRule)) ||
  definition.operations.some(({ source }) => source.meta.some(mayHaveRule) || source.parameters.some(mayHaveRule));

export function agentAction(
  outlook: Outlook,
  instance: PrimitiveInstance,
  operation: OperationName,
  node: Node,
): DraftAction {
  const { state } = outlook;
  const { name, intervalMs } = operation;
  const { id, historyId, isUnique } = instance;
  const attributes = resolveOperation(state, instance.definition, operation, node);

  const suffix = `_${name}_${intervalMs}`;
  const action: DraftAction = {
    kind: 'rsc',
    operation: name,
    key: historyId + suffix,
    node: node.name,
    nodeId: node.id,
    resource: isUnique || instance.isRemoved ? historyId : instance.configId,
    agent: agentText(instance.agent),
    timeoutMs: attributes.timeoutMs,
    parameters: passable(resourceParameters(outlook, instance, node)),
    meta: operationMeta(state, attributes, intervalMs),
  };
  addResourceMeta(instance, action.meta);
  if (intervalMs === 0 && instance.recoveryClass === 'stateless') action.meta[statelessName] = 'true';
  const expired =
    name === 'promote' ? state.nodes.filter(({ status }) => hasLeaseExpired(status, instance.configId)) : [];
  if (expired.length > 0) action.meta['lease_expired_on'] = expired.map((one) => one.name).join(' ');
  const revision = intervalMs === 0 && name !== 'stop' ? currentRevision(cloneOf(instance)?.definition) : undefined;
  if (revision !== undefined) action.meta[standbyRevisionMeta] = formatStandbyRevision(revision);
  if (checked.has(name)) Object.assign(action.meta, instance.definition.healthCheck);
  if (intervalMs > 0) Object.assign(action.meta, backendMeta(instance));
  if (mayStayUnhealthy(state, instance, node, name, attributes)) action.meta[healthCheckMeta.keepsRunning] = 'true';
  if (!isUnique || historyId !== id) action.instance = historyId === action.resource ? id : historyId;
  if (historyId !== id) action.instanceKey = id + suffix;
  if (intervalMs > 0) action.intervalMs = intervalMs;
  const role = attributes.values.get('role');
  if (role !== undefined) action.role = role;
  const ownSets = attributes.configured?.source.parameters ?? [];
  if (ownSets.some(({ pairs, idRef }) => pairs.length > 0 || idRef !== undefined)) {
    action.resourceParameters = action.parameters;
    action.parameters = { ...action.parameters, ...passable(Object.fromEntries(evaluate(state, [ownSets], node))) };
  }
  const mayActivate = intervalMs === 0 && (name === 'start' || name === 'monitor' || name === 'migrate_from');
  if (mayActivate && findOperation(instance.definition, stop)?.source.timeout !== undefined)
    action.stopTimeoutMs = resolveOperation(state, instance.definition, stop, node).timeoutMs;
  return action;
}

/**
 * Whether a service whose check does not pass is left running for self-healing to decide. It is not if the operator has
 * chosen another response to a failed start, or more attempts on the same node.
 */
function mayStayUnhealthy(
  { options }: ClusterState,
  instance: PrimitiveInstance,
  node: Node,
  operation: string,
  { onFail = 'restart' }: OperationAttributes,
): boolean {
  if (instance.definition.healthCheck === undefined || !instance.isSelfHealing || onFail !== 'restart') return false;
  if (operation !== 'start') return operation === 'promote';
  const count = options.isStartFailureFatal ? INFINITY : (instance.failCounts.get(node) ?? 0) + 1;
  return count >= failuresMax(instance);
}

/** A web server's check also depends on the program before it, such as PHP-FPM. */
function backendMeta(instance: PrimitiveInstance): Record<string, string> {
  const { parent, definition } = instance;
  if (definition.healthCheck === undefined || parent?.kind !== 'group' || cloneOf(instance)?.isUnique) return {};
  const members = primitivesOf(parent);
  const backend = members[members.indexOf(instance) - 1];
  if (backend?.agent.class !== 'systemd') return {};
  return { [healthCheckMeta.backend]: backend.configId, [healthCheckMeta.backendType]: backend.agent.type };
}

/** The operations that carry the resource's health check. */
const checked: ReadonlySet<string> = new Set(['start', 'migrate_from', 'promote', 'monitor']);

const stop: OperationName = { name: 'stop', intervalMs: 0 };

/** These have their own fields in an action, or cannot be part of the name of an environment variable. */
const notPassed = /^(?:timeout|interval|role|id)$|[#:]/;

function operationMeta(
  state: ClusterState,
  { values }: OperationAttributes,
  intervalMs: number,
): Record<string, string> {
  const meta: Record<string, string> = {};
  values.forEach((value, name) => {
    if (!notPassed.test(name)) meta[name.replaceAll('-', '_')] = value;
  });
  const delay = values.get('start-delay');
  const delayMs =
    delay === undefined ? delayFromOrigin(state, values.get('interval-origin'), intervalMs) : durationOf(delay);
  if (delayMs !== undefined) meta['start_delay'] = String(delayMs);
  return meta;
}

/** The time until a whole number of intervals has passed since the origin. */
function delayFromOrigin(
  { now, ruleContext }: ClusterState,
  text: string | undefined,
  intervalMs: number,
): number | undefined {
  const origin = text === undefined ? undefined : parseDateTime(text, ruleContext.timeZone ?? 'UTC');
  if (origin === undefined || intervalMs === 0) return undefined;
  return ((((origin - now) * 1000) % intervalMs) + intervalMs) % intervalMs;
}

/** Agents receive only these few of the resource's own meta attributes. */
function addResourceMeta(instance: PrimitiveInstance, meta: Record<string, string>): void {
  const { agent, launcher, replica } = instance;
  const guest = instance.meta.get('remote-node');
  if (guest !== undefined) meta['remote_node'] = guest;
  if (instance.isSelfHealing) meta['self_healing'] = 'true';
  const mounts = dataMountsIn(instance.meta);
  if (mounts.length > 0) {
    meta['data_mounts'] = mounts.join(':');
    meta['data_storage'] = metaAttribute(instance.meta, 'data-storage');
  }
  if (launcher !== undefined) meta['container'] = launcher.id;
  if (traitsOf(agent).feature === 'notify') meta['allow_duplicates'] = String(!mustRunOnce(instance.recoveryClass));
  if (replica?.node !== undefined && (instance === replica.container || instance === replica.remote))
    meta[replicaMeta] = replica.node.name;
  const clone = cloneOf(instance);
  if (clone === undefined) return;
  meta['clone'] = String(instance.number);
  meta['clone_max'] = String(clone.max);
  meta['clone_node_max'] = String(clone.nodeMax);
  meta['globally_unique'] = String(clone.isUnique);
  meta['notify'] = String(clone.notifies);
  if (!clone.isPromotable) return;
  // The agent of a database suggests commands that name its service.
  const service = traitsOf(agent).database && clone.meta.get(serviceMetaName);
  if (service !== undefined) meta['systole_service'] = service;
  meta['promoted_max'] = meta['master_max'] = String(clone.promotedMax);
  meta['promoted_node_max'] = meta['master_node_max'] = String(clone.promotedNodeMax);
}
