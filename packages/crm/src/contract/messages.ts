/**
 * Messages between controllers. Each is sent to all members in total order. Every member applies the same messages to
 * the same CIB, so the replicas stay byte-identical (state machine replication).
 *
 * | message | sender | purpose |
 * |---|---|---|
 * | `hello` | each member of a merged view | finds the newest CIB |
 * | `state` | the member with the newest CIB | the whole CIB, which makes all replicas equal |
 * | `statePart` | the same | a piece of a CIB that is too large for one message |
 * | `join` | a member that the CIB does not list as one | the resources running on it |
 * | `change` | any member, for a client | a configuration change |
 * | `perform` | the DC | an action of its transition, for one member |
 * | `migrating` | any member | repeats an open migration for a target that has joined |
 * | `result`, `cancelled`, `forgotten`, `refused` | the member that ran the action | its outcome |
 * | `attributes` | any member | a node's transient attributes |
 * | `cleaned` | any member, for a client | clears failures or history |
 * | `markFailed` | any member, for a client | marks a resource as failed; the node's `result` follows |
 * | `readmit` | any member, for a client | readmits a node immediately |
 * | `fenced` | the member that requested the fencing | confirms that a node is down |
 * | `gaveWay` | a member that adopted another CIB | its superseded configuration, for the history |
 * | `alerted` | the member that notified a recipient | events that no other member needs to deliver |
 * | `relayed` | the holder of a remote node | one of the messages above, on that node's behalf |
 * | `maintained` | the DC | the remote nodes that are in maintenance |
 * | `unmanaged` | the DC | the resources and nodes that are unmanaged or in maintenance |
 * | `leaseExpired` | the DC | a lost node has had enough time to kill a service |
 * | `waiting` | the DC | what its actions are waiting for, for `status` |
 * | `outages` | the DC | resources that should be running but are not, for alerts |
 * | `settled` | the DC | nothing is left to do as of a given position |
 *
 * The DC has the lowest feature set, so all members understand every message that it sends.
 */
import type {
  Change,
  CibVersion,
  Configuration,
  OperationResult,
  Origin,
  ReplicaState,
  ResourceHistory,
  Author,
  Unmanaged,
} from '@systole/cib';
import { defined, type Epoch, fail, ok, type Result } from '@systole/kernel';
import type { TransitionAction } from '@systole/pe';
import { Ajv } from 'ajv';
import { Type } from 'typebox';
import type { Rank } from './rank.ts';

/** A position in the total order. Comparable within a view, and across the views of a quorate lineage. */
export interface Position {
  readonly view: number;
  readonly sequence: number;
}

export interface Hello extends CibAge {
  readonly type: 'hello';
  readonly incarnation: number;
  /** The digest of this node's CIB. A member whose digest differs from that of the newest CIB must join again. */
  readonly digest: string;
  /** This node's feature set. A member with the lowest one becomes DC, so that all members understand its commands. */
  readonly featureSet: number;
  /** This node had a CIB and has lost it. `lineage` and `version` are 0, so it is not chosen as the newest. */
  readonly hasLost?: boolean;
  /** The age of the copy before the lost one, if that is intact. Used only as a last resort. */
  readonly previous?: CibAge;
  /** The operator has let the members proceed with whatever CIB they have. */
  readonly isForced?: boolean;
}

/** The fields that determine which of two CIBs is newer. */
export interface CibAge extends Rank {
  readonly version: CibVersion;
}

interface State {
  readonly type: 'state';
  readonly replica: ReplicaState;
}

/** A piece of the JSON text of a `State`'s replica. The parts of one replica are sent in order. */
export interface StatePart {
  readonly type: 'statePart';
  readonly index: number;
  readonly count: number;
  readonly text: string;
}

export interface Join {
  readonly type: 'join';
  readonly incarnation: number;
  readonly history: readonly ResourceHistory[];
  readonly attributes: Readonly<Record<string, string>>;
  /** The operations that the node started while other nodes were lost to it. */
  readonly begunAlone?: readonly Begun[];
  /** The node's watchdog timeout. 0 if it has no watchdog; absent if unknown. */
  readonly watchdogMs?: number;
}

/** An operation that a node started while other nodes were lost to it. */
export interface Begun {
  /** The resource's name in the operation history. */
  readonly resource: string;
  readonly operation: string;
}

/** The `user` of changes that the cluster makes itself. */
export const clusterAuthor = 'systole';

export interface ChangeMessage {
  readonly type: 'change';
  readonly change: Change;
  readonly user: string;
  readonly command?: string;
  readonly origin?: Origin;
  /** The sender's time, in seconds since the Unix epoch. */
  readonly at: number;
  readonly ifEpoch?: number;
}

/** What the history records about a change. */
export const authorOf = ({ at, user, command, origin }: ChangeMessage): Author => ({
  at: at as Epoch,
  user,
  ...defined({ command, origin }),
});

export interface Perform {
  readonly type: 'perform';
  readonly to: string;
  readonly operationId: string;
  readonly transitionKey: string;
  readonly action: TransitionAction;
}

/** A copy of a migration command, for the information of its target. No node executes it. */
interface Migrating extends Omit<Perform, 'type'> {
  readonly type: 'migrating';
}

export interface ResultMessage extends OperationResult {
  readonly type: 'result';
  /** The last lines of output of a failed operation. It is logged by all members and is not part of the CIB. */
  readonly output?: string;
  /** During a grace period, the view in which the operation ended. A resent result is delivered in a later one. */
  readonly view?: number;
}

interface Cancelled {
  readonly type: 'cancelled';
  readonly operationId: string;
  readonly resource: string;
  readonly removed: readonly string[];
}

interface Forgotten {
  readonly type: 'forgotten';
  readonly operationId: string;
  readonly resource: string;
  readonly records?: readonly string[];
}

/** The node did not start the requested operation, so nothing has changed. */
export interface Refused {
  readonly type: 'refused';
  readonly operationId: string;
  readonly resource?: string;
  readonly reason: string;
}

export interface Attributes {
  readonly type: 'attributes';
  readonly node: string;
  /** A null value deletes the attribute. */
  readonly values: Readonly<Record<string, string | null>>;
  /** No decision depends on private attributes. */
  readonly isPrivate?: true;
  /** The dampening delay of these attributes has expired, so other members publish their pending values too. */
  readonly isDampened?: true;
  /** Set if this message completes an action of a transition. */
  readonly operationId?: string;
  /**
   * The resource whose fail counts are being cleared. Its last failure record is removed too, if later records
   * supersede it.
   */
  readonly failuresOf?: string;
}

export interface Cleaned {
  readonly type: 'cleaned';
  readonly resource?: string;
  readonly node?: string;
  readonly operation?: string;
  readonly intervalMs?: number;
  readonly isWhole: boolean;
  /** The running resources are being handed over to another cluster manager, so nodes no longer probe for them. */
  readonly isGivenAway?: true;
}

interface MarkFailed {
  readonly type: 'markFailed';
  readonly resource: string;
  readonly node: string;
}

/** An operator readmits a node that the members are keeping out. */
interface Readmit {
  readonly type: 'readmit';
  readonly node: string;
}

export interface Fenced {
  readonly type: 'fenced';
  readonly requestId: string;
  readonly target: string;
  readonly action: 'off' | 'reboot' | 'on';
  readonly devices: readonly string[];
  readonly executor?: string;
  /** The target's incarnation when the fencing was requested; 0 if unknown. */
  readonly incarnation?: number;
  /** The sender's time, in seconds since the Unix epoch. */
  readonly at: number;
}

/** A configuration that was superseded when two partitions merged. It is kept in the history. */
export interface SupersededMessage {
  readonly type: 'gaveWay';
  readonly configuration: Configuration;
  /** A description, identical on all members that had the configuration, so that it is kept only once. */
  readonly what: string;
  /** The time of its last change, in seconds since the Unix epoch. */
  readonly at: number;
}

/** These events have been delivered to an alert recipient, or have been given up on. */
export interface Alerted {
  readonly type: 'alerted';
  readonly recipient: string;
  readonly events: readonly string[];
  /** Events that wait for a summary, for members that have just joined. Only the alert subsystem reads them. */
  readonly held?: readonly object[];
}

/** A message from, or about, a remote node. It is valid only if sent by the node's holder under the current term. */
export interface Relayed {
  readonly type: 'relayed';
  readonly node: string;
  readonly term: string;
  /** The sequence number of the remote executor's latest message. Absent if the message originates with the holder. */
  readonly number?: number;
  readonly message: Join | ResultMessage | Cancelled | Forgotten | Refused;
  /** With a join: earlier messages from the node that the cluster may have missed. */
  readonly missed?: readonly { readonly number: number; readonly message: ResultMessage | Cancelled | Forgotten }[];
}

interface Maintained {
  readonly type: 'maintained';
  /** The maintenance state of remote nodes, by id. */
  readonly nodes: Readonly<Record<string, boolean>>;
}

interface UnmanagedMessage extends Unmanaged {
  readonly type: 'unmanaged';
}

export interface LeaseExpired {
  readonly type: 'leaseExpired';
  readonly node: string;
  readonly service: string;
  /** The message has no effect in a later view, because the node may have renewed its lease in between. */
  readonly view: number;
}

/** An operation on a resource or, if `resource` is absent, the fencing or shutdown of a node. */
export interface NamedOperation {
  readonly operation: string;
  readonly resource?: string;
  readonly node: string;
}

/** An action that has not started. It is waiting for an operation in flight, or because of a cluster property. */
export interface WaitingAction extends NamedOperation {
  readonly waitsFor?: NamedOperation;
  readonly cause?: 'limit' | 'transition-delay';
}

export interface WaitingActions {
  readonly actions: readonly WaitingAction[];
  /** The number of further actions that are not listed. */
  readonly unlisted: number;
}

/** With the waiting actions, these operations are all that the DC has left to do, until something changes after `asOf`. */
export interface RemainingWork {
  readonly asOf: Position;
  readonly running: readonly NamedOperation[];
}

export interface Waiting extends WaitingActions {
  readonly type: 'waiting';
  /** Absent if the DC has to plan again, or if the lists would be too long. */
  readonly remaining?: RemainingWork;
}

export interface Outages {
  readonly type: 'outages';
  /** All resources that should be running but are not running anywhere. */
  readonly down: readonly string[];
  /** The outages that have just begun and, below, those that have just ended. */
  readonly begun: readonly string[];
  readonly ended: readonly string[];
}

interface Settled {
  readonly type: 'settled';
  readonly asOf: Position;
  /** Attributes that change faster than the DC can plan, so far without effect. They do not end the idle state. */
  readonly volatile?: readonly string[];
  readonly transitionId?: string;
}

export type ControllerMessage =
  | Hello
  | State
  | StatePart
  | Join
  | ChangeMessage
  | Perform
  | Migrating
  | ResultMessage
  | Cancelled
  | Forgotten
  | Refused
  | Attributes
  | Cleaned
  | MarkFailed
  | Readmit
  | Fenced
  | SupersededMessage
  | Alerted
  | Relayed
  | Maintained
  | UnmanagedMessage
  | LeaseExpired
  | Waiting
  | Outages
  | Settled;

// Peers are authenticated and run Systole, though possibly another version. These schemas check only that a message has
// the shape that its handler relies on. The contents of a CIB were validated when they entered the cluster.
const text = Type.String({ maxLength: 4096 });
const free = Type.Optional(Type.String());
const record = Type.Object({
  id: text,
  key: free,
  operation: text,
  intervalMs: Type.Number(),
  callId: Type.Integer(),
  exitCode: Type.Integer(),
  status: Type.Integer(),
  transitionKey: free,
  transitionMagic: free,
});
const pairs = Type.Record(text, Type.String());
const action = Type.Object({
  kind: text,
  operation: text,
  key: text,
  node: free,
  resource: free,
  instance: free,
  agent: free,
  intervalMs: Type.Optional(Type.Number()),
  timeoutMs: Type.Optional(Type.Number()),
  stopTimeoutMs: Type.Optional(Type.Number()),
  expectedExitCode: Type.Optional(Type.Integer()),
  role: free,
  source: free,
  target: free,
  parameters: pairs,
  resourceParameters: Type.Optional(pairs),
  meta: pairs,
});
const order = Type.Object({ to: text, operationId: text, transitionKey: text, action });
const version = Type.Object({ adminEpoch: Type.Integer(), epoch: Type.Integer(), updates: Type.Integer() });
const names = Type.Array(text, { maxItems: 4096 });
const fenceAction = Type.Union([Type.Literal('off'), Type.Literal('reboot'), Type.Literal('on')]);
const whole = Type.Integer({ minimum: 0 });
const cibAge = { term: Type.Optional(whole), lineage: whole, version };
const namedOperation = { operation: text, resource: Type.Optional(text), node: text };

const shapes: Readonly<Record<ControllerMessage['type'], ReturnType<typeof Type.Object>>> = {
  hello: Type.Object({
    incarnation: whole,
    ...cibAge,
    digest: text,
    featureSet: whole,
    hasLost: Type.Optional(Type.Boolean()),
    previous: Type.Optional(Type.Object(cibAge)),
    isForced: Type.Optional(Type.Boolean()),
  }),
  state: Type.Object({
    replica: Type.Object({
      cib: Type.Object({ version, header: Type.Object({}), configuration: Type.Object({}), status: Type.Object({}) }),
      records: Type.Array(Type.Object({})),
    }),
  }),
  statePart: Type.Object({ index: whole, count: whole, text: Type.String() }),
  join: Type.Object({
    incarnation: whole,
    history: Type.Array(Type.Object({ id: text, agent: Type.Object({}), operations: Type.Array(record) })),
    attributes: Type.Record(text, text),
    begunAlone: Type.Optional(Type.Array(Type.Object({ resource: text, operation: text }))),
    watchdogMs: Type.Optional(whole),
  }),
  change: Type.Object({
    change: Type.Object({
      base: version,
      edits: Type.Array(Type.Object({ type: text, path: Type.Array(Type.Unknown()) })),
    }),
    user: text,
    at: Type.Number(),
    origin: Type.Optional(Type.Object({ type: text })),
  }),
  perform: order,
  migrating: order,
  result: Type.Object({
    operationId: text,
    resource: text,
    agent: Type.Object({ class: text, type: text }),
    record,
    alsoChanged: Type.Array(record),
    removed: names,
    hasSucceeded: Type.Boolean(),
    expectedExitCode: Type.Integer(),
    output: Type.Optional(Type.String()),
    view: Type.Optional(Type.Integer()),
  }),
  cancelled: Type.Object({ operationId: text, resource: text, removed: names }),
  forgotten: Type.Object({ operationId: text, resource: text, records: Type.Optional(names) }),
  refused: Type.Object({ operationId: text, resource: Type.Optional(text), reason: text }),
  attributes: Type.Object({
    node: text,
    values: Type.Record(text, Type.Union([Type.String({ maxLength: 65_536 }), Type.Null()])),
    isPrivate: Type.Optional(Type.Literal(true)),
    isDampened: Type.Optional(Type.Literal(true)),
    operationId: Type.Optional(text),
    failuresOf: Type.Optional(text),
  }),
  cleaned: Type.Object({
    resource: Type.Optional(text),
    node: Type.Optional(text),
    operation: Type.Optional(text),
    intervalMs: Type.Optional(whole),
    isWhole: Type.Boolean(),
    isGivenAway: Type.Optional(Type.Literal(true)),
  }),
  markFailed: Type.Object({ resource: text, node: text }),
  readmit: Type.Object({ node: text }),
  fenced: Type.Object({
    requestId: text,
    target: text,
    action: fenceAction,
    devices: names,
    executor: Type.Optional(text),
    incarnation: Type.Optional(Type.Number()),
    at: Type.Number(),
  }),
  gaveWay: Type.Object({ configuration: Type.Object({}), what: text, at: Type.Number() }),
  alerted: Type.Object({ recipient: text, events: names, held: Type.Optional(Type.Array(Type.Object({}))) }),
  relayed: Type.Object({
    node: text,
    term: text,
    number: Type.Optional(whole),
    message: Type.Object({ type: text }),
    missed: Type.Optional(Type.Array(Type.Object({ number: whole, message: Type.Object({ type: text }) }))),
  }),
  maintained: Type.Object({ nodes: Type.Record(text, Type.Boolean()) }),
  unmanaged: Type.Object({ resources: Type.Array(text), nodes: Type.Array(text) }),
  leaseExpired: Type.Object({ node: text, service: text, view: Type.Integer() }),
  waiting: Type.Object({
    actions: Type.Array(
      Type.Object({
        ...namedOperation,
        waitsFor: Type.Optional(Type.Object(namedOperation)),
        cause: Type.Optional(text),
      }),
    ),
    unlisted: whole,
    remaining: Type.Optional(
      Type.Object({
        asOf: Type.Object({ view: whole, sequence: whole }),
        running: Type.Array(Type.Object(namedOperation)),
      }),
    ),
  }),
  outages: Type.Object({ down: Type.Array(text), begun: Type.Array(text), ended: Type.Array(text) }),
  settled: Type.Object({
    volatile: Type.Optional(Type.Array(Type.String())),
    asOf: Type.Object({ view: whole, sequence: whole }),
    transitionId: Type.Optional(text),
  }),
};

const ajv = new Ajv({ allErrors: false });
const validators = new Map(Object.entries(shapes).map(([type, shape]) => [type, ajv.compile(shape)]));

/** Validates a message. Fails with a description if this version does not understand it. */
export function checkMessage(message: unknown): Result<ControllerMessage, string> {
  const type = typeof message === 'object' && message !== null && 'type' in message ? message.type : undefined;
  const validate = typeof type === 'string' ? validators.get(type) : undefined;
  if (validate === undefined) return fail(`unknown message ${JSON.stringify(type)}`);
  if (validate(message)) {
    const checked = message as unknown as ControllerMessage;
    return checked.type === 'relayed' ? checkRelayed(checked) : ok(checked);
  }
  return fail(`${String(type)}: ${ajv.errorsText(validate.errors)}`);
}

const mayBeRelayed: ReadonlySet<string> = new Set(['join', 'result', 'cancelled', 'forgotten', 'refused']);

function checkRelayed(relayed: Relayed): Result<ControllerMessage, string> {
  for (const { type, ...rest } of [relayed.message, ...(relayed.missed ?? []).map(({ message }) => message)]) {
    if (!mayBeRelayed.has(type)) return fail(`relayed: a remote node cannot send ${type}`);
    const inner = checkMessage({ type, ...rest });
    if (!inner.ok) return fail(`relayed: ${inner.error}`);
  }
  return ok(relayed);
}
