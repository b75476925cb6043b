/** Validates messages from other fencers before they are processed. */
import { fail, ok, type Result } from '@systole/kernel';
import type { FencingEvent } from './fencing-event.ts';
import { fenceActions, type FencerMessage, fenceOutcomes, powerStates } from './message.ts';

/** Limits on list and string lengths. The largest valid message is a history of 500 events with their reasons. */
const listLengthMax = 500;
const textLengthMax = 4096;

type Check = (value: unknown) => boolean;
type Fields = Readonly<Record<string, Check>>;

const text: Check = (value) => typeof value === 'string' && value.length <= textLengthMax;
const flag: Check = (value) => typeof value === 'boolean';
const duration: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const delay: Check = (value) => value === -1 || duration(value);
const list =
  (item: Check): Check =>
  (value) =>
    Array.isArray(value) && value.length <= listLengthMax && value.every(item);
const oneOf =
  (words: readonly string[]): Check =>
  (value) =>
    typeof value === 'string' && words.includes(value);
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const object =
  (fields: Fields): Check =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(fields).every(([name, check]) => check((value as Record<string, unknown>)[name])) &&
    Object.keys(value).every((name) => name in fields);

const action = oneOf(fenceActions);

const event = object({
  id: text,
  target: text,
  action,
  state: oneOf(['pending', 'ok', 'failed'] satisfies readonly FencingEvent['state'][]),
  outcome: optional(oneOf(fenceOutcomes)),
  devices: list(text),
  executor: optional(text),
  originator: text,
  client: text,
  startedAt: duration,
  endedAt: optional(duration),
  reason: text,
  setbacks: optional(list(text)),
});

const offered = object({
  id: text,
  isVerified: flag,
  isUnfencing: flag,
  timeoutMs: object({ off: optional(duration), reboot: optional(duration), on: optional(duration) }),
  delayMs: duration,
  supports: list(action),
  isRebootOff: flag,
});

const kinds: Readonly<Record<FencerMessage['kind'], Check>> = {
  query: object({ kind: text, operation: text, target: text, action, timeoutMs: duration, allowsSelf: flag }),
  queryAnswer: object({ kind: text, operation: text, devices: list(offered) }),
  perform: object({
    kind: text,
    operation: text,
    step: duration,
    target: text,
    action,
    device: text,
    timeoutMs: duration,
    delayMs: delay,
    completes: flag,
  }),
  performed: object({
    kind: text,
    operation: text,
    step: duration,
    outcome: oneOf(['ok', 'failed', 'timedOut']),
    reason: text,
  }),
  announcement: object({ kind: text, event }),
  history: object({ kind: text, wantsAnswer: flag, events: list(event) }),
  historyCleaned: object({ kind: text, target: optional(text) }),
  resetYourself: object({ kind: text, reason: text }),
  powerQuery: object({ kind: text, operation: text, target: text, device: text, timeoutMs: duration }),
  powerAnswer: object({ kind: text, operation: text, device: text, state: oneOf(powerStates) }),
  poweredOff: object({ kind: text, target: text, devices: list(text) }),
};

export function checkMessage(value: unknown): Result<FencerMessage, string> {
  const kind = typeof value === 'object' && value !== null ? (value as { readonly kind?: unknown }).kind : undefined;
  if (typeof kind !== 'string' || !Object.hasOwn(kinds, kind)) return fail('unknown kind of fencer message');
  const isValid = kinds[kind as FencerMessage['kind']](value);
  return isValid ? ok(value as FencerMessage) : fail(`invalid or missing fields in a "${kind}" message`);
}

/** Returns the fencing event in an announcement, or undefined for any other message. */
export function announcedFencing(value: unknown): FencingEvent | undefined {
  const checked = checkMessage(value);
  return checked.ok && checked.value.kind === 'announcement' ? checked.value.event : undefined;
}
