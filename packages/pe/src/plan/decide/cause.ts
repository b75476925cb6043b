/** Why an operation is needed or impossible, as data, and the wording that operators see. */
import type { Action } from '@systole/cib';
import type { Instance, Node } from '../../observe/cluster-state.ts';
import { isActivation } from './verbs.ts';

const texts = {
  placement: 'it was placed there',
  unplaced: 'no node is eligible to run it',
  disabled: 'it is disabled',
  removed: 'it is no longer configured',
  unpromoted: 'it was not chosen for the promoted role',
  failure: 'it failed there',
  duplicate: 'it is active on several nodes',
  interruptedMigration: 'its live migration was interrupted',
  definition: 'its definition has changed',
  members: 'the members of its group have changed',
  requested: 'a restart was requested',
  quorum: 'this partition has no quorum',
  unmanaged: 'it is not managed',
  frozen: 'its ticket was revoked, and loss-policy is freeze',
  blocked: 'it is blocked',
  refusedStop: 'the service has refused to stop',
} as const;

export type Cause =
  | { readonly type: keyof typeof texts }
  | { readonly type: 'unreachable' | 'unprobed' | 'unfencing' | 'fencing'; readonly node: Node }
  | { readonly type: 'violation'; readonly constraint: string }
  | { readonly type: 'partnerless'; readonly other: Instance }
  /** Another resource performs an operation. */
  | { readonly type: 'follows'; readonly other: Instance; readonly verb: Action }
  /** Another resource cannot perform an operation. With `isLocal`, only its instance on the same node matters. */
  | { readonly type: 'lacks'; readonly other: Instance; readonly verb: Action; readonly isLocal?: boolean };

export const participles: Readonly<Record<Action, string>> = {
  start: 'started',
  stop: 'stopped',
  promote: 'promoted',
  demote: 'demoted',
};

/** A clause that can follow "because". */
export function describeCause(cause: Cause): string {
  switch (cause.type) {
    case 'unreachable':
      return `${cause.node.name} is ${cause.node.isUnclean ? 'unclean and cannot be fenced' : 'not available'}`;
    case 'unprobed':
      return `its state on ${cause.node.name} is unknown`;
    case 'unfencing':
      return `${cause.node.name} must be unfenced`;
    case 'fencing':
      return `${cause.node.name} must be fenced`;
    case 'follows':
      return `it depends on ${cause.other.id}, which is being ${participles[cause.verb]}`;
    case 'violation':
      return `it violates colocation ${cause.constraint}`;
    case 'partnerless':
      return `it needs an instance of ${cause.other.id} on the same node`;
    case 'lacks':
      return `${cause.other.id} cannot be ${participles[cause.verb]}${cause.isLocal === true ? ' there' : ''}`;
    default:
      return texts[cause.type];
  }
}

/** A missing prerequisite. Other obstacles, such as a pending probe, pass by themselves. */
export const isRefusal = (cause: Cause | undefined): boolean =>
  cause?.type === 'partnerless' || (cause?.type === 'lacks' && isActivation(cause.verb));
