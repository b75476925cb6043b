/** How the live cluster votes, for checks of a configuration. Each commit asks: nothing that takes long is loaded for it. */
import { type QuorumFacts, quorumFacts } from '@systole/diagnostics/lint/split';
import type { Context } from './context.ts';
import { statusNow } from './wait.ts';

/** Nothing where no daemon answers. */
export async function liveQuorumFacts(context: Context): Promise<QuorumFacts> {
  const report = await statusNow(context);
  return report === undefined ? {} : quorumFacts(report);
}
