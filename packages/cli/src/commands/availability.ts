/** `systole availability`: calculates the uptime and outages of services and resources from the nodes' availability records. */
import { monthOf } from '@systole/api/console';
import { type Availability, outageCount, verdictOn } from '@systole/api/availability';
import { mergeTimelines } from '@systole/diagnostics/history/timeline';
import { servicesOf } from '@systole/pe/services';
import { SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { uncountedDowntime } from '@systole/diagnostics/findings/unreachable-services';
import { measure, measuredServices, measureServices } from '@systole/diagnostics/history/availability';
import { table } from '../render/table.ts';
import { formatSpan, formatTime } from '@systole/diagnostics/text/time';
import { durationArgument } from '../shell/arguments.ts';
import { readCommandOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import { exitStatus, UsageError } from '../shell/failure.ts';
import { availabilityOptions } from '../options/root.ts';

export async function availability(context: Context, args: readonly string[]): Promise<number> {
  const { values, positionals } = readCommandOptions(args, availabilityOptions, { allowPositionals: true });
  const target = values.target === undefined ? undefined : Number(values.target);
  if (target !== undefined && !(target > 0 && target <= 100))
    throw new UsageError(`--target must be a percentage such as 99.99, not "${values.target ?? ''}"`);
  const now = Date.now();
  const since = values.since === undefined ? undefined : now - durationArgument(values.since, '--since');
  const month = values.month === undefined ? undefined : monthOf(values.month);
  if (values.month !== undefined && (month === undefined || month.since > now))
    throw new UsageError(`--month must be the current or a past month, such as 2026-11, not "${values.month}"`);
  if (month !== undefined && since !== undefined) throw new UsageError('specify --since or --month, not both');
  const [status, { parts, missing }] = await Promise.all([
    context.client.status(),
    context.client.gather('events', 0, 'availability'),
  ]);
  if (missing.length > 0)
    context.remark(`no response from ${missing.join(', ')}; periods recorded only there are missing`);
  const services = servicesOf(status);
  const input = {
    records: parts.flatMap((part) => part.availability ?? []),
    events: mergeTimelines(parts),
    now,
    ...(since === undefined ? {} : { since }),
    ...month,
  };
  const wholes = measureServices(measuredServices(status), input);
  const named = new Set(wholes.map(({ resource }) => resource));
  const resources = [...services.keys()].filter((id) => !named.has(id)).map((id) => ({ id }));
  const measured = [...wholes, ...measure({ ...input, resources })];
  if (month !== undefined && measured.length === 0)
    throw new SystoleError('notFound', `the history has no resource that ran in ${values.month ?? ''}`);
  const [wanted] = positionals;
  // For a group, clone or bundle, also report on its members.
  const rows = measured.filter(
    ({ resource }) =>
      wanted === undefined ||
      resource === wanted ||
      services.get(resource)?.rows.some(({ id, within }) => id === wanted || within === wanted),
  );
  if (rows.length === 0 && wanted !== undefined) {
    const names = measured.map(({ resource }) => resource);
    const when = month === undefined ? '' : ' that ran in that month';
    throw new SystoleError('notFound', `there is no resource "${wanted}"${when}${didYouMean(wanted, names)}`);
  }
  const verdicts = target === undefined ? [] : rows.map((row) => verdictOn(row, target, since ?? month?.since));
  const gaps = new Set(
    rows.flatMap((row) => row.gaps ?? []).map(({ from, to }) => `${formatSpan(to - from)} from ${formatTime(from)}`),
  );
  if (gaps.size > 0) context.remark(`there is no data for ${[...gaps].join(', ')}`);
  const estimated = rows.flatMap(({ outages }) => outages).filter(({ isEstimated }) => isEstimated);
  for (const at of new Set(estimated.map(({ from }) => formatTime(from))))
    context.remark(`the start of the outage at ${at} is an estimate, because the cluster was down or had no quorum`);
  for (const text of uncountedDowntime(status)) context.remark(`warning: ${text}`);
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
      ...rows.map((row, index) => [
        row.removedAt === undefined ? row.resource : `${row.resource} (removed)`,
        row.measuredMs === 0 ? 'no data' : `${row.percent.toFixed(4)} %`,
        String(outageCount(row.outages)),
        formatSpan(row.downMs),
        row.meanRepairMs === undefined ? '-' : formatSpan(row.meanRepairMs),
        formatTime(row.since),
        verdicts[index] === undefined ? '' : verdictTexts[verdicts[index]],
      ]),
    ]),
  );
  // A service that is disabled and has never run has no target to meet.
  const isUnused = ({ resource, since: from }: Availability): boolean =>
    from === now && services.get(resource)?.state === 'unwanted';
  const hasFailed = rows.some(
    (row, index) => verdicts[index] === 'missed' || (verdicts[index] === 'unknown' && !isUnused(row)),
  );
  return hasFailed ? exitStatus.failed : exitStatus.done;
}

const verdictTexts = { met: 'met', missed: 'MISSED', partial: 'partial data', unknown: 'UNKNOWN' };
