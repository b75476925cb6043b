/** Resources in `crm_mon`'s XML. Groups, clones and bundles enclose their parts. */
import type { XmlOutput } from '@systole/cib';
import {
  type BundleInstance,
  type CloneInstance,
  type GroupInstance,
  type Instance,
  isActive,
  type PrimitiveInstance,
} from '@systole/pe';
import { listed } from '../call/result-xml.ts';
import { agentOf, idOf, isDisabled, type MonitorFacts, printedId, roleOf, type Scope, targetRole } from './facts.ts';

export const yes = (flag: boolean): string => String(flag);

/** Returns no element if the scope excludes the resource. */
export function resourceElement(facts: MonitorFacts, instance: Instance, scope: Scope): readonly XmlOutput[] {
  if (!scope.isResource(instance)) return [];
  switch (instance.kind) {
    case 'primitive':
      return [primitiveElement(facts, instance)];
    case 'group':
      return [group(facts, instance, scope)];
    case 'clone':
      return clone(facts, instance, scope);
    case 'bundle':
      return bundle(facts, instance, scope);
  }
}

export const resourcesElement = (facts: MonitorFacts, roots: readonly Instance[], scope: Scope): XmlOutput => ({
  name: 'resources',
  attributes: {},
  children: roots.flatMap((root) => resourceElement(facts, root, scope)),
});

export function primitiveElement(facts: MonitorFacts, instance: PrimitiveInstance): XmlOutput {
  return {
    name: 'resource',
    attributes: {
      id: printedId(instance),
      resource_agent: agentOf(instance),
      role: roleOf(instance),
      target_role: instance.meta.get('target-role'),
      active: yes(isActive(instance, true)),
      orphaned: yes(instance.isRemoved),
      blocked: yes(instance.isBlocked),
      managed: yes(instance.isManaged),
      failed: yes(instance.isFailed),
      failure_ignored: yes(instance.hasIgnoredFailure),
      nodes_running_on: String(instance.activeNodes.length),
      pending: instance.pending?.operation === 'monitor' ? 'Monitoring' : undefined,
      locked_to: instance.lock?.node.name,
    },
    children: instance.activeNodes.map((node) => ({
      name: 'node',
      attributes: { name: node.name, id: idOf(facts, node), cached: yes(node.isOnline) },
    })),
  };
}

const group = (facts: MonitorFacts, instance: GroupInstance, scope: Scope): XmlOutput => ({
  name: 'group',
  attributes: {
    id: instance.id,
    number_resources: String(instance.children.length),
    managed: yes(instance.isManaged),
    disabled: yes(isDisabled(instance)),
  },
  children: instance.children.flatMap((member) => resourceElement(facts, member, scope)),
});

/** Whether the instance is active only on nodes that are not selected. Inactive instances are always shown. */
export const isElsewhere = (instance: Instance, { isNode }: Scope): boolean =>
  instance.activeNodes.length > 0 && !instance.activeNodes.some(isNode);

function clone(facts: MonitorFacts, instance: CloneInstance, scope: Scope): readonly XmlOutput[] {
  const children = instance.children
    .filter((child) => !isElsewhere(child, scope))
    .flatMap((child) => resourceElement(facts, child, scope));
  return listed('clone', children, {
    id: instance.id,
    multi_state: yes(instance.isPromotable),
    unique: yes(instance.isUnique),
    managed: yes(instance.isManaged),
    disabled: yes(isDisabled(instance)),
    failed: yes(instance.isFailed),
    failure_ignored: yes(instance.hasIgnoredFailure),
    target_role: targetRole(instance),
  });
}

function bundle(facts: MonitorFacts, instance: BundleInstance, scope: Scope): readonly XmlOutput[] {
  const configured = facts.state.cib.configuration.resources.find(({ id }) => id === instance.configId);
  const { containerType = '', container = {} } = configured?.kind === 'bundle' ? configured : {};
  const replicas = instance.replicas
    .filter((replica) => !isElsewhere(replica.container, scope))
    .flatMap(({ number, ip, child, container: outer, remote }) => {
      const parts = [ip, child, outer, remote].flatMap((part) => (part ? resourceElement(facts, part, scope) : []));
      return listed('replica', parts, { id: String(number) });
    });
  return listed('bundle', replicas, {
    id: instance.id,
    type: containerType,
    image: container['image'] ?? '',
    unique: yes(instance.isUnique),
    managed: yes(instance.isManaged),
    failed: yes(instance.isFailed),
  });
}
