/**
 * Resolves a resource's settings: its meta attributes with inheritance and defaults applied, and the values derived
 * from them. Computed once for all instances of a clone.
 *
 * Semantics: Pacemaker's lib/pengine/complex.c.
 */
import {
  type AgentName,
  allowsDuplicates,
  type AttributeSet,
  type Group,
  isAddressAgent,
  isRemoteAgent,
  mergeSets,
  metaAttribute,
  type Operation,
  type Operations,
  type Primitive,
  type RuleContext,
  type Template,
} from '@systole/cib';
import { operationConfig, type OperationConfig } from '../config/operations.ts';
import { durationOf, integerOf } from '../config/values.ts';
import type { Options } from '../config/options.ts';
import type { DraftInstance, Reader } from './reader.ts';
import type { InstanceRole, MultipleActivePolicy, ParameterMemo } from '../cluster-state/nodes-and-instances.ts';

export interface Settings {
  readonly meta: Map<string, string>;
  readonly parameterSets: readonly AttributeSet[];
  readonly memo: ParameterMemo;
  readonly priority: number;
  readonly stickiness: number;
  readonly migrationThreshold: number;
  readonly failureTimeoutMs: number;
  readonly multipleActive: MultipleActivePolicy;
  readonly isCritical: boolean;
  readonly allowsMigration: boolean;
  readonly needsQuorum: boolean;
  readonly needsFencing: boolean;
  readonly needsUnfencing: boolean;
  readonly isUnique: boolean;
  readonly isPromotable: boolean;
  readonly hasNotify: boolean;
  readonly isManaged: boolean;
  readonly isMaintenance: boolean;
  readonly wantedRole: InstanceRole;
  readonly isDisabled: boolean;
}

export interface PrimitiveSettings extends Settings {
  readonly agent: AgentName;
  readonly operations: readonly OperationConfig[];
  readonly utilization: ReadonlyMap<string, number>;
  readonly isFenceDevice: boolean;
  readonly isConnection: boolean;
  readonly reconnectMs: number;
}

/** The parts of a configured resource that its settings depend on. */
interface Subject {
  readonly id: string;
  readonly meta: readonly AttributeSet[];
  readonly parameters: readonly AttributeSet[];
  readonly agent?: AgentName;
  readonly notifiesByDefault?: boolean;
  /** The resource is a clone or is inside one. */
  readonly isInClone: boolean;
}

/** Only OCF and fence agents support unique instances, and only OCF agents support promotion. */
export const allowsUnique = (agent: AgentName): boolean => ['ocf', 'stonith'].includes(agent.class.toLowerCase());
export const allowsPromotion = (agent: AgentName): boolean => agent.class.toLowerCase() === 'ocf';

const addMissing = (from: ReadonlyMap<string, string>, into: Map<string, string>): void => {
  for (const [name, value] of from) {
    if (!into.has(name) && value.toLowerCase() !== '#default') into.set(name, value);
  }
};

/**
 * Meta attributes in order of precedence: the resource's own sets, its parents' sets (nearest first), the resource
 * defaults, then any other value of the parent.
 */
function effectiveMeta(reader: Reader, subject: Subject, parent: DraftInstance | undefined): Map<string, string> {
  const context: RuleContext = {
    ...reader.ruleContext,
    ...(subject.agent === undefined ? {} : { agent: subject.agent }),
  };
  const meta = new Map<string, string>();
  mergeSets(subject.meta, context, meta);
  if (parent !== undefined) {
    const inherited = new Map<string, string>();
    for (let at: DraftInstance | undefined = parent; at !== undefined; at = at.parent) {
      mergeSets(metaSetsOf(reader, at), context, inherited);
    }
    addMissing(inherited, meta);
  }
  mergeSets(reader.cib.configuration.resourceDefaults, context, meta);
  if (parent !== undefined) addMissing(parent.meta, meta);
  return meta;
}

/** The meta attribute sets configured on a resource, as stored by `rememberMetaSets`. */
const metaSetsOf = (reader: Reader, instance: DraftInstance): readonly AttributeSet[] =>
  (reader.settings.get(instance) as readonly AttributeSet[] | undefined) ?? [];

export function rememberMetaSets(reader: Reader, instance: DraftInstance, sets: readonly AttributeSet[]): void {
  reader.settings.set(instance, sets);
}

export function readSettings(reader: Reader, subject: Subject, parent: DraftInstance | undefined): Settings {
  const { options } = reader;
  const meta = effectiveMeta(reader, subject, parent);
  const isFenceDevice = subject.agent?.class.toLowerCase() === 'stonith';
  const isConnection = subject.agent !== undefined && isRemoteAgent(subject.agent);
  const isMaintenance = metaAttribute(meta, 'maintenance') || options.isMaintenance;
  const isPromotable = subject.isInClone && metaAttribute(meta, 'promotable');
  const isAddress = isAddressAgent(subject.agent);
  const mayRunTwice = !isFenceDevice && !isConnection && allowsDuplicates(reader.cib.configuration, subject.id);
  // An address migrates by being added on the target before it is removed from the source. A migration passes the
  // source's parameters to the target, so it cannot be used if a rule gives each node its own interface.
  const isAddedFirst = isAddress && mayRunTwice && subject.parameters.every(({ rule }) => rule === undefined);
  const requires = metaAttribute(meta, 'requires') ?? (mayRunTwice ? 'nothing' : undefined);
  const required = needs(requires, isFenceDevice, isConnection, options);
  return {
    meta,
    parameterSets: subject.parameters,
    memo: { parameters: undefined, comparisons: [] },
    priority: metaAttribute(meta, 'priority'),
    stickiness: metaAttribute(meta, 'resource-stickiness'),
    migrationThreshold: metaAttribute(meta, 'migration-threshold'),
    failureTimeoutMs: metaAttribute(meta, 'failure-timeout'),
    multipleActive:
      metaAttribute(meta, 'multiple-active') ?? (isAddress || mayRunTwice ? 'stop_unexpected' : 'stop_start'),
    isCritical: metaAttribute(meta, 'critical'),
    allowsMigration: metaAttribute(meta, 'allow-migrate') ?? (isConnection ? !meta.has('container') : isAddedFirst),
    needsQuorum: required.needsQuorum,
    needsFencing: required.needsFencing,
    needsUnfencing: required.needsUnfencing,
    isUnique: !subject.isInClone || isGloballyUnique(meta),
    isPromotable,
    hasNotify: meta.has('notify') ? metaAttribute(meta, 'notify') : subject.notifiesByDefault === true,
    isManaged: !isMaintenance && metaAttribute(meta, 'is-managed'),
    isMaintenance,
    wantedRole: targetRole(meta, isPromotable) ?? 'Unknown',
    isDisabled: targetRole(meta, isPromotable) !== undefined,
  };
}

const isGloballyUnique = (meta: ReadonlyMap<string, string>): boolean =>
  metaAttribute(meta, 'globally-unique') ?? metaAttribute(meta, 'clone-node-max') > 1;

type Needs = Pick<Settings, 'needsQuorum' | 'needsFencing' | 'needsUnfencing'>;
const nothing: Needs = { needsQuorum: false, needsFencing: false, needsUnfencing: false };
const quorum: Needs = { ...nothing, needsQuorum: true };
const fencing: Needs = { ...nothing, needsFencing: true };
const unfencing: Needs = { ...fencing, needsUnfencing: true };

/**
 * Resolves `requires`. Fence devices and connections default to quorum only, because requiring fencing would make them
 * wait for themselves.
 */
function needs(value: string | undefined, isFenceDevice: boolean, isConnection: boolean, options: Options): Needs {
  switch (value) {
    case 'nothing':
      return nothing;
    case 'quorum':
      return quorum;
    case 'fencing':
      return fencing;
    case 'unfencing':
      return isFenceDevice || !options.isFencingEnabled ? quorum : unfencing;
    default:
      if (isFenceDevice || isConnection) return quorum;
      if (options.hasUnfencing) return options.isFencingEnabled ? unfencing : quorum;
      if (options.isFencingEnabled) return fencing;
      return options.noQuorumPolicy === 'ignore' ? nothing : quorum;
  }
}

/** The role that `target-role` limits the resource to; undefined if the value is invalid or imposes no limit. */
export function targetRole(meta: ReadonlyMap<string, string>, isPromotable: boolean): InstanceRole | undefined {
  const role = metaAttribute(meta, 'target-role');
  if (role === 'Stopped') return role;
  return role === 'Unpromoted' && isPromotable ? role : undefined;
}

/**
 * The settings of a primitive, merged with its template's. Reports an error and returns undefined if the template does
 * not exist.
 */
export function readPrimitiveSettings(
  reader: Reader,
  primitive: Primitive,
  parent: DraftInstance | undefined,
  isInClone: boolean,
): PrimitiveSettings | undefined {
  const template = templateOf(reader, primitive);
  const agent = primitive.agent ?? template?.agent;
  if (agent === undefined) {
    const text = `${primitive.id} is ignored: its template "${primitive.template ?? ''}" does not exist`;
    reader.messages.push({ level: 'error', text });
    return undefined;
  }
  const meta = [...(template?.meta ?? []), ...primitive.meta];
  const parameters = [...(template?.parameters ?? []), ...primitive.parameters];
  const settings = readSettings(reader, { id: primitive.id, meta, parameters, agent, isInClone }, parent);
  const isConnection = isRemoteAgent(agent);
  const reconnectMs =
    isConnection && !settings.meta.has('container') ? reconnectInterval(reader, parameters) : undefined;
  return Object.assign(settings, {
    failureTimeoutMs: reconnectMs ?? settings.failureTimeoutMs,
    agent,
    operations: operationsOf(reader, primitive, template).map(operationConfig),
    utilization: readUtilization(reader, [...(template?.utilization ?? []), ...primitive.utilization]),
    isFenceDevice: agent.class.toLowerCase() === 'stonith',
    isConnection,
    reconnectMs: reconnectMs ?? 0,
  });
}

function templateOf(reader: Reader, primitive: Primitive): Template | undefined {
  if (primitive.template === undefined) return undefined;
  let byId = reader.settings.get(reader.cib.configuration) as Map<string, Template> | undefined;
  if (byId === undefined) {
    byId = new Map();
    for (const one of reader.cib.configuration.resources) if (one.kind === 'template') byId.set(one.id, one);
    reader.settings.set(reader.cib.configuration, byId);
  }
  return byId.get(primitive.template);
}

function reconnectInterval(reader: Reader, parameters: readonly AttributeSet[]): number | undefined {
  const values = new Map<string, string>();
  mergeSets(parameters, reader.ruleContext, values);
  const text = values.get('reconnect_interval');
  return text === undefined ? undefined : durationOf(text);
}

const noAmounts: ReadonlyMap<string, number> = new Map();

function readUtilization(reader: Reader, sets: readonly AttributeSet[]): ReadonlyMap<string, number> {
  if (sets.length === 0) return noAmounts;
  const texts = new Map<string, string>();
  mergeSets(sets, reader.ruleContext, texts);
  return numbers(texts);
}

/** Parses utilization amounts as integers. Invalid values become 0. */
export const numbers = (texts: ReadonlyMap<string, string>): Map<string, number> =>
  new Map(
    [...texts].map(([name, text]) => [
      name,
      integerOf(text, -(2 ** 31)) === -(2 ** 31) ? 0 : integerOf(text, -(2 ** 31)),
    ]),
  );

/** The primitive's and the template's operations. The primitive's override those with the same name and role. */
function operationsOf(reader: Reader, primitive: Primitive, template: Template | undefined): readonly Operation[] {
  const own = resolveOperations(reader, primitive.operations);
  if (template === undefined) return own;
  const given = resolveOperations(reader, template.operations);
  const keyOf = (one: Operation): string =>
    `${one.name} ${one.role === undefined || one.role === 'Started' || one.role === 'Unpromoted' ? '' : one.role}`;
  const replaced = new Set(own.map(keyOf));
  return [...own, ...given.filter((one) => !replaced.has(keyOf(one)))];
}

function resolveOperations(reader: Reader, operations: Operations): readonly Operation[] {
  const { references } = reader.ruleContext;
  const list = operations.idRef === undefined ? operations.list : (references.operations(operations.idRef)?.list ?? []);
  if (list.every((one) => one.idRef === undefined)) return list;
  return list.flatMap((one) => (one.idRef === undefined ? [one] : (references.operation(one.idRef) ?? [])));
}

/** The agents of all primitives in a cloned resource. */
export const agentsIn = (reader: Reader, member: Primitive | Group): readonly AgentName[] =>
  (member.kind === 'group' ? member.members : [member]).flatMap(
    (one) => one.agent ?? templateOf(reader, one)?.agent ?? [],
  );
