/**
 * Asks systemd for the times of calendar events. It is only asked in UTC, because the machine may know a time zone by another name than
 * Node.js does, and because it handles daylight saving differently from cron.
 */
import { type AgentPlaces, baseEnvironment, describeProcessEnd } from '@systole/ra';
import { dueAfter } from './due-time.ts';
import type { RunCommand } from './unit-health-check.ts';

export interface Site {
  readonly run: RunCommand;
  readonly places: AgentPlaces;
}

const queryMs = 30_000;

/** Returns the output of one of systemd's programs. @throws Error if it fails. */
export async function askSystemd({ run, places }: Site, argv: readonly string[]): Promise<string> {
  const environment = { ...baseEnvironment(places), TZ: 'UTC' };
  const { outcome, stdout, stderr } = await run({ argv: ['/usr/bin/env', ...argv], environment, stdin: '' }, queryMs);
  if (outcome.type === 'exited' && outcome.code === 0) return stdout;
  throw new Error(`${argv[0]}: ${stderr.trim() || describeProcessEnd(outcome)}`);
}

/** The times in UTC that systemd has printed, in seconds since the Unix epoch. */
export const timesIn = (text: string): readonly number[] =>
  [...text.matchAll(/(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) UTC$/gm)].map(
    ([, day, time]) => Date.parse(`${day}T${time}Z`) / 1000,
  );

/** Separates an event from the time zone that it may end with. An abbreviation, such as CEST, can only be that of the local zone. */
function withZone(schedule: string, local: string): { readonly event: string; readonly zone: string } {
  const [, event = schedule, zone] = /^(.*\S)\s+([a-z][\w+/-]*)\s*$/i.exec(schedule) ?? [];
  if (/^\s*@/.test(event) || zone?.toUpperCase() === 'UTC') return { event, zone: 'UTC' };
  return { event, zone: zone === undefined || isLocalAbbreviation(zone) ? local : zone };
}

/** These few are also the names of zones. */
const isLocalAbbreviation = (word: string): boolean =>
  /^[A-Z]{3,5}$/.test(word) && !/^(?:[CEMW]ET|GMT|PRC|ROC|ROK|UCT)$/.test(word);

/** @throws Error unless systemd prints a time or the word `never`. */
async function analyze(site: Site, event: string, after: number) {
  // Fractions of a second are not printed, so the search begins at the end of this second.
  const text = await askSystemd(site, ['systemd-analyze', 'calendar', `--base-time=@${after}.999999`, '--', event]);
  const [, answer = ''] = /^ *Next elapse: (.*)$/m.exec(text) ?? [];
  const [, hour, minute = ''] = /^ *Normalized form: .* ([^\s:]+):([^\s:]+):/m.exec(text) ?? [];
  const [next] = timesIn(answer);
  if (hour === undefined || (next === undefined && answer !== 'never'))
    throw new Error(`cannot parse the output of systemd-analyze calendar: ${JSON.stringify(text)}`);
  return { next, isPeriodic: [hour, minute].some((field) => /^(?:\*|00\/\d+)$/.test(field)) };
}

/** The first time after `after` that matches one of the events. Undefined if there is none. */
export async function nextCalendarTime(
  site: Site,
  schedules: readonly string[],
  timeZone: string,
  after: number,
): Promise<number | undefined> {
  const times: number[] = [];
  for (const schedule of schedules) {
    const { event, zone } = withZone(schedule, timeZone);
    const inUtc = await analyze(site, event, after);
    const next = async (reading: number): Promise<number | undefined> => (await analyze(site, event, reading)).next;
    const time = zone === 'UTC' ? inUtc.next : await dueAfter({ isPeriodic: inUtc.isPeriodic, next }, zone, after);
    if (time !== undefined) times.push(time);
  }
  return times.length === 0 ? undefined : Math.min(...times);
}
