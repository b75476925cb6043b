/** Decides which of a busy cluster's remaining actions a command has to wait for. */
import type { StatusReport, WaitingAction } from '@systole/api';
import { type Cib, diff, resourceIdOf } from '@systole/cib';
import { affectedBy, isActivation, isRecovery } from '../decision/remaining-actions.ts';

export interface Scope {
  /** The CIB before the command. */
  readonly before: Cib;
  readonly after: Cib;
  /** The resources that the command is about. Undefined if it may affect any. */
  readonly resources: readonly string[] | undefined;
  /** When the command began, as Unix time in milliseconds. */
  readonly since: number;
}

/**
 * A command about particular resources waits for them and for those that follow them. Any other command waits for
 * everything except the recovery of services that were already down and that it has not changed. No command waits for a
 * second attempt on the same node, because self-healing never gives up.
 */
export function awaitedActions({
  before,
  after,
  resources,
  since,
}: Scope): (report: StatusReport) => readonly WaitingAction[] | undefined {
  const isAffected = affectedBy(after.configuration, resources ?? namesChanged(before, after));
  return ({ transition: { remaining }, failures }) => {
    const isRepeated = ({ resource = '', node }: WaitingAction): boolean =>
      failures.some(
        (one) =>
          one.isSelfHealing === true &&
          one.operation === 'start' &&
          one.node === node &&
          one.last >= Math.floor(since / 1000) &&
          resourceIdOf(one.resource) === resourceIdOf(resource),
      );
    return remaining?.filter((action) => {
      if (isActivation(action) && isRepeated(action.waitsFor ?? action)) return false;
      return isAffected(action) || (resources === undefined && !isRecovery(before, action));
    });
  };
}

/** Includes the id of every resource that a changed element belongs or refers to. */
export const namesChanged = (before: Cib, after: Cib): readonly string[] =>
  JSON.stringify(diff(before, after).edits).match(/[\p{L}\p{N}_.-]+/gu) ?? [];
