/** Turns a notification into events for PagerDuty's Events API v2, where every trigger with a new key pages someone. */
import type { AlertMessage } from '@systole/alerts/message-text';
import type { AlertJob } from './job.ts';
import { truncated } from './truncated.ts';

type Event = AlertMessage['events'][number];

const summaryMax = 1024;
/** Each trigger and resolution is a request, and PagerDuty accepts about 120 a minute. Further problems share one incident. */
const triggersMax = 10;
const resolutionsMax = 40;

/** The requests, in order. A message that is sent again has the same keys, so it opens no second incident. */
export function pagerDutyEvents({ message, settings }: AlertJob): readonly object[] {
  const routingKey = settings.get('routing_key');
  if (routingKey === undefined) throw new Error('format=pagerduty requires the attribute routing_key');
  const request = (action: 'trigger' | 'resolve', key: string | undefined): object => ({
    routing_key: routingKey,
    event_action: action,
    ...(key === undefined ? {} : { dedup_key: `systole/${message.cluster}/${key}` }),
  });
  const trigger = (key: string | undefined, events: readonly Event[]): object => {
    const [worst] = bySeverity(events);
    return {
      ...request('trigger', key),
      payload: {
        summary: truncated(worst === undefined ? message.subject : `${message.cluster}: ${worst.text}`, summaryMax),
        source: message.node,
        group: message.cluster,
        severity: worst?.level ?? 'info',
        custom_details: { text: message.text },
      },
    };
  };
  // Only a test notification has no events, and its purpose is to page.
  if (message.events.length === 0) return [trigger(undefined, [])];

  const bad = message.events.filter(({ level }) => level !== 'info');
  const problems = [...new Set(bySeverity(bad).flatMap(({ problem }) => problem ?? []))].slice(0, triggersMax);
  const others = bad.filter(({ problem }) => problem === undefined || !problems.includes(problem));
  const resolved = new Set<string>();
  for (const { problem, resolves = [] } of message.events) {
    if (problem !== undefined) resolved.delete(problem);
    for (const key of resolves) resolved.add(key);
  }
  const eventsOf = (key: string): readonly Event[] => bad.filter(({ problem }) => problem === key);
  return [
    ...problems.map((key) => trigger(key, eventsOf(key))),
    ...(others.length === 0 ? [] : [trigger(others[0]?.id, others)]),
    ...[...resolved].slice(0, resolutionsMax).map((key) => request('resolve', key)),
  ];
}

const bySeverity = (events: readonly Event[]): readonly Event[] =>
  events.toSorted((a, b) => Number(b.level === 'error') - Number(a.level === 'error'));
