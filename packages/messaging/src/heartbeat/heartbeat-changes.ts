/** Detects significant changes between consecutive heartbeats. */
import type { HeartbeatFrame } from '../wire/frames.ts';
import { sameTag } from '../view/view-tag.ts';

/** Whether anything that affects the choice of members has changed. */
export function hasChanges(before: HeartbeatFrame, after: HeartbeatFrame): boolean {
  if (!sameTag(before.view, after.view) || before.active !== after.active || before.quorate !== after.quorate)
    return true;
  if (before.leaving !== after.leaving || before.echoes.length !== after.echoes.length) return true;
  return after.echoes.some((echo, index) => {
    const old = before.echoes[index];
    return (
      old === undefined || old.node !== echo.node || old.heard !== echo.heard || old.incarnation !== echo.incarnation
    );
  });
}

/**
 * Whether anything that a receiver acts on has changed. Ignores fields that always change: numbers, ages and the clock.
 */
export const isDifferent = (before: HeartbeatFrame, after: HeartbeatFrame): boolean =>
  hasChanges(before, after) ||
  after.echoes.some(({ multicastLinks }, index) => multicastLinks !== before.echoes[index]?.multicastLinks) ||
  before.state !== after.state ||
  before.diskFailed !== after.diskFailed ||
  before.applicationStalled !== after.applicationStalled ||
  before.promised !== after.promised ||
  before.unstored !== after.unstored ||
  before.unnoted !== after.unnoted ||
  before.highestNumber !== after.highestNumber ||
  before.received !== after.received ||
  before.highest !== after.highest ||
  before.stable !== after.stable ||
  before.durable !== after.durable ||
  before.ownDurable !== after.ownDurable ||
  before.generation !== after.generation ||
  before.revision !== after.revision ||
  before.lineage !== after.lineage;
