/** Queries on subjects: their kind, role and node. For a group or clone, the answer covers all children. */
import type { Node, PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import type { Subject } from './plan-elements.ts';

/** Roles as comparable numbers. A higher role includes the lower ones. */
export const Role = { unknown: 0, stopped: 1, started: 2, unpromoted: 3, promoted: 4 } as const;

export const isPrimitive = (subject: Subject): boolean => subject.kind === 'primitive';
/** Whether the subject is a collection of instances: a clone or a bundle. */
export const isCollective = (subject: Subject): boolean => subject.kind === 'clone' || subject.kind === 'bundle';
export const isGroupOrMore = (subject: Subject): boolean => subject.kind !== 'primitive';

/** The instances of a clone, or the containers of a bundle. */
export const instancesOf = (subject: Subject): readonly Subject[] =>
  subject.kind === 'bundle' ? subject.replicas.map((replica) => replica.container) : subject.children;

/** The subject's instance. The caller must know that it is a primitive. */
export const primitive = (subject: Subject): PrimitiveInstance => subject.of as PrimitiveInstance;

export const isWithin = (subject: Subject, ancestor: Subject): boolean => {
  for (let parent = subject.parent; parent !== undefined; parent = parent.parent) if (parent === ancestor) return true;
  return false;
};

/** The single node that the resource is assigned to; undefined if there is none or its children are on several. */
export function assignedNode(subject: Subject): Node | undefined {
  const node = commonNode(subject, 'next', undefined);
  return node === 'several' ? undefined : node;
}

/** The single node where the resource is active; undefined if there is none or there are several. */
export function presentNode(subject: Subject): Node | undefined {
  const node = commonNode(subject, 'now', undefined);
  return node === 'several' ? undefined : node;
}

/** The node shared by `found` and all parts of `subject`, or `several` if they differ. */
function commonNode(subject: Subject, when: 'now' | 'next', found: Node | undefined): Node | 'several' | undefined {
  let node = found;
  if (subject.children.length > 0) {
    for (const child of subject.children) {
      const common = commonNode(child, when, node);
      if (common === 'several') return common;
      node = common;
    }
    return node;
  }
  if (when === 'next') return joined(node, subject.assigned);
  for (const active of subject.of.activeNodes) {
    const common = joined(node, active);
    if (common === 'several') return common;
    node = common;
  }
  return node;
}

const joined = (node: Node | undefined, other: Node | undefined): Node | 'several' | undefined =>
  node === undefined || node === other ? (other ?? node) : other === undefined ? node : 'several';

/** The current or next role. For a group or clone, the highest role among its children. */
export function roleOf(subject: Subject, when: 'now' | 'next'): number {
  if (subject.kind === 'primitive') return when === 'now' ? subject.role : subject.nextRole;
  if (subject.kind === 'bundle') return Role.unknown;
  return subject.children.reduce((highest, child) => Math.max(highest, roleOf(child, when)), 0);
}
