/** `systole resource scores`: shows the policy engine's placement scores. */
import { formatScore, policyInput, resourceIdOf } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { schedule, scoreRows } from '@systole/pe';
import { didYouMean } from '@systole/language/text/suggest';
import { clusterTimeZone } from '../../host/time-zone.ts';
import { table } from '../../render/table.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';

export async function scores(context: Context, args: readonly string[]): Promise<void> {
  const [wanted] = args;
  const cib = policyInput(await liveCib(context), 'recorded');
  const all = scoreRows(schedule(cib, { now: Date.now(), timeZone: clusterTimeZone() }));
  const rows = all.filter(({ rsc }) => wanted === undefined || rsc === wanted || resourceIdOf(rsc) === wanted);
  if (rows.length === 0 && wanted !== undefined) {
    const names = all.map(({ rsc }) => rsc);
    throw new SystoleError('notFound', `there are no scores for "${wanted}"${didYouMean(wanted, names)}`);
  }
  context.answer(rows, () =>
    table(rows.map(({ stage, rsc, node, score }) => [rsc, node ?? '(nowhere)', formatScore(score), stage])),
  );
}
