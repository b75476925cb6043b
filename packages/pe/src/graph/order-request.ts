/**
 * Ordering requests, collected while actions are drafted. They become links only after drafting (`apply-orders.ts`),
 * because a request can refer to actions that do not exist yet or never will.
 */
import type { ActionDraft, Subject } from './plan-elements.ts';
import { keyOf } from './action-keys.ts';
import { OrderFlag } from './order-flags.ts';
import { isWithin } from './subject.ts';

/** One side of an ordering: a resource's actions with a given key, or one specific action. */
export interface Side {
  readonly subject?: Subject;
  readonly key?: string;
  readonly draft?: ActionDraft;
}

/** An ordering between actions that may not exist yet. Requests are applied in creation order. */
export interface OrderRequest {
  readonly first: Subject | undefined;
  readonly firstKey: string;
  /** If set, used instead of looking up `firstKey`. */
  readonly firstDraft: ActionDraft | undefined;
  readonly then: Subject | undefined;
  readonly thenKey: string;
  readonly thenDraft: ActionDraft | undefined;
  readonly orderFlags: number;
}

export const requestBetween = (first: Side, then: Side, orderFlags: number): OrderRequest => ({
  first: first.subject ?? first.draft?.subject,
  firstKey: first.key ?? first.draft?.key ?? '',
  firstDraft: first.draft,
  then: then.subject ?? then.draft?.subject,
  thenKey: then.key ?? then.draft?.key ?? '',
  thenDraft: then.draft,
  orderFlags,
});

export const requestByOperation = (
  first: Subject,
  firstOperation: string,
  then: Subject,
  thenOperation: string,
  orderFlags: number,
): OrderRequest => ({
  first,
  firstKey: keyOf(firstOperation),
  firstDraft: undefined,
  then,
  thenKey: keyOf(thenOperation),
  thenDraft: undefined,
  orderFlags,
});

const none: readonly OrderRequest[] = [];

/**
 * The additional orderings that a request implies for migratable resources. A migration replaces the resource's stop
 * and start, so successors of the start must wait for the migration, and the migration must wait for the predecessors
 * of the stop.
 */
export function requestsOfMigration(request: OrderRequest): readonly OrderRequest[] {
  const a = request.first;
  const b = request.then;
  if (a === undefined || b === undefined || a === b) return none;
  const canFirst = a.of.allowsMigration;
  const canThen = b.of.allowsMigration;
  if ((!canFirst && !canThen) || isWithin(a, b) || isWithin(b, a)) return none;
  const firstOperation = request.firstDraft?.operation ?? operationOf(request.firstKey);
  const thenOperation = request.thenDraft?.operation ?? operationOf(request.thenKey);
  const unlessMigrating = OrderFlag.ordered | (canFirst ? OrderFlag.ifFirstUnmigratable : 0);
  const isHalfway = b.migration !== undefined;
  const found: OrderRequest[] = [];
  const add = (first: string, then: string, orderFlags: number): void => {
    found.push(requestByOperation(a, first, b, then, orderFlags));
  };
  switch (`${firstOperation} ${thenOperation}`) {
    case 'start start':
      if (canFirst && canThen) add('migrate_from', 'migrate_to', OrderFlag.ordered);
      if (canThen) add('start', 'migrate_to', unlessMigrating);
      break;
    case 'stop stop':
      if (!canThen) break;
      add('stop', 'migrate_to', unlessMigrating);
      if (isHalfway) add('stop', 'migrate_from', unlessMigrating);
      break;
    case 'promote start':
      if (canThen) add('promote', 'migrate_to', OrderFlag.ordered);
      break;
    case 'demote stop':
      if (!canThen) break;
      add('demote', 'migrate_to', OrderFlag.ordered);
      if (isHalfway) add('demote', 'migrate_from', OrderFlag.ordered);
      break;
    default:
  }
  return found;
}

/** The operation part of a key, without the interval. */
const operationOf = (key: string): string => key.slice(0, key.lastIndexOf('_'));
