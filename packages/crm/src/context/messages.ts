/**
 * What controllers say to each other, always to all members and in the agreed order. Every member applies the same
 * messages to the same CIB, so the replicas stay equal byte for byte.
 *
 * | message | from | for |
 * |---|---|---|
 * | `hello` | every member of a new view that not all came to together | whose CIB is the newest |
 * | `state` | the member that has it | the whole CIB; from here on all are equal |
 * | `statePart` | the same | a piece of a CIB that is too large for one message |
 * | `join` | a member that the CIB does not know as such | what runs on it |
 * | `change` | any member, for a client | a change of the configuration |
 * | `perform` | the DC | an action of its transition, for one member |
 * | `result`, `cancelled`, `forgotten`, `refused` | the member that performed it | what became of it |
 * | `attributes` | any member | transient attributes of a node |
 * | `cleaned` | any member, for a client | failures or history that are to be forgotten |
 * | `markFailed` | any member, for a client | a resource that counts as failed on a node, whose own `result` follows |
 * | `readmit` | any member, for a client | a node that all let in at once |
 * | `fenced` | the member whose fencer was asked | a node that certainly does not run any more |
 * | `gaveWay` | a member that has taken over another's CIB | its own configuration, for the history |
 * | `alerted` | the member that has told a recipient | events that no other member has to tell any more |
 * | `relayed` | the holder of a remote node | what the node has told: one of the messages above |
 * | `maintained` | the DC | which remote nodes are in maintenance |
 * | `newRemotes` | the DC | remote nodes that this cluster begins to know: nothing of it has run there |
 * | `waiting` | the DC | what its actions wait for, for `status`. The DC has the lowest feature set, so all members know this message |
 * | `outages` | the DC | resources that should be running and run nowhere, for alerts |
 * | `settled` | the DC | the status as of a position is what the policy engine wants |
 */
import type { Change, CibVersion, Configuration, OperationResult, ReplicaState, ResourceHistory } from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import type { TransitionAction } from '@systole/pe';
import { Ajv } from 'ajv';
import { Type } from 'typebox';

/** A place in the agreed order: comparable within a view and across the views of a quorate lineage. */
export interface Position {
  readonly view: number;
  readonly sequence: number;
}

export interface Hello {
  readonly type: 'hello';
  readonly incarnation: number;
  /** Number of the last quorate view in which this node's CIB was that of the view; the higher has the newer CIB. */
  readonly lineage: number;
  readonly version: CibVersion;
  /** Of this node's CIB. A member whose digest differs from that of the newest CIB must join again. */
  readonly digest: string;
  /** What this node's program can do. A member with the lowest one becomes DC, so that all understand its orders. */
  readonly featureSet: number;
  /** This node had a CIB and has lost it. `lineage` and `version` are 0: it counts for nothing where the newest is chosen. */
  readonly hasLost?: boolean;
  /** Of the record before the one that it has lost, where that is whole: the last resort. */
  readonly previous?: CibAge;
  /** An operator has the members go on with what they have. */
  readonly isForced?: boolean;
}

/** Tells the newer of two CIBs. */
export interface CibAge {
  readonly lineage: number;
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
  /** What it began while others were lost to it. */
  readonly begunAlone?: readonly Begun[];
  /** After so long without its daemon its watchdog resets it. 0: it has none; absent: that is not known. */
  readonly watchdogMs?: number;
}

/** An operation that a node has begun while others were lost to it. */
export interface Begun {
  /** Its name in the history. */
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
  /** Seconds since 1970 at the sender. */
  readonly at: number;
  readonly ifEpoch?: number;
}

export interface Perform {
  readonly type: 'perform';
  readonly to: string;
  readonly operationId: string;
  readonly transitionKey: string;
  readonly action: TransitionAction;
}

/** An order to migrate, once more, for its target. Nobody carries it out. */
interface Migrating extends Omit<Perform, 'type'> {
  readonly type: 'migrating';
}

export interface ResultMessage extends OperationResult {
  readonly type: 'result';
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

/** The node did not begin what it was asked for: nothing has happened. */
export interface Refused {
  readonly type: 'refused';
  readonly operationId: string;
  readonly resource?: string;
  readonly reason: string;
}

export interface Attributes {
  readonly type: 'attributes';
  readonly node: string;
  /** Null removes. */
  readonly values: Readonly<Record<string, string | null>>;
  /** No decision depends on them. */
  readonly isPrivate?: true;
  /** Set for a transition's action: its end. */
  readonly operationId?: string;
  /** A resource whose failures these were: the record of the last one goes too, where later ones tell how it is. */
  readonly failuresOf?: string;
}

export interface Cleaned {
  readonly type: 'cleaned';
  readonly resource?: string;
  readonly node?: string;
  readonly operation?: string;
  readonly intervalMs?: number;
  readonly isWhole: boolean;
  /** What runs is another manager's from now on: nodes do not look for it any more. */
  readonly isGivenAway?: true;
}

interface MarkFailed {
  readonly type: 'markFailed';
  readonly resource: string;
  readonly node: string;
}

/** An operator lets a node in that members keep out. */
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
  /** The target's, when the fencing was ordered; 0: none was known. */
  readonly incarnation?: number;
  /** Seconds since 1970 at the sender. */
  readonly at: number;
}

/** A configuration that another one has replaced when two parts of the cluster met: it is kept in the history. */
export interface GaveWay {
  readonly type: 'gaveWay';
  readonly configuration: Configuration;
  /** Says what it is, alike at all members that had it: it is kept once. */
  readonly what: string;
  /** Seconds since 1970, of its last change. */
  readonly at: number;
}

/** A recipient of alerts has been told of these events, or never will be. */
export interface Alerted {
  readonly type: 'alerted';
  readonly recipient: string;
  readonly events: readonly string[];
}

/** What a remote node has told, or its holder says of it. It counts if its sender is the holder, under the present term. */
export interface Relayed {
  readonly type: 'relayed';
  readonly node: string;
  readonly term: string;
  /** Of the last thing that the node's executor has told, in its count; absent: the holder itself says it. */
  readonly number?: number;
  readonly message: Join | ResultMessage | Cancelled | Forgotten | Refused;
  /** With a join: what the node had told before it, and may not be known. */
  readonly missed?: readonly { readonly number: number; readonly message: ResultMessage | Cancelled | Forgotten }[];
}

interface Maintained {
  readonly type: 'maintained';
  /** Remote nodes by id. */
  readonly nodes: Readonly<Record<string, boolean>>;
}

interface NewRemotes {
  readonly type: 'newRemotes';
  readonly nodes: readonly string[];
}

/** An operation of a resource on a node. Without `resource`: the fencing or the shutdown of the node. */
export interface NamedOperation {
  readonly operation: string;
  readonly resource?: string;
  readonly node: string;
}

/** An action that has not begun. It waits either for an operation in flight, or because of a cluster property. */
export interface WaitingAction extends NamedOperation {
  readonly waitsFor?: NamedOperation;
  readonly cause?: 'limit' | 'transition-delay';
}

export interface WaitingActions {
  readonly actions: readonly WaitingAction[];
  /** How many more there are. */
  readonly unlisted: number;
}

interface Waiting extends WaitingActions {
  readonly type: 'waiting';
}

export interface Outages {
  readonly type: 'outages';
  /** All resources that should be running and run nowhere. */
  readonly down: readonly string[];
  /** Those that are new among them, and those that run again. */
  readonly begun: readonly string[];
  readonly ended: readonly string[];
}

interface Settled {
  readonly type: 'settled';
  readonly asOf: Position;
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
  | GaveWay
  | Alerted
  | Relayed
  | Maintained
  | NewRemotes
  | Waiting
  | Outages
  | Settled;

// Peers are authenticated and run this program, perhaps of another version: what is checked here is that a message has
// the shape its handler relies on. What is inside a CIB was checked where it entered the cluster.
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
const namedOperation = { operation: text, resource: Type.Optional(text), node: text };

const shapes: Readonly<Record<ControllerMessage['type'], ReturnType<typeof Type.Object>>> = {
  hello: Type.Object({
    incarnation: whole,
    lineage: whole,
    version,
    digest: text,
    featureSet: whole,
    hasLost: Type.Optional(Type.Boolean()),
    previous: Type.Optional(Type.Object({ lineage: whole, version })),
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
  }),
  cancelled: Type.Object({ operationId: text, resource: text, removed: names }),
  forgotten: Type.Object({ operationId: text, resource: text, records: Type.Optional(names) }),
  refused: Type.Object({ operationId: text, resource: Type.Optional(text), reason: text }),
  attributes: Type.Object({
    node: text,
    values: Type.Record(text, Type.Union([Type.String({ maxLength: 65_536 }), Type.Null()])),
    isPrivate: Type.Optional(Type.Literal(true)),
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
  alerted: Type.Object({ recipient: text, events: names }),
  relayed: Type.Object({
    node: text,
    term: text,
    number: Type.Optional(whole),
    message: Type.Object({ type: text }),
    missed: Type.Optional(Type.Array(Type.Object({ number: whole, message: Type.Object({ type: text }) }))),
  }),
  maintained: Type.Object({ nodes: Type.Record(text, Type.Boolean()) }),
  newRemotes: Type.Object({ nodes: Type.Array(text) }),
  waiting: Type.Object({
    actions: Type.Array(
      Type.Object({
        ...namedOperation,
        waitsFor: Type.Optional(Type.Object(namedOperation)),
        cause: Type.Optional(text),
      }),
    ),
    unlisted: whole,
  }),
  outages: Type.Object({ down: Type.Array(text), begun: Type.Array(text), ended: Type.Array(text) }),
  settled: Type.Object({ asOf: Type.Object({ view: whole, sequence: whole }), transitionId: Type.Optional(text) }),
};

const ajv = new Ajv({ allErrors: false });
const validators = new Map(Object.entries(shapes).map(([type, shape]) => [type, ajv.compile(shape)]));

/** Fails with a sentence when `message` is none that a controller of this version understands. */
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
    if (!mayBeRelayed.has(type)) return fail(`relayed: a remote node tells no ${type}`);
    const inner = checkMessage({ type, ...rest });
    if (!inner.ok) return fail(`relayed: ${inner.error}`);
  }
  return ok(relayed);
}
