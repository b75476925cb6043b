/** Validates messages from other fencers before they are processed. */
import { fail, ok, type Result } from '@systole/kernel';
import { Ajv } from 'ajv';
import { type TProperties, type TSchema, Type } from 'typebox';
import type { FencingEvent } from './fencing-event.ts';
import { fenceActions, type FencerMessage, fenceOutcomes, listLengthMax, powerStates } from './message.ts';
import { deviceRecordStates, powerOnStates } from './records.ts';

const text = Type.String({ maxLength: 4096 });
const flag = Type.Boolean();
const whole = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const list = (item: TSchema): TSchema => Type.Array(item, { maxItems: listLengthMax });
const oneOf = (words: readonly string[]): TSchema => Type.Enum([...words]);
const object = (fields: TProperties): TSchema => Type.Object(fields, { additionalProperties: false });

const action = oneOf(fenceActions);

const event = object({
  id: text,
  target: text,
  action,
  state: oneOf(['pending', 'ok', 'failed'] satisfies readonly FencingEvent['state'][]),
  outcome: Type.Optional(oneOf(fenceOutcomes)),
  devices: list(text),
  executor: Type.Optional(text),
  originator: text,
  client: text,
  startedAt: whole,
  endedAt: Type.Optional(whole),
  reason: text,
  setbacks: Type.Optional(list(text)),
});

const offered = object({
  id: text,
  isVerified: flag,
  isUnfencing: flag,
  timeoutMs: object({ off: Type.Optional(whole), reboot: Type.Optional(whole), on: Type.Optional(whole) }),
  delayMs: whole,
  supports: list(action),
  isRebootOff: flag,
});

const powerOn = object({
  id: text,
  operation: text,
  target: text,
  device: text,
  isPartial: flag,
  state: oneOf(powerOnStates),
  owner: text,
  takeovers: whole,
  at: whole,
  reason: text,
});

const deviceRecord = object({
  target: text,
  device: text,
  serial: whole,
  state: oneOf(deviceRecordStates),
  boot: text,
  cutsPower: flag,
  digest: text,
  outletDigest: text,
  at: whole,
  provenAt: Type.Optional(whole),
});

const kinds: Readonly<Record<FencerMessage['kind'], TProperties>> = {
  query: { operation: text, target: text, action, timeoutMs: whole, allowsSelf: flag },
  queryAnswer: { operation: text, devices: list(offered) },
  perform: {
    operation: text,
    step: whole,
    target: text,
    action,
    device: text,
    timeoutMs: whole,
    delayMs: Type.Integer({ minimum: -1, maximum: Number.MAX_SAFE_INTEGER }),
    completes: flag,
  },
  performed: { operation: text, step: whole, outcome: oneOf(['ok', 'failed', 'timedOut']), reason: text },
  announcement: { event },
  history: { wantsAnswer: flag, events: list(event) },
  historyCleaned: { target: Type.Optional(text) },
  resetYourself: { reason: text },
  powerQuery: { operation: text, target: text, device: text, timeoutMs: whole },
  powerAnswer: { operation: text, device: text, state: oneOf(powerStates) },
  poweredOff: { target: text, devices: list(text) },
  records: { boot: Type.Optional(text), powerOns: list(powerOn), devices: list(deviceRecord) },
};

const ajv = new Ajv({ allErrors: false });
const validators = new Map(
  Object.entries(kinds).map(([kind, fields]) => [kind, ajv.compile(object({ kind: text, ...fields }))]),
);

export function checkMessage(value: unknown): Result<FencerMessage, string> {
  const kind = typeof value === 'object' && value !== null && 'kind' in value ? value.kind : undefined;
  const validate = typeof kind === 'string' ? validators.get(kind) : undefined;
  if (validate === undefined) return fail('unknown kind of fencer message');
  if (validate(value)) return ok(value as FencerMessage);
  return fail(`invalid or missing fields in a "${String(kind)}" message: ${ajv.errorsText(validate.errors)}`);
}

/** Returns the fencing event in an announcement, or undefined for any other message. */
export function announcedFencing(value: unknown): FencingEvent | undefined {
  const checked = checkMessage(value);
  return checked.ok && checked.value.kind === 'announcement' ? checked.value.event : undefined;
}
