/** What a heartbeat says that the one before did not. */
import type { HeartbeatFrame } from '../wire/frames.ts';
import { sameTag } from '../view/view-tag.ts';

/** Whether it says something else than the one before, as far as the choice of members goes. */
export function isNews(before: HeartbeatFrame, after: HeartbeatFrame): boolean {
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

/** Whether anything in it has changed that a receiver acts on: all but what is different each time (numbers, ages, the clock). */
export const isDifferent = (before: HeartbeatFrame, after: HeartbeatFrame): boolean =>
  isNews(before, after) ||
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
