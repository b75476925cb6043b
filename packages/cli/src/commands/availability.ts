/** `systole availability`: calculates resource uptime and outages from the nodes' event history. */
import { monthOf } from '@systole/api/console';
import { resourceIdOf } from '@systole/cib';
import { parseDuration, SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/suggest';
import { measure } from '@systole/diagnostics/history/availability';
import { table } from '../render/table.ts';
import { formatSpan, formatTime } from '@systole/diagnostics/text/time';
import { readCommandOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import { exitStatus, UsageError } from '../shell/failure.ts';
import { timeline } from './history/timeline.ts';
import { availabilityOptions } from '../options/root.ts';

export async function availability(context: Context, args: readonly string[]): Promise<number> {
  const { values, positionals } = readCommandOptions(args, availabilityOptions, { allowPositionals: true });
  const target = values.target === undefined ? undefined : Number(values.target);
  if (target !== undefined && !(target > 0 && target <= 100))
    throw new UsageError(`--target must be a percentage such as 99.99, not "${values.target ?? ''}"`);
  const now = Date.now();
  const since = values.since === undefined ? undefined : now - span(values.since);
  const month = values.month === undefined ? undefined : monthOf(values.month);
  if (values.month !== undefined && (month === undefined || month.since > now))
    throw new UsageError(`--month must be the current or a past month, such as 2026-11, not "${values.month}"`);
  if (month !== undefined && since !== undefined) throw new UsageError('specify --since or --month, not both');
  const [status, events] = await Promise.all([context.client.status(), timeline(context)]);
  const measured = measure({
    events,
    resources: status.resources,
    now,
    ...(since === undefined ? {} : { since }),
    ...month,
  });
  if (month !== undefined && measured.length === 0)
    throw new SystoleError('notFound', `the history has no resource that ran in ${values.month ?? ''}`);
  const [wanted] = positionals;
  // For a group or clone, report on its members.
  const inside = new Set(status.resources.filter(({ within }) => within === wanted).map(({ id }) => resourceIdOf(id)));
  const rows = measured.filter(({ resource }) => wanted === undefined || resource === wanted || inside.has(resource));
  if (rows.length === 0 && wanted !== undefined)
    throw new SystoleError(
      'notFound',
      `there is no resource "${wanted}"${month === undefined ? '' : ' that ran in that month'}${didYouMean(
        wanted,
        measured.map(({ resource }) => resource),
      )}`,
    );
  context.answer(rows, () =>
    table([
      [
        'resource',
        'uptime',
        'outages',
        'downtime',
        'mean time to repair',
        'since',
        target === undefined ? '' : `target ${target} %`,
      ],
      ...rows.map((row) => [
        row.resource,
        `${row.percent.toFixed(4)} %`,
        String(row.outages.length),
        formatSpan(row.downMs),
        row.meanRepairMs === undefined ? '-' : formatSpan(row.meanRepairMs),
        formatTime(row.since),
        target === undefined ? '' : row.percent >= target ? 'met' : 'MISSED',
      ]),
    ]),
  );
  return target !== undefined && rows.some((row) => row.percent < target) ? exitStatus.failed : exitStatus.done;
}

function span(text: string): number {
  const duration = parseDuration(text);
  if (!duration.ok) throw new UsageError(`--since: ${duration.error}`);
  return duration.value;
}
