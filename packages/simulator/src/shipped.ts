/** The production code, wrapped for the simulator. */
import { createNode } from '@systole/node';
import { schedule } from '@systole/pe';
import { policyInput } from '@systole/cib';
import type { Subject } from './run.ts';

export const shipped: Subject = {
  makeNode: createNode,
  schedule: (cib, at) => {
    try {
      return {
        type: 'transition',
        transition: schedule(policyInput(cib, 'recorded'), { now: at, timeZone: 'UTC' }).transition,
      };
    } catch (error) {
      // Like the daemon's worker thread, turn a policy engine exception into a result.
      return { type: 'failed', message: error instanceof Error ? error.message : String(error) };
    }
  },
};
