/** S13: a corrupted record on disk is never accepted as valid. */
import type { Law } from '../shared/law.ts';

export const corruptionIsDetected = (): Law => ({
  id: 'S13',
  statement: 'no node starts with a corrupted record',
  see: (event, world) =>
    event.type === 'damage' && event.isBelieved
      ? `${world.nameOf(event.machine)} accepts a corrupted record: ${event.text}`
      : undefined,
});
