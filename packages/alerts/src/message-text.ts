/**
 * A message to people, from all that has happened since the last one: what, why, and what to do. What went well is told in a
 * line for each node, so that a failover of many resources is read at a glance.
 */
import { diskHealthAttribute } from '@systole/crm';
import { type Cib, fencingFailures, whyNotFenced } from '@systole/cib';
import { leadsToFencing, notedCause } from '@systole/crm';
import { outcomeInWords, printable, sh } from '@systole/kernel';
import { eventInWords } from './event-words.ts';
import type { TellableEvent } from './tellable-event.ts';

/** What is sent; a webhook gets it as it is. Fields are only ever added. */
export interface AlertMessage {
  readonly format: 'systole-alert/1';
  readonly cluster: string;
  /** The node that tells. */
  readonly node: string;
  /** In one line. */
  readonly subject: string;
  /** All of it, for people. */
  readonly text: string;
  readonly events: readonly AlertMessageEvent[];
  /** Events that are not among them. */
  readonly omitted: number;
}

type Level = 'error' | 'warning' | 'info';

interface AlertMessageEvent {
  /** The same wherever it is told, and if it is told again. */
  readonly id: string;
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly kind: TellableEvent['kind'];
  readonly node: string;
  readonly resource?: string;
  readonly level: Level;
  readonly text: string;
  /** What to do, where there is something. */
  readonly advice?: string;
}

export interface MessageContext {
  readonly cluster: string;
  readonly node: string;
  readonly hasQuorum: boolean;
  /** Events that were dropped before. */
  readonly omittedCount: number;
  readonly cib: Cib;
}

/** So many lines are told, the worst first of all. */
const linesMax = 20;
/** So many names are in one line. */
const namesMax = 8;
/** So many events are in a message beside its text. */
const eventsMax = 200;

const urgency: Readonly<Record<Level, number>> = { error: 0, warning: 1, info: 2 };

export function composeMessage(events: readonly TellableEvent[], context: MessageContext): AlertMessage {
  const { cluster, node, hasQuorum, omittedCount } = context;
  const told = events.map((event) => describe(event, context));
  const lines = [...(hasQuorum ? [] : [noQuorum(node)]), ...inLines(events, told)];
  const worst = lines.toSorted((a, b) => urgency[a.level] - urgency[b.level]);
  const shown = new Set(worst.slice(0, linesMax));
  const hidden = lines.length - shown.size;
  const [first] = worst;
  const more = lines.length > 1 ? ` (and ${lines.length - 1} more)` : '';
  const left = [
    ...(hidden === 0 ? [] : [`… and ${hidden} more lines: systole history events 1h`]),
    ...(omittedCount === 0 ? [] : [`${omittedCount} earlier events are not told: too many waited`]),
  ];
  return {
    format: 'systole-alert/1',
    cluster,
    node,
    subject: `${cluster}: ${first?.text ?? ''}${more}`,
    text: [...lines.filter((line) => shown.has(line)).map(lineText), ...left].join('\n'),
    events: told.slice(-eventsMax),
    omitted: omittedCount + Math.max(0, told.length - eventsMax),
  };
}

type Line = Pick<AlertMessageEvent, 'level' | 'text' | 'advice'>;

const lineText = ({ text, advice }: Line): string => (advice === undefined ? text : `${text}\n  → ${advice}`);

const noQuorum = (node: string): Line => ({
  level: 'error',
  text: `${node} and the nodes that it hears have no quorum: they start nothing`,
  advice: 'look at the other nodes and the network between: systole quorum status',
});

const done: Readonly<Record<string, string>> = {
  start: 'started on',
  stop: 'stopped on',
  promote: 'promoted on',
  demote: 'demoted on',
  migrate_to: 'migrated from',
  migrate_from: 'arrived on',
};

/** In the order in which things happened. What went well stands where the first of its kind did. */
function inLines(events: readonly TellableEvent[], told: readonly AlertMessageEvent[]): readonly Line[] {
  const lines: (Line | { readonly title: string; readonly names: Set<string> })[] = [];
  const groups = new Map<string, Set<string>>();
  for (const [index, event] of events.entries()) {
    const line = told[index];
    if (line === undefined) continue;
    if (event.kind !== 'resource' || !event.hasSucceeded) {
      // A monitor that goes on failing is told once.
      if (!lines.some((earlier) => 'text' in earlier && earlier.text === line.text)) lines.push(line);
      continue;
    }
    const title = `${done[event.record.operation] ?? event.record.operation} ${event.node}`;
    const names = groups.get(title) ?? new Set<string>();
    if (names.size === 0) lines.push({ title, names });
    groups.set(title, names.add(event.resource));
  }
  return lines.map((line) =>
    'text' in line ? line : { level: 'info', text: `${line.title}: ${listed([...line.names])}` },
  );
}

const listed = (names: readonly string[]): string =>
  names.length <= namesMax
    ? names.join(', ')
    : `${names.slice(0, namesMax).join(', ')} and ${names.length - namesMax} more`;

function describe(event: TellableEvent, context: MessageContext): AlertMessageEvent {
  const { id, at, kind, node } = event;
  const { text, ...more } = lineOf(event, context);
  const resource = 'resource' in event ? { resource: event.resource } : {};
  return { id, at, kind, node, ...resource, text: printable(text), ...more };
}

function lineOf(event: TellableEvent, { cib, hasQuorum }: MessageContext): Line {
  const { node } = event;
  switch (event.kind) {
    case 'node': {
      if (event.state !== 'lost') return { level: 'info', text: eventInWords(event) };
      const why = event.reason === undefined ? '' : `: ${event.reason}`;
      const next = hasQuorum ? 'what it ran starts elsewhere once it is certainly off; ' : '';
      const advice = `${next}what came of it: ${sh`systole history node ${node}`}`;
      return { level: 'warning', text: `${node} is lost${why}`, advice };
    }
    case 'fencing': {
      const { action, state, devices, startedAt, reason } = event.fencing;
      if (action === 'on') return { level: state === 'ok' ? 'info' : 'error', text: eventInWords(event) };
      const cause = notedCause(cib, node, startedAt);
      const because = cause === undefined ? '' : `, because ${cause}`;
      if (state === 'ok') {
        const by = devices.length === 0 ? '' : ` by ${devices.join(', ')}`;
        return {
          level: 'warning',
          text: `${node} was fenced (${action})${by}${because}`,
          advice: `if it does not come back: look at its console, then systole cluster start there`,
        };
      }
      return {
        level: 'error',
        text: `fencing of ${node} (${action}) failed: ${reason}; its resources are not recovered before that`,
        advice: `systole stonith test DEVICE; if ${node} is certainly off: ${sh`systole node clearstate ${node}`}`,
      };
    }
    case 'resource': {
      const { resource, record, hasSucceeded } = event;
      if (hasSucceeded)
        return { level: 'info', text: `${resource} ${done[record.operation] ?? record.operation} ${node}` };
      const withheld = whyNotFenced(fencingFailures(cib), resource, node);
      if (withheld !== undefined && leadsToFencing(record)) {
        return {
          level: 'error',
          text: `${resource} is blocked on ${node}: its ${record.operation} failed: ${outcomeInWords(record)}; ${node} is not fenced, because ${withheld}`,
          advice: `fix its configuration or stop it by hand, then: ${sh`systole resource cleanup ${resource} ${node}`}`,
        };
      }
      const isFatal = record.operation === 'stop';
      return {
        level: isFatal ? 'error' : 'warning',
        text: `${record.operation} of ${resource} on ${node} failed: ${outcomeInWords(record)}`,
        advice: `what became of it: ${sh`systole explain ${resource}`}; when the cause is mended: ${sh`systole resource cleanup ${resource} ${node}`}`,
      };
    }
    case 'outage':
      return event.isOver
        ? { level: 'info', text: eventInWords(event) }
        : { level: 'error', text: eventInWords(event), advice: `why: systole explain ${event.resource}` };
    case 'attribute':
      if (event.name === diskHealthAttribute && event.value !== null)
        return { level: 'warning', text: eventInWords(event), advice: 'what to do: systole status' };
      return { level: 'info', text: eventInWords(event) };
  }
}
