/**
 * The JSON messages between a member and a remote node's executor. Times are durations, because the two have no common
 * clock. `docs/design/protocol.md` lists the messages in a table.
 */
import type { ResourceHistory } from '@systole/cib';
import { checkMessage, type Relayed, type RemoteCommand } from '@systole/crm';
import { byNumber, fail, ok, type Result } from '@systole/kernel';
import { Ajv } from 'ajv';
import { type Static, Type } from 'typebox';

export const remoteProtocol = 1;

/** A link is considered dead after this long without a message. */
export const silenceMs = 5000;
export const pingEveryMs = 1000;
/** How long either end waits for a peer whose machine is up, but whose process is busy or restarting. */
export const busyTimeoutMs = 10_000;

/** An operation result that a remote node reports. */
export type OperationReport = Exclude<Relayed['message'], { type: 'join' | 'refused' }>;
export interface NumberedReport {
  readonly number: number;
  readonly message: OperationReport;
}

const text = Type.String({ maxLength: 4096 });

// Unknown properties are allowed, so that later releases can add some.
const fromMember = {
  /** Requests to become the node's holder. `previous` is the last term known to the sender. */
  hello: Type.Object({
    type: Type.Literal('hello'),
    protocol: Type.Integer(),
    node: text,
    by: text,
    term: text,
    previous: Type.Optional(text),
  }),
  /** Asks for the current holder without taking the node over. */
  look: Type.Object({ type: Type.Literal('look'), protocol: Type.Integer(), node: text }),
  order: Type.Object({ type: Type.Literal('order'), order: Type.Object({ type: text }) }),
  /** Confirms that all members have received the reports up to this number. */
  ack: Type.Object({ type: Type.Literal('ack'), number: Type.Integer({ minimum: 0 }) }),
  said: Type.Object({ type: Type.Literal('said'), id: text, answer: Type.Unknown() }),
  ping: Type.Object({ type: Type.Literal('ping') }),
  /** Closes the link gracefully. Services keep running. */
  bye: Type.Object({ type: Type.Literal('bye'), reason: text }),
} as const;

const fromRemote = {
  welcome: Type.Object({
    type: Type.Literal('welcome'),
    protocol: Type.Integer(),
    /** Increases with each run of the executor. */
    incarnation: Type.Integer({ minimum: 0 }),
    /** The number of the executor's last report. */
    number: Type.Integer({ minimum: 0 }),
    history: Type.Array(Type.Object({ id: text, agent: Type.Object({}), operations: Type.Array(Type.Object({})) })),
    attributes: Type.Record(text, Type.String()),
    /** The ids of queued and running operations. */
    underWay: Type.Array(text),
    /** Reports that have not been acknowledged. */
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
  | Shape<Static<typeof fromMember.order>, { readonly order: RemoteCommand }>;

export type FromRemote =
  | Static<(typeof fromRemote)['held' | 'ask' | 'ping']>
  | Shape<
      Static<typeof fromRemote.welcome>,
      { readonly history: readonly ResourceHistory[]; readonly untold: readonly NumberedReport[] }
    >
  | Shape<Static<typeof fromRemote.told>, { readonly message: OperationReport }>;

export type Welcome = Extract<FromRemote, { type: 'welcome' }>;

const ajv = new Ajv({ allErrors: false });

/**
 * Validates a message. Schemas are compiled on first use, because compiling is slow and most clusters have no remote
 * nodes.
 */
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
  const parsed = checked.value as FromMember;
  if (parsed.type === 'order' && !orders.has(parsed.order.type)) return fail(`unknown command ${parsed.order.type}`);
  return ok(parsed);
}

export function checkFromRemote(message: unknown): Result<FromRemote, string> {
  // An executor replies with the highest common protocol version or, if there is none, with its own.
  const { protocol } = (message ?? {}) as { readonly protocol?: unknown };
  if (typeof protocol === 'number' && protocol > remoteProtocol)
    return fail(
      `it uses protocol ${protocol}, but this cluster supports only ${remoteProtocol}: upgrade the members first`,
    );
  const checked = check(message, fromRemote);
  if (!checked.ok) return checked;
  const parsed = checked.value as FromRemote;
  const inner =
    parsed.type === 'told'
      ? [parsed.message]
      : parsed.type === 'welcome'
        ? parsed.untold.map((one) => one.message)
        : [];
  for (const one of inner) {
    const checkedReport = checkMessage(one);
    if (!checkedReport.ok) return checkedReport;
    if (!['result', 'cancelled', 'forgotten'].includes(one.type))
      return fail(`a remote node must not send ${one.type}`);
  }
  return ok(parsed);
}

/** Compares two terms, which are positions in the total order, written as `VIEW.SEQUENCE`. */
export function compareTerms(a: string, b: string): number {
  const [view = 0, sequence = 0] = a.split('.').map(Number);
  const [otherView = 0, otherSequence = 0] = b.split('.').map(Number);
  return byNumber(view, otherView) || byNumber(sequence, otherSequence);
}
