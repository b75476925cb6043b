/** Observes the runs of the service that a timer unit starts. */
import { defined } from '@systole/kernel';
import type { Ending } from '@systole/services/jobs/records';
import type { Inspection, TimerReading } from '@systole/services/jobs/tend';
import { askSystemd, type Site, timesIn } from './calendar.ts';
import { endingProperties, hasFailedTest, skipped, unitEnding, valueIn } from './unit-ending.ts';

/** systemd logs these when a unit has become inactive. */
const endMessages = { succeeded: '7ad2d189f7e94e70a38c781354912448', failed: 'd9b373ed55a64feb8242e02dbe79a49c' };

const show = (site: Site, unit: string, properties: string): Promise<string> =>
  askSystemd(site, ['systemctl', 'show', `--property=${properties}`, '--', unit]);

/** A start that systemd skips has no invocation ID. */
const skippedPrefix = 'skipped-';

/** A run may still be open when the cluster takes over the timer's schedule, and the job then names the service itself. */
const serviceOf = async (site: Site, unit: string): Promise<string> =>
  unit.endsWith('.timer') ? valueIn(await show(site, unit, 'Unit'), 'Unit') : unit;

/** The calendar events in a timer's property `TimersCalendar`. */
export const schedulesIn = (shown: string): readonly string[] =>
  [...shown.matchAll(/OnCalendar=(.+?) ;/g)].map(([, schedule = '']) => schedule);

export async function readTimer(site: Site, timer: string): Promise<TimerReading> {
  const own = await show(site, timer, 'Unit,TimersCalendar,InactiveExitTimestamp,InactiveExitTimestampMonotonic');
  const schedules = schedulesIn(own);
  const service = await show(
    site,
    valueIn(own, 'Unit'),
    'InvocationID,InactiveExitTimestamp,InactiveExitTimestampMonotonic,ConditionResult,ConditionTimestamp,ConditionTimestampMonotonic',
  );
  const isSkipped = hasFailedTest(service, 'Condition');
  const beginning = isSkipped ? 'ConditionTimestamp' : 'InactiveExitTimestamp';
  const [monotonic, [startedAt]] = [valueIn(service, `${beginning}Monotonic`), timesIn(valueIn(service, beginning))];
  const id = isSkipped ? `${skippedPrefix}${monotonic}` : valueIn(service, 'InvocationID');
  const isCurrent =
    id !== '' && startedAt !== undefined && Number(monotonic) >= Number(valueIn(own, 'InactiveExitTimestampMonotonic'));
  return {
    schedules,
    ...defined({ activeSince: timesIn(valueIn(own, 'InactiveExitTimestamp'))[0] }),
    ...(isCurrent && { run: { id, startedAt } }),
  };
}

export async function triggerTimer(site: Site, timer: string): Promise<void> {
  await askSystemd(site, ['systemctl', 'start', '--no-block', '--', await serviceOf(site, timer)]);
}

/** systemd forgets a run when the next one begins, and when it unloads the unit. */
async function loggedEnding(site: Site, id: string): Promise<Omit<Ending, 'endedAt'>> {
  await askSystemd(site, ['journalctl', '--sync']);
  const matches = [`INVOCATION_ID=${id}`, ...Object.values(endMessages).map((one) => `MESSAGE_ID=${one}`)];
  const text = await askSystemd(site, [
    'journalctl',
    '--quiet',
    '--output=export',
    '--output-fields=MESSAGE_ID',
    ...matches,
  ]);
  if (text.includes(endMessages.succeeded)) return { result: 'succeeded' };
  return text.includes(endMessages.failed)
    ? { result: 'failed' }
    : { result: 'interrupted', cause: 'systemd has no record of its end' };
}

/** `now` is Unix time in seconds. */
export async function inspectTimerRun(site: Site, timer: string, id: string, now: number): Promise<Inspection> {
  const unit = await serviceOf(site, timer);
  if (id.startsWith(skippedPrefix)) return { state: 'ended', ending: { ...skipped(unit), endedAt: now } };
  const shown = await show(site, unit, `InvocationID,ActiveState,StateChangeTimestamp,${endingProperties}`);
  // A later start that was skipped keeps the ID.
  const isShown = valueIn(shown, 'InvocationID') === id && !hasFailedTest(shown, 'Condition');
  const isOver =
    ['inactive', 'failed'].includes(valueIn(shown, 'ActiveState')) || valueIn(shown, 'SubState') === 'exited';
  if (isShown && !isOver) return { state: 'running' };
  const ending = isShown ? unitEnding(unit, shown) : await loggedEnding(site, id);
  return { state: 'ended', ending: { ...ending, endedAt: (isShown ? timesIn(shown)[0] : undefined) ?? now } };
}
