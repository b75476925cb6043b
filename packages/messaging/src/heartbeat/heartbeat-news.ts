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

/** All but what is different each time: numbers, ages, the clock. */
const lasting = [
  'state',
  'diskFailed',
  'applicationStalled',
  'promised',
  'unstored',
  'unnoted',
  'highestNumber',
  'received',
  'highest',
  'stable',
  'durable',
  'ownDurable',
  'generation',
  'revision',
  'lineage',
] as const satisfies readonly (keyof HeartbeatFrame)[];

/** Whether anything in it has changed that a receiver acts on. */
export const isDifferent = (before: HeartbeatFrame, after: HeartbeatFrame): boolean =>
  isNews(before, after) || lasting.some((field) => before[field] !== after[field]);
