/**
 * Fetches the live cluster's quorum settings for lint checks. Every commit calls this, so it must not import anything
 * slow.
 */
import { type QuorumFacts, quorumFacts } from '@systole/admission/lint/split';
import type { Context } from './context.ts';
import { statusNow } from './wait.ts';

/** Returns no facts if the daemon is unreachable. */
export async function liveQuorumFacts(context: Context): Promise<QuorumFacts> {
  const report = await statusNow(context);
  return report === undefined ? {} : quorumFacts(report);
}
