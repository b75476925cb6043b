/**
 * Composes a notification from the events since the previous one: what happened, why, and what to do. Successful
 * operations are grouped into one line per node, so that a failover of many resources stays readable.
 */
import type { ResourceNames } from '@systole/api/resource-names';
import { leadsToFencing, notedCause } from '@systole/crm';
import { type Cib, commandFor, fencingFailures, plainIds, reachabilityIn, whyNotFenced } from '@systole/cib';
import {
  byDevices,
  confirmedManually,
  declaredDown,
  defined,
  describeOutcome,
  isOnlyByWatchdog,
  printable,
  sh,
  withAdvice,
} from '@systole/kernel';
import { attributeProblem } from './attribute-problems.ts';
import type { AlertsOptions } from './context.ts';
import { describeEvent, reachabilityChange, resourceChange } from './describe-event.ts';
import { isFenceDevice, type NotifiableEvent } from './notifiable-event.ts';
import { outdatedEvents, overtakenEvents, type Problems } from './overtaken-events.ts';

/** A notification. JSON webhooks receive this object unchanged, so fields may be added but never removed. */
export interface AlertMessage {
  readonly format: 'systole-alert/1';
  readonly cluster: string;
  /** The node that sends the notification. */
  readonly node: string;
  /** One-line summary. */
  readonly subject: string;
  /** The full human-readable text. */
  readonly text: string;
  readonly events: readonly AlertMessageEvent[];
  /** Number of events left out of `events`. */
  readonly omitted: number;
}

type Level = 'error' | 'warning' | 'info';

interface AlertMessageEvent extends Problems {
  /** Stable across senders and redeliveries, so that receivers can deduplicate. */
  readonly id: string;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
  readonly kind: NotifiableEvent['kind'];
  readonly node: string;
  readonly resource?: string;
  readonly level: Level;
  readonly text: string;
  /** Suggested action, if there is one. */
  readonly advice?: string;
}

export interface MessageContext {
  readonly cluster: string;
  readonly node: string;
  readonly hasQuorum: boolean;
  /** Number of events that were dropped from the queue. */
  readonly omittedCount: number;
  readonly cib: Cib;
  readonly incidentOf?: AlertsOptions['incidentOf'] | undefined;
  readonly names?: ResourceNames | undefined;
}

/** Maximum number of lines in the text. The most severe are kept. */
const linesMax = 20;
/** Maximum number of resource names in one line. */
const namesMax = 8;
/** Maximum length of a message's `events` list. */
const eventsMax = 200;

const urgency: Readonly<Record<Level, number>> = { error: 0, warning: 1, info: 2 };

export function composeMessage(events: readonly NotifiableEvent[], context: MessageContext): AlertMessage {
  const { cluster, node, hasQuorum, omittedCount } = context;
  const overtaken = overtakenEvents(events, problemsOf);
  const outdated = outdatedEvents(events, problemsOf);
  const all = events.map((event) => {
    const { advice, ...line } = describe(event, context);
    return { event, line: { ...line, ...defined({ advice: outdated.has(event) ? undefined : advice }) } };
  });
  // A receiver must not page for a problem that is already over.
  const described = all.map(({ event, line }) => (overtaken.has(event) ? { ...line, level: 'info' as const } : line));
  const remaining = all.filter(({ event }) => !overtaken.has(event));
  const lines = [...(hasQuorum ? [] : [noQuorum(node)]), ...inLines(remaining.length > 0 ? remaining : all, context)];
  const worst = lines.toSorted((a, b) => urgency[a.level] - urgency[b.level]);
  const shown = new Set(worst.slice(0, linesMax));
  const hidden = lines.length - shown.size;
  const [first] = worst;
  const more = lines.length > 1 ? ` (and ${lines.length - 1} more)` : '';
  const left = [
    ...(hidden === 0 ? [] : [`… and ${hidden} more lines: systole history events 1h`]),
    ...(omittedCount === 0 ? [] : [`${omittedCount} earlier events were dropped: the queue was full`]),
  ];
  return {
    format: 'systole-alert/1',
    cluster,
    node,
    subject: `${cluster}: ${first?.text ?? ''}${more}`,
    text: [...lines.filter((line) => shown.has(line)).map(withAdvice), ...left].join('\n'),
    events: described.slice(-eventsMax),
    omitted: omittedCount + Math.max(0, described.length - eventsMax),
  };
}

type Line = Pick<AlertMessageEvent, 'level' | 'text' | 'advice'>;

const noQuorum = (node: string): Line => ({
  level: 'error',
  text: `the partition of ${node} has no quorum and will not start any resources`,
  advice: 'check the other nodes and the network between them: systole quorum status',
});

const done: Readonly<Record<string, string>> = {
  start: 'started on',
  stop: 'stopped on',
  promote: 'promoted on',
  demote: 'demoted on',
  migrate_to: 'migrated from',
  migrate_from: 'arrived on',
};

const doneToData: Readonly<Record<string, string>> = {
  start: 'replication started on',
  stop: 'replication stopped on',
  promote: 'mounted on',
  demote: 'unmounted on',
};

/** `started on n1`. */
function successOf(
  { resource, node, isRecovery, record: { operation } }: Extract<NotifiableEvent, { kind: 'resource' }>,
  names: ResourceNames,
): string {
  const phrases = names.partOf(resource)?.kind === 'data' ? doneToData : done;
  if (isRecovery === true && phrases === done) return `running again on ${node}`;
  return `${phrases[operation] ?? operation} ${node}`;
}

/** Builds the lines in chronological order. A group of successful operations takes the position of its first member. */
function inLines(
  events: readonly { readonly event: NotifiableEvent; readonly line: Line }[],
  { names = plainIds }: MessageContext,
): readonly Line[] {
  const lines: (Line | { readonly title: string; readonly ids: Set<string> })[] = [];
  const groups = new Map<string, Set<string>>();
  for (const { event, line } of events) {
    if (event.kind !== 'resource' || !event.hasSucceeded) {
      // A monitor that fails repeatedly is listed once.
      if (!lines.some((earlier) => 'text' in earlier && earlier.text === line.text)) lines.push(line);
      continue;
    }
    const title = successOf(event, names);
    const ids = groups.get(title) ?? new Set<string>();
    if (ids.size === 0) lines.push({ title, ids });
    groups.set(title, ids.add(event.resource));
  }
  return lines.map((line) =>
    'text' in line ? line : { level: 'info', text: `${line.title}: ${listed(names.all([...line.ids]))}` },
  );
}

const listed = (names: readonly string[]): string =>
  names.length <= namesMax
    ? names.join(', ')
    : `${names.slice(0, namesMax).join(', ')} and ${names.length - namesMax} more`;

function describe(event: NotifiableEvent, context: MessageContext): AlertMessageEvent {
  const { id, at, kind, node } = event;
  const { text, ...more } = lineOf(event, context);
  const resource = defined({
    resource:
      'resource' in event
        ? event.resource
        : event.kind === 'procedure'
          ? event.outcome.service
          : resourceChange(event)?.resource,
  });
  return { id, at, kind, node, ...resource, text: printable(text), ...more, ...problemsOf(event) };
}

function problemsOf(event: NotifiableEvent): Problems {
  const [lost, unfenced] = [`node/${event.node}`, `fencing/${event.node}`];
  const lasting = (key: string, isOver: boolean) => (isOver ? { resolves: [key] } : { problem: key });
  const problem = attributeProblem(event);
  if (problem !== undefined) return lasting(problem.key, problem.isOver);
  const access = reachabilityChange(event);
  if (access !== undefined) return lasting(`unreachable/${access.resource}/${event.node}`, access.isOver);
  switch (event.kind) {
    case 'node':
      if (event.state === 'left') return {};
      return event.state === 'lost' ? { problem: lost } : { resolves: [lost, unfenced] };
    case 'fencing':
      if (event.fencing.action === 'on') return {};
      return event.fencing.state === 'ok' ? { problem: lost, resolves: [unfenced] } : { problem: unfenced };
    case 'outage':
      return lasting(`outage/${event.resource}`, event.isOver);
    case 'procedure': {
      const { id, result } = event.outcome;
      return result === 'cancelled' ? {} : lasting(`procedure/${id}`, result === 'succeeded');
    }
    case 'attribute':
    case 'resource':
      return {};
  }
}

function lineOf(event: NotifiableEvent, { cib, hasQuorum, incidentOf, names = plainIds }: MessageContext): Line {
  const { node } = event;
  const access = reachabilityChange(event);
  if (access?.isOver === false) {
    const verdict = reachabilityIn(cib).find((one) => one.service === access.resource && one.node === node);
    const isOutage = verdict?.state === 'unreachable' && verdict.isOutage === true;
    return { level: isOutage ? 'error' : 'warning', text: access.text, advice: 'for details: systole status' };
  }
  switch (event.kind) {
    case 'node': {
      if (event.state !== 'lost') return { level: 'info', text: describeEvent(event) };
      const why = event.reason === undefined ? '' : `: ${event.reason}`;
      const next = hasQuorum ? 'its resources will start elsewhere once it is confirmed to be down; ' : '';
      const advice = `${next}for details: ${sh`systole history node ${node}`}`;
      const resources = (event.resources ?? []).filter((id) => !isFenceDevice(cib.configuration, id));
      const services = [...new Set(resources.map((id) => names.serviceOf(id)))];
      const affected = services.length === 0 ? '' : `; it was running ${listed(services)}`;
      return { level: 'warning', text: `${node} is lost${why}${affected}`, advice };
    }
    case 'fencing': {
      const { action, state, devices, startedAt, reason } = event.fencing;
      if (action === 'on') return { level: state === 'ok' ? 'info' : 'error', text: describeEvent(event) };
      const cause = notedCause(cib, node, startedAt);
      const because = cause === undefined ? '' : `, because ${cause}`;
      if (state === 'ok') {
        const what = isOnlyByWatchdog(devices) ? declaredDown : `fenced (${action})${byDevices(devices)}`;
        return {
          level: 'warning',
          text: devices.includes(confirmedManually)
            ? `an operator confirmed that ${node} is down`
            : `${node} was ${what}${because}`,
          advice: 'if it does not rejoin, check its console, then run systole cluster start on it',
        };
      }
      return {
        level: 'error',
        text: `fencing of ${node} (${action}) failed: ${reason}; its resources cannot be recovered until it is fenced`,
        advice: `systole stonith test DEVICE; if you are certain that ${node} is powered off: ${sh`systole node clearstate ${node}`}`,
      };
    }
    case 'resource': {
      const { resource, record, hasSucceeded } = event;
      const name = names.of(resource);
      if (hasSucceeded) return { level: 'info', text: `${name} ${successOf(event, names)}` };
      const operation = names.operation(resource, record.operation);
      const cleanUp = commandFor(names, 'cleanup', resource, node);
      const withheld = whyNotFenced(fencingFailures(cib), resource, node);
      if (withheld !== undefined && leadsToFencing(record)) {
        return {
          level: 'error',
          text: `${name} is blocked on ${node}: its ${operation} failed: ${describeOutcome(record)}; ${node} is not fenced, because ${withheld}`,
          advice: `fix the cause or stop it manually, then run: ${cleanUp}`,
        };
      }
      const isFatal = record.operation === 'stop';
      return {
        level: isFatal ? 'error' : 'warning',
        text: `${operation} of ${name} on ${node} failed: ${describeOutcome(record)}`,
        advice: `for details: ${sh`systole explain ${names.serviceOf(resource)}`}; after fixing the cause: ${cleanUp}`,
      };
    }
    case 'outage': {
      const text = describeEvent(event, names);
      if (event.isOver) return { level: 'info', text };
      const incident = incidentOf?.(event.resource);
      if (incident === undefined)
        return {
          level: 'error',
          text,
          advice: `for details: ${sh`systole explain ${names.serviceOf(event.resource)}`}`,
        };
      const { title, reason, details, next, resources } = incident;
      // The incident may be about another resource, on which this one depends.
      const why = resources[0] === event.resource ? [reason] : [[title, reason].filter(Boolean).join(': ')];
      const cause = [...why, ...details].filter((part) => part !== undefined).join('; ');
      return {
        level: 'error',
        text: cause === '' ? text : `${text}: ${cause}`,
        ...defined({ advice: next === undefined ? next : printable(next) }),
      };
    }
    case 'procedure': {
      const { result, service } = event.outcome;
      const text = describeEvent(event);
      if (result === 'succeeded' || result === 'cancelled') return { level: 'info', text };
      const command = service === undefined ? sh`systole history node ${node}` : sh`systole service show ${service}`;
      return { level: result === 'failed' ? 'error' : 'warning', text, advice: `for details: ${command}` };
    }
    case 'attribute': {
      const text = describeEvent(event, names);
      const problem = attributeProblem(event);
      if (problem === undefined || problem.isOver) return { level: 'info', text };
      return { level: problem.isWeakness ? 'warning' : 'error', text, ...defined({ advice: problem.advice }) };
    }
  }
}
