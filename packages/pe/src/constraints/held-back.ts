/** Follows a condition that holds back a resource to all the resources that must run with it or after it. */
import { INFINITY, type Role } from '@systole/cib';
import type { Instance } from '../observe/cluster-state.ts';
import type { Constraints } from './relations.ts';

/** `cause` keeps the resource from starting or, with the role `Promoted`, from being promoted. */
export interface Hold {
  readonly cause: string;
  readonly resource: Instance;
  readonly role?: Role | undefined;
}

/** The cause for each primitive that cannot be started or promoted, by configuration id. */
export type HeldBack = Readonly<Record<'started' | 'promoted', ReadonlyMap<string, string>>>;

export const leaves = (instance: Instance): readonly Instance[] =>
  instance.children.length === 0 ? [instance] : instance.children.flatMap(leaves);

export function heldBackBy(holds: readonly Hold[], { colocations, orders }: Constraints): HeldBack {
  const started = new Map<string, string>();
  const promoted = new Map<string, string>();
  const add = (to: Map<string, string>, instance: Instance, cause: string): void => {
    const siblings: readonly Instance[] = instance.parent?.kind === 'group' ? instance.parent.children : [instance];
    const affected = siblings.slice(siblings.indexOf(instance));
    for (const { configId } of affected.flatMap(leaves)) if (!to.has(configId)) to.set(configId, cause);
  };
  for (const { cause, resource, role } of holds) add(role === 'Promoted' ? promoted : started, resource, cause);
  const links = [
    ...colocations
      .filter(({ score }) => score >= INFINITY)
      .map(({ primary, primaryRole, dependent, dependentRole }) => ({
        primary,
        needsPromotion: primaryRole === 'Promoted',
        dependent,
        to: dependentRole === 'Promoted' ? promoted : started,
      })),
    ...orders
      .filter(
        ({ kind, firstAction, thenAction, quorum }) =>
          kind === 'mandatory' &&
          ['start', 'promote'].includes(thenAction) &&
          firstAction !== 'stop' &&
          quorum === undefined,
      )
      .flatMap(({ first, firstAction, then, thenAction }) =>
        first.flatMap((primary) =>
          then.map((dependent) => ({
            primary,
            needsPromotion: firstAction === 'promote',
            dependent,
            to: thenAction === 'promote' ? promoted : started,
          })),
        ),
      ),
  ];
  for (let known = -1; known !== started.size + promoted.size && holds.length > 0;) {
    known = started.size + promoted.size;
    for (const { primary, needsPromotion, dependent, to } of links) {
      const id = leaves(primary).at(-1)?.configId ?? '';
      const cause = started.get(id) ?? (needsPromotion ? promoted.get(id) : undefined);
      if (cause !== undefined) add(to, dependent, cause);
    }
  }
  return { started, promoted };
}
