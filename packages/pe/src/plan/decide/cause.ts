/** Why an operation is needed or impossible. */
import type { Cause } from '../../observe/cause.ts';
import type { Instance, Node } from '../../observe/cluster-state.ts';
import { isActivation } from './verbs.ts';

/** A cause whose node or instance the repair can follow. */
export type PlanCause =
  | Exclude<Cause, { readonly node: object } | { readonly other: object }>
  | (Extract<Cause, { readonly node: object }> & { readonly node: Node })
  | (Extract<Cause, { readonly other: object }> & { readonly other: Instance });

/** A missing prerequisite. Other obstacles, such as a pending probe, pass by themselves. */
export const isRefusal = (cause: PlanCause | undefined): boolean =>
  cause?.type === 'partnerless' || (cause?.type === 'lacks' && isActivation(cause.verb));
