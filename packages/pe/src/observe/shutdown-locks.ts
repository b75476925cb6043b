/** With `shutdown-lock`, the resources of a node that shuts down gracefully wait for it instead of moving. */
import type { Options } from '../configuration/options.ts';
import { secondsOf, wholeNumber } from '../configuration/values.ts';
import type { Copy, History, PrimitiveInstance } from './cluster-state.ts';
import type { Observer } from './observer.ts';
import type { ObservedResource } from './observed-resources.ts';

/** When the resource was locked to the node, in seconds since the Unix epoch; 0 if it was not. */
const lockTime = ({ source }: History): number => wholeNumber(source.shutdownLock) ?? 0;

/** The first second in which the lock no longer applies. */
const lockEnd = ({ shutdownLockLimitMs }: Options, since: number): number =>
  shutdownLockLimitMs === 0 ? Infinity : since + secondsOf(shutdownLockLimitMs) + 1;

type Lock = PrimitiveInstance['lock'];

export function lockOf(
  observer: Observer,
  observed: ObservedResource,
  histories: readonly History[],
  copies: readonly Copy[],
): Lock {
  const { options, recheckAt } = observer;
  const { isFenceDevice, isConnection } = observed.definition;
  // The remaining nodes need the fence devices and connections, and a clone runs on them anyway.
  if (!options.hasShutdownLock || isFenceDevice || isConnection || observed.clone || observed.isBundled)
    return undefined;
  const lock = copies.length === 0 ? recordedLock(observer, histories) : newLock(observer, copies);
  if (lock !== undefined) recheckAt(lockEnd(options, lock.since), 'shutdown lock expiration');
  return lock;
}

function recordedLock({ options, now }: Observer, histories: readonly History[]): Lock {
  const locked = histories.findLast((history) => lockTime(history) > 0 && now < lockEnd(options, lockTime(history)));
  return locked && { node: locked.node, since: lockTime(locked) };
}

function newLock({ now }: Observer, copies: readonly Copy[]): Lock {
  const node = copies.length === 1 ? copies[0]?.node : undefined;
  if (node === undefined || !node.isShutdown || node.isUnclean) return undefined;
  return { node, since: wholeNumber(node.attributes.get('shutdown')) || now };
}
