/**
 * What a member and the executor of a remote node say to each other over their link, as JSON. Times are durations: the two
 * have no clock in common. `docs/design/protocol.md` has the same as a table.
 */
import type { ResourceHistory } from '@systole/cib';
import { checkMessage, type Relayed, type RemoteOrder } from '@systole/crm';
import { byNumber, fail, ok, type Result } from '@systole/kernel';
import { Ajv } from 'ajv';
import { type Static, Type } from 'typebox';

export const remoteProtocol = 1;

/** Who hears nothing for so long takes the link for dead. */
export const silenceMs = 5000;
export const pingEveryMs = 1000;

/** What a remote node tells of operations. */
export type Told = Exclude<Relayed['message'], { type: 'join' | 'refused' }>;
export interface NumberedTold {
  readonly number: number;
  readonly message: Told;
}

const text = Type.String({ maxLength: 4096 });

// A later release may say more: further properties are let through.
const fromMember = {
  /** Takes the node. `previous`: the term that it was known to obey last. */
  hello: Type.Object({
    type: Type.Literal('hello'),
    protocol: Type.Integer(),
    node: text,
    by: text,
    term: text,
    previous: Type.Optional(text),
  }),
  /** Asks who has it, and takes nothing. */
  look: Type.Object({ type: Type.Literal('look'), protocol: Type.Integer(), node: text }),
  order: Type.Object({ type: Type.Literal('order'), order: Type.Object({ type: text }) }),
  /** All members know what was told up to this number. */
  ack: Type.Object({ type: Type.Literal('ack'), number: Type.Integer({ minimum: 0 }) }),
  said: Type.Object({ type: Type.Literal('said'), id: text, answer: Type.Unknown() }),
  ping: Type.Object({ type: Type.Literal('ping') }),
  /** Ends the link in order; nothing stops. */
  bye: Type.Object({ type: Type.Literal('bye'), reason: text }),
} as const;

const fromRemote = {
  welcome: Type.Object({
    type: Type.Literal('welcome'),
    protocol: Type.Integer(),
    /** Grows with each run of the executor. */
    incarnation: Type.Integer({ minimum: 0 }),
    /** Of the last thing that it has told. */
    number: Type.Integer({ minimum: 0 }),
    history: Type.Array(Type.Object({ id: text, agent: Type.Object({}), operations: Type.Array(Type.Object({})) })),
    attributes: Type.Record(text, Type.String()),
    /** Operations that wait or are under way. */
    underWay: Type.Array(text),
    /** What has been told and not acknowledged. */
    untold: Type.Array(Type.Object({ number: Type.Integer(), message: Type.Object({ type: text }) })),
  }),
  held: Type.Object({
    type: Type.Literal('held'),
    by: text,
    term: text,
    heardMs: Type.Number(),
    reason: Type.Optional(text),
  }),
  told: Type.Object({
    type: Type.Literal('told'),
    number: Type.Integer({ minimum: 1 }),
    message: Type.Object({ type: text }),
  }),
  ask: Type.Object({ type: Type.Literal('ask'), id: text, call: Type.Unknown() }),
  ping: Type.Object({ type: Type.Literal('ping') }),
} as const;

type Shape<Message, Fields> = Omit<Message, keyof Fields> & Fields;

export type FromMember =
  | Static<(typeof fromMember)['hello' | 'look' | 'ack' | 'said' | 'ping' | 'bye']>
  | Shape<Static<typeof fromMember.order>, { readonly order: RemoteOrder }>;

export type FromRemote =
  | Static<(typeof fromRemote)['held' | 'ask' | 'ping']>
  | Shape<
      Static<typeof fromRemote.welcome>,
      { readonly history: readonly ResourceHistory[]; readonly untold: readonly NumberedTold[] }
    >
  | Shape<Static<typeof fromRemote.told>, { readonly message: Told }>;

export type Welcome = Extract<FromRemote, { type: 'welcome' }>;

const ajv = new Ajv({ allErrors: false });

/** A shape is compiled for the first message that needs it: that takes long, and most clusters have no remote nodes. */
function check(message: unknown, shapes: Readonly<Record<string, object>>): Result<{ readonly type: string }, string> {
  const type = typeof message === 'object' && message !== null && 'type' in message ? message.type : undefined;
  const shape = typeof type === 'string' && Object.hasOwn(shapes, type) ? shapes[type] : undefined;
  if (shape === undefined) return fail(`unknown message ${JSON.stringify(type)?.slice(0, 80)}`);
  return ajv.validate(shape, message)
    ? ok(message as { readonly type: string })
    : fail(`${String(type)}: ${ajv.errorsText()}`);
}

const orders: ReadonlySet<string> = new Set(['execute', 'cancel', 'markFailed', 'expectArrival', 'forget']);

export function checkFromMember(message: unknown): Result<FromMember, string> {
  const checked = check(message, fromMember);
  if (!checked.ok) return checked;
  const told = checked.value as FromMember;
  if (told.type === 'order' && !orders.has(told.order.type)) return fail(`unknown order ${told.order.type}`);
  return ok(told);
}

export function checkFromRemote(message: unknown): Result<FromRemote, string> {
  // An executor answers in the highest protocol that both speak, or else in its own.
  const { protocol } = (message ?? {}) as { readonly protocol?: unknown };
  if (typeof protocol === 'number' && protocol > remoteProtocol)
    return fail(`it speaks protocol ${protocol}, and this cluster ${remoteProtocol}: upgrade the members first`);
  const checked = check(message, fromRemote);
  if (!checked.ok) return checked;
  const told = checked.value as FromRemote;
  const inner =
    told.type === 'told' ? [told.message] : told.type === 'welcome' ? told.untold.map((one) => one.message) : [];
  for (const one of inner) {
    const sound = checkMessage(one);
    if (!sound.ok) return sound;
    if (!['result', 'cancelled', 'forgotten'].includes(one.type)) return fail(`a remote node tells no ${one.type}`);
  }
  return ok(told);
}

/** Terms are places in the agreed order, `VIEW.SEQUENCE`. */
export function compareTerms(a: string, b: string): number {
  const [view = 0, sequence = 0] = a.split('.').map(Number);
  const [otherView = 0, otherSequence = 0] = b.split('.').map(Number);
  return byNumber(view, otherView) || byNumber(sequence, otherSequence);
}
