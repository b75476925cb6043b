/** The part of the CIB that operators write. Lists preserve the configured order. */
import type { Score } from './score.ts';
import type { AttributeSet } from './attributes.ts';
import type { Constraint } from './constraints.ts';
import type { Resource } from './resources.ts';

export interface Configuration {
  /** Cluster options, in one or more sets. */
  readonly options: readonly AttributeSet[];
  readonly resourceDefaults: readonly AttributeSet[];
  readonly operationDefaults: readonly AttributeSet[];
  readonly nodes: readonly ConfiguredNode[];
  readonly resources: readonly Resource[];
  readonly constraints: readonly Constraint[];
  readonly tags: readonly Tag[];
  readonly fencingLevels: readonly FencingLevel[];
  readonly acls: Acls;
  readonly alerts: readonly Alert[];
  /** Comments in the configuration text that belong to no object. */
  readonly comments?: readonly string[];
}

export interface ConfiguredNode {
  readonly id: string;
  readonly name: string;
  /** Default: `member`. A `ping` node is accepted from old configurations but never used. */
  readonly type?: 'member' | 'remote' | 'ping';
  readonly description?: string;
  readonly score?: Score;
  readonly comments?: readonly string[];
  /** Permanent attributes: `standby`, `maintenance` and user-defined ones. */
  readonly attributes: readonly AttributeSet[];
  readonly utilization: readonly AttributeSet[];
}

/** A name for a list of objects, which constraints can refer to. */
export interface Tag {
  readonly id: string;
  readonly description?: string;
  readonly comments?: readonly string[];
  readonly members: readonly string[];
}

/** Devices that must all succeed to fence a target. Levels are tried in index order until one succeeds. */
export interface FencingLevel {
  readonly id: string;
  /** 1 to 9. */
  readonly index: number;
  readonly devices: readonly string[];
  readonly target: FencingTarget;
  readonly comments?: readonly string[];
}

export type FencingTarget =
  | { readonly type: 'node'; readonly name: string }
  | { readonly type: 'pattern'; readonly pattern: string }
  | { readonly type: 'attribute'; readonly name: string; readonly value: string };

export interface Acls {
  readonly roles: readonly AclRole[];
  readonly targets: readonly AclSubject[];
  readonly groups: readonly AclSubject[];
}

export interface AclRole {
  readonly id: string;
  readonly description?: string;
  readonly comments?: readonly string[];
  readonly permissions: readonly AclPermission[];
}

/**
 * A permission on the elements that `xpath` selects, on the object with the id `reference`, or on all elements of
 * `objectType` (optionally only those with `attribute`).
 */
export interface AclPermission {
  readonly id?: string;
  readonly kind: 'read' | 'write' | 'deny';
  readonly description?: string;
  readonly xpath?: string;
  readonly reference?: string;
  readonly objectType?: string;
  readonly attribute?: string;
}

/** A user or group and its roles. `name` is the system's user or group name, if it differs from the id. */
export interface AclSubject {
  readonly id: string;
  readonly name?: string;
  readonly roles: readonly string[];
  readonly comments?: readonly string[];
}

/** A program that is run when a cluster event occurs. */
export interface Alert {
  readonly id: string;
  readonly description?: string;
  readonly path: string;
  readonly comments?: readonly string[];
  /** The events to report. Default: all except attribute changes. */
  readonly select?: AlertSelection;
  readonly meta: readonly AttributeSet[];
  readonly parameters: readonly AttributeSet[];
  readonly recipients: readonly AlertRecipient[];
}

export interface AlertSelection {
  readonly nodes: boolean;
  readonly fencing: boolean;
  readonly resources: boolean;
  /** If present, changes to these attributes are reported. An empty list means all attributes. */
  readonly attributes?: readonly { readonly id?: string; readonly name: string }[];
}

export interface AlertRecipient {
  readonly id: string;
  readonly value: string;
  readonly description?: string;
  readonly meta: readonly AttributeSet[];
  readonly parameters: readonly AttributeSet[];
}
