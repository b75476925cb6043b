/** Reads the resources section into definitions. A resource that cannot be used is reported and left out. */
import {
  allPrimitives,
  type Bundle,
  type Clone,
  type Group,
  isRemoteAgent,
  membersOf,
  metaAttribute,
  type Primitive,
  recoveryClass,
  type Resource,
  type Template,
  templatesIn,
  valuesOf,
} from '@systole/cib';
import { expandReplicas, innerClone, replicaCount, replicasPerHost } from './bundles.ts';
import type { ReadContext } from './context.ts';
import type {
  BundleDefinition,
  CloneDefinition,
  Definition,
  GroupDefinition,
  PrimitiveDefinition,
  ReplicaDefinition,
} from './definition.ts';
import { guestConnection, setOf } from './implicit.ts';
import {
  definePrimitive,
  effectiveMeta,
  type Inheritance,
  isNotifyAgent,
  topLevel,
  withTemplate,
} from './primitives.ts';
import { isGloballyUnique, readCloneSettings, readSettings } from './settings.ts';

/** Keeps a mistyped `clone-max` or `replicas` from exhausting the DC's memory. */
const instancesMax = 10_000;

interface Scope extends ReadContext {
  readonly templates: ReadonlyMap<string, Template>;
  /** The nodes defined so far. Their number is the default of `clone-max`. */
  readonly nodeNames: Set<string>;
}

/** The top-level resources in configuration order, followed by the connections to their guest nodes. */
export function readDefinitions(context: ReadContext): readonly Definition[] {
  const { resources, nodes } = context.cib.configuration;
  const scope: Scope = {
    ...context,
    templates: templatesIn(resources),
    nodeNames: new Set(nodes.filter(({ type }) => type !== 'ping').map(({ name }) => name)),
  };
  const all = [...resources, ...guestConnections(scope)];
  for (const primitive of allPrimitives(all))
    if (isRemoteAgent(agentOf(scope, primitive) ?? {})) scope.nodeNames.add(primitive.id);
  return all.map((resource) => define(scope, resource)).filter((definition) => definition !== undefined);
}

const agentOf = ({ templates }: Scope, { agent, template = '' }: Primitive): Primitive['agent'] =>
  agent ?? templates.get(template)?.agent;

function guestConnections({ cib, ruleContext }: Scope): readonly Primitive[] {
  const { resources } = cib.configuration;
  const connections: Primitive[] = [];
  let taken: Set<string> | undefined;
  for (const machine of allPrimitives(resources.filter(({ kind }) => kind === 'primitive' || kind === 'group'))) {
    if (machine.meta.length === 0) continue;
    const meta = valuesOf(machine.meta, ruleContext);
    const name = meta.get('remote-node') ?? '';
    if (name === '') continue;
    taken ??= new Set(resources.flatMap(idsIn));
    if (taken.has(name)) continue;
    taken.add(name);
    connections.push(
      guestConnection(name, machine.id, {
        parameters: { addr: meta.get('remote-addr'), port: meta.get('remote-port') },
        meta: { 'allow-migrate': meta.get('remote-allow-migrate'), 'is-managed': meta.get('is-managed') },
        operations: [{ name: 'start', interval: '0', timeout: meta.get('remote-connect-timeout') ?? '60s' }],
      }),
    );
  }
  return connections;
}

const idsIn = (resource: Resource): readonly string[] => [resource.id, ...membersOf(resource).flatMap(idsIn)];

function define(scope: Scope, resource: Resource): Definition | undefined {
  switch (resource.kind) {
    case 'template':
      return undefined;
    case 'primitive':
      return primitive(scope, resource, topLevel);
    case 'group':
      return group(scope, resource, topLevel);
    case 'clone':
      return clone(scope, resource, topLevel);
    case 'bundle':
      return bundle(scope, resource);
  }
}

function rejected({ reportError }: Scope, text: string): undefined {
  reportError(text);
  return undefined;
}

function primitive(scope: Scope, written: Primitive, inherited: Inheritance): PrimitiveDefinition | undefined {
  const template = scope.templates.get(written.template ?? '');
  const resolved = template === undefined ? written : withTemplate(written, template, scope.ruleContext);
  const { id, agent } = resolved;
  if (agent === undefined)
    return rejected(scope, `${id} is ignored: its template "${written.template}" does not exist`);
  if (inherited.isPromotable && agent.class.toLowerCase() !== 'ocf')
    return rejected(scope, `${id} cannot be promoted: agents of class ${agent.class} do not support promotion`);
  return definePrimitive(scope, resolved, agent, inherited);
}

/** The fields that groups, clones and bundles share, and what they pass on to their members. */
function collective(scope: Scope, { id, meta, parameters }: Resource, inherited: Inheritance) {
  const traits = { ...inherited, recoveryClass: recoveryClass(scope.cib.configuration, id) };
  const settings = readSettings(effectiveMeta(scope, meta, inherited), traits, scope.options);
  const parameterSets = [parameters, ...inherited.parameterSets];
  const inside: Inheritance = { ...inherited, metaSets: [meta, ...inherited.metaSets], parameterSets };
  return { common: { id, settings, parameterSets }, inside };
}

function group(scope: Scope, written: Group, inherited: Inheritance): GroupDefinition | undefined {
  const { common, inside } = collective(scope, written, inherited);
  const members = written.members.flatMap((member) => primitive(scope, member, inside) ?? []);
  if (members.length === 0) return rejected(scope, `${written.id} is ignored: a group needs at least one member`);
  const { meta } = common.settings;
  const isOrdered = metaAttribute(meta, 'ordered') ?? true;
  return { kind: 'group', ...common, members, group: { isOrdered, isColocated: metaAttribute(meta, 'collocated') } };
}

function clone(scope: Scope, written: Clone, inherited: Inheritance): CloneDefinition | undefined {
  const meta = effectiveMeta(scope, written.meta, inherited);
  const agents = allPrimitives([written]).map((one) => agentOf(scope, one));
  // Other agents take no parameters, so they cannot be told which instance they are.
  const isUnique = isGloballyUnique(meta) && agents.every((agent) => /^(?:ocf|stonith)$/i.test(agent?.class ?? ''));
  const isPromotable = written.isLegacyMaster === true || metaAttribute(meta, 'promotable');
  const fallback = new Map([['globally-unique', String(isUnique)]]);
  if (agents.some(isNotifyAgent)) fallback.set('notify', 'true');
  const { common, inside } = collective(scope, written, { ...inherited, isUnique, isPromotable, fallback });
  // Without some stickiness, equivalent instances would trade places for no benefit.
  const sticky = { ...inside, fallback: new Map(fallback).set('resource-stickiness', '1') };
  const member =
    written.member.kind === 'group' ? group(scope, written.member, sticky) : primitive(scope, written.member, sticky);
  const max = limited(scope, written.id, metaAttribute(meta, 'clone-max') ?? Math.max(1, scope.nodeNames.size));
  return member && { kind: 'clone', ...common, member, clone: readCloneSettings(common.settings, max) };
}

function limited({ reportError }: Scope, id: string, count: number): number {
  if (count > instancesMax)
    reportError(`${id}: ${count} instances exceed the limit of ${instancesMax}; using the limit instead`);
  return Math.min(count, instancesMax);
}

function bundle(scope: Scope, written: Bundle): BundleDefinition | undefined {
  const { id, containerType, primitive: bundled } = written;
  if (containerType !== 'podman' && containerType !== 'docker')
    return rejected(
      scope,
      `${id} is ignored: container type "${containerType}" is not supported; use podman or docker`,
    );
  const count = limited(scope, id, replicaCount(written));
  const nodeMax = replicasPerHost(written);
  // There is no clone element on which to set these two, so they are taken from the primitive.
  const inner = valuesOf(bundled?.meta ?? [], scope.ruleContext);
  const target = setOf({ 'container-attribute-target': inner.get('container-attribute-target') });
  const { common, inside } = collective(
    scope,
    { ...written, meta: [...written.meta, ...target] },
    { ...topLevel, isUnique: nodeMax > 1 },
  );
  const child = bundled && clone(scope, innerClone(written, bundled, count, { notify: inner.get('notify') }), inside);
  if (bundled !== undefined && child === undefined) return undefined;

  // The primitive consumes the capacity of the container's host.
  const member = child?.member.kind === 'primitive' ? child.member : undefined;
  const part = (one: Primitive | undefined) => one && primitive(scope, one, { ...inside, isUnique: true });
  const replicas = expandReplicas(written, count).flatMap((replica): readonly ReplicaDefinition[] => {
    const plain = part(replica.container);
    if (plain === undefined) return [];
    const container = member === undefined ? plain : { ...plain, utilization: member.utilization };
    return [{ ipAddress: replica.ipAddress, ip: part(replica.ip), container, remote: part(replica.remote) }];
  });
  for (const { remote } of replicas) if (remote !== undefined) scope.nodeNames.add(remote.id);
  const weightless = child && member && { ...child, member: { ...member, utilization: new Map() } };
  return { kind: 'bundle', ...common, nodeMax, replicas, child: weightless };
}
