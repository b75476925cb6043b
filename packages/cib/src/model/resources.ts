/** The resources that the cluster manages: primitives, and the groups, clones and bundles built from them. */
import type { AttributeSet, Role } from './attributes.ts';

/**
 * An agent such as `ocf:heartbeat:IPaddr2`, `lsb:nginx`, `systemd:mariadb` or `stonith:fence_ipmilan`. Only OCF agents
 * have a provider.
 */
export interface AgentName {
  readonly class: string;
  readonly provider?: string;
  readonly type: string;
}

/**
 * The settings for one action of an agent. Durations are kept as configured (`10s`, `PT1M`); an absent field means the
 * default.
 */
export interface Operation {
  readonly id?: string;
  /** The id of another operation to use instead. */
  readonly idRef?: string;
  readonly name: string;
  /** `0` or absent for an operation that runs on demand; any other value makes it recurring. */
  readonly interval?: string;
  readonly timeout?: string;
  readonly startDelay?: string;
  readonly intervalOrigin?: string;
  readonly onFail?: string;
  readonly enabled?: boolean;
  readonly recordPending?: boolean;
  readonly role?: Role;
  readonly requires?: string;
  readonly description?: string;
  readonly parameters: readonly AttributeSet[];
  readonly meta: readonly AttributeSet[];
}

/** The operations of a primitive or template. The list has its own id, so that other resources can refer to it. */
export interface Operations {
  readonly id?: string;
  /** The id of another operation list, or of the resource that has it, to use here too. */
  readonly idRef?: string;
  readonly list: readonly Operation[];
}

interface ResourceCommon {
  readonly id: string;
  readonly description?: string;
  /** The comments that precede this object in the configuration text, without their `#`. */
  readonly comments?: readonly string[];
  readonly meta: readonly AttributeSet[];
  readonly parameters: readonly AttributeSet[];
}

export interface Primitive extends ResourceCommon {
  readonly kind: 'primitive';
  /** Exactly one of `agent` and `template` is present. */
  readonly agent?: AgentName;
  /** The id of the template that this primitive is based on. */
  readonly template?: string;
  readonly operations: Operations;
  readonly utilization: readonly AttributeSet[];
}

/** A definition that primitives can be based on. A template never runs. */
export interface Template extends ResourceCommon {
  readonly kind: 'template';
  readonly agent: AgentName;
  readonly operations: Operations;
  readonly utilization: readonly AttributeSet[];
}

/** Primitives that run on one node, start in order and stop in reverse order. */
export interface Group extends ResourceCommon {
  readonly kind: 'group';
  readonly members: readonly Primitive[];
}

/**
 * Several instances of a primitive or group. The clone is promotable if it has the meta attribute `promotable=true`.
 */
export interface Clone extends ResourceCommon {
  readonly kind: 'clone';
  readonly member: Primitive | Group;
  /** Configured with the legacy `<master>` element, and therefore promotable regardless of its meta attributes. */
  readonly isLegacyMaster?: boolean;
}

/** Replicas of a container, each with its own IP address and at most one primitive inside. */
export interface Bundle extends ResourceCommon {
  readonly kind: 'bundle';
  /** `docker`, `podman` or `rkt`. */
  readonly containerType: string;
  /**
   * Attributes of the container element, as configured: image, replicas, replicas-per-host, promoted-max, run-command,
   * …
   */
  readonly container: Readonly<Record<string, string>>;
  /** Attributes of the network element: ip-range-start, control-port, host-interface, host-netmask, add-host. */
  readonly network?: Readonly<Record<string, string>>;
  /** Attributes of each port mapping: id, port, internal-port, range. */
  readonly ports: readonly Readonly<Record<string, string>>[];
  /** Attributes of each storage mapping: id, source-dir, source-dir-root, target-dir, options. */
  readonly storage: readonly Readonly<Record<string, string>>[];
  readonly primitive?: Primitive;
}

export type Resource = Primitive | Template | Group | Clone | Bundle;

/** A resource and everything that it contains. */
export function resourcesWithin(resource: Resource): readonly Resource[] {
  if (resource.kind === 'group') return [resource, ...resource.members];
  const inner = resource.kind === 'clone' ? resource.member : resource.kind === 'bundle' && resource.primitive;
  return [resource, ...(inner ? resourcesWithin(inner) : [])];
}
