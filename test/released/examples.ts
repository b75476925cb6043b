/**
 * One example, with every field, of each JSON message between nodes and each JSON record on disk. The types ensure that
 * none is missing, and `recorded/` ensures that no field has been renamed since its release.
 *
 * Add each new field here and record it (see `compare.ts`). It must be optional, because older nodes do not send it and
 * older files do not contain it.
 */
import type { Change, Cib, Configuration, OperationRecord, ReplicaState } from '@systole/cib';
import { emptyCib } from '@systole/cib';
import type { ControllerMessage } from '@systole/crm';
import type { Epoch } from '@systole/kernel';
import type { SavedResource } from '@systole/lrm';
import type { StateRecord } from '@systole/messaging';
import type { TransitionAction } from '@systole/pe';
import type { ArbiterReport, ArbiterVerdict, GrantRecord } from '@systole/quorum';
import type { FencerMessage, FencingEvent } from '@systole/stonith';
import type { WatchdogNote } from '../../packages/daemon/src/host/disk/watchdog-notes.ts';
import type { KeyMessage } from '../../packages/messaging/src/keys/key-messages.ts';
import type { CibRecord, ClusterQuery, SettingsRevision } from '../../packages/node/src/index.ts';
import type { FileMessage } from '../../packages/node/src/network/file-change.ts';
import type { Introduction } from '../../packages/node/src/network/introductions.ts';
import type { Announcement } from '../../packages/node/src/network/settings-replica.ts';
import type { Envelope } from '../../packages/node/src/routing/submissions.ts';

/** Makes all fields required, recursively. The CIB has its own schema (`configuration.test.ts`). */
type Whole<Value> = Value extends Cib | Change | Configuration | ReplicaState
  ? Value
  : Value extends readonly (infer Element)[]
    ? readonly Whole<Element>[]
    : Value extends object
      ? { readonly [Name in keyof Value]-?: Whole<Value[Name]> }
      : Value;

/** One example for each `type` or `kind`. */
type OneOfEach<Message, Mark extends keyof Message> = {
  readonly [Value in Message[Mark] & string]: Message extends { readonly [_ in Mark]: infer Own }
    ? Value extends Own
      ? Whole<Message>
      : never
    : never;
};

const at = 1_700_000_000 as Epoch;
const version = { adminEpoch: 0, epoch: 12, updates: 3 };
const agent = { class: 'ocf', provider: 'heartbeat', type: 'IPaddr2' };
const change: Change = {
  base: version,
  edits: [
    { type: 'set', path: ['configuration', 'resources', { id: 'web' }, 'description'], before: 'a', after: 'b' },
    { type: 'insert', path: ['configuration', 'tags'], behind: 'x', value: { id: 'y' } },
    { type: 'remove', path: ['configuration', 'tags'], behind: 'x', value: { id: 'y' } },
  ],
};
const replica: ReplicaState = {
  cib: { ...emptyCib, version },
  records: [{ version, at, user: 'root', command: 'resource stop web', inverse: change }],
};

const record: Whole<OperationRecord> = {
  id: 'web_last_0',
  key: 'web_start_0',
  operation: 'start',
  intervalMs: 0,
  callId: 5,
  exitCode: 0,
  status: 0,
  exitReason: 'none',
  transitionKey: '1:2:0:tr_1',
  transitionMagic: '0:0;1:2:0:tr_1',
  onNode: 'n1',
  lastChange: 1,
  lastRun: 2,
  execMs: 3,
  queueMs: 4,
  featureSet: '3.19.0',
  digest: 'd',
  restartDigest: 'r',
  forceRestart: ' ip ',
  secureDigest: 's',
  secureParameters: ' password ',
  migrateSource: 'n2',
  migrateTarget: 'n3',
  isClosed: true,
  reportedBy: 'n4',
  other: { 'start-calls': '5-5' },
};

const action: Whole<TransitionAction> = {
  kind: 'rsc',
  operation: 'start',
  key: 'web_start_0',
  node: 'n1',
  nodeId: '1',
  via: 'n2',
  resource: 'web',
  instance: 'web:0',
  instanceKey: 'web:0',
  agent: 'ocf:heartbeat:IPaddr2',
  intervalMs: 0,
  timeoutMs: 20_000,
  stopTimeoutMs: 20_000,
  expectedExitCode: 0,
  role: 'Started',
  priority: 1,
  isImplied: true,
  releasesResources: true,
  canFail: true,
  source: 'n1',
  target: 'n2',
  downed: ['n1'],
  maintenance: { r1: true },
  shutdownLock: 1,
  parameters: { ip: '10.0.0.1' },
  resourceParameters: { ip: '10.0.0.1' },
  meta: { timeout: '20000' },
  reason: 'x',
};

const fencing: Whole<FencingEvent> = {
  id: 'n1/1/1',
  target: 'n2',
  action: 'reboot',
  state: 'ok',
  outcome: 'ok',
  devices: ['ipmi'],
  executor: 'n1',
  originator: 'n1',
  client: 'crm',
  startedAt: at,
  endedAt: at,
  reason: 'lost',
  setbacks: ['ipmi timed out'],
};

const rotation = { to: 2, print: '0a1b2c3d', number: 7, without: ['n3'] };
const view = { number: 7, hash: 8 };
const base = { generation: 1, revision: 2, voters: [{ node: 1, votes: 1 }], deviceVotes: 1 };

const controller = {
  hello: {
    type: 'hello',
    incarnation: 1,
    term: 1,
    lineage: 2,
    version,
    digest: 'd',
    featureSet: 3,
    hasLost: true,
    previous: { term: 1, lineage: 1, version },
    isForced: true,
  },
  state: { type: 'state', replica },
  statePart: { type: 'statePart', index: 0, count: 2, text: '{"cib":' },
  join: {
    type: 'join',
    incarnation: 1,
    history: [{ id: 'web', agent, container: 'c', shutdownLock: '1', operations: [record] }],
    attributes: { a: 'b' },
    begunAlone: [{ resource: 'web', operation: 'start' }],
    watchdogMs: 10_000,
  },
  change: {
    type: 'change',
    change,
    user: 'root',
    command: 'x',
    origin: { type: 'undo', epoch: 11 },
    at: 1,
    ifEpoch: 12,
  },
  perform: { type: 'perform', to: 'n1', operationId: 'o1', transitionKey: '1:2:0:tr_1', action },
  migrating: { type: 'migrating', to: 'n1', operationId: 'o1', transitionKey: '1:2:0:tr_1', action },
  result: {
    type: 'result',
    operationId: 'o1',
    resource: 'web',
    agent,
    record,
    alsoChanged: [record],
    removed: ['web_last_failure_0'],
    hasSucceeded: true,
    expectedExitCode: 0,
    output: 'cannot bind to port 80',
    view: 7,
  },
  cancelled: { type: 'cancelled', operationId: 'o1', resource: 'web', removed: ['web_monitor_10000'] },
  forgotten: { type: 'forgotten', operationId: 'o1', resource: 'web', records: ['web_last_0'] },
  refused: { type: 'refused', operationId: 'o1', resource: 'web', reason: 'x' },
  attributes: {
    type: 'attributes',
    node: 'n1',
    values: { a: 'b', c: null },
    isPrivate: true,
    isDampened: true,
    operationId: 'o1',
    failuresOf: 'web',
  },
  cleaned: {
    type: 'cleaned',
    resource: 'web',
    node: 'n1',
    operation: 'monitor',
    intervalMs: 10_000,
    isWhole: false,
    isGivenAway: true,
  },
  markFailed: { type: 'markFailed', resource: 'web', node: 'n1' },
  readmit: { type: 'readmit', node: 'n1' },
  fenced: {
    type: 'fenced',
    requestId: 'f1',
    target: 'n2',
    action: 'off',
    devices: ['ipmi'],
    executor: 'n1',
    incarnation: 1,
    at: 1,
  },
  gaveWay: { type: 'gaveWay', configuration: emptyCib.configuration, what: 'a change', at: 1 },
  outages: { type: 'outages', down: ['db', 'web'], begun: ['web'], ended: ['mail'] },
  alerted: { type: 'alerted', held: [{ ageMs: 1000 }], recipient: 'ops anna', events: ['1.2.0'] },
  relayed: {
    type: 'relayed',
    node: 'r1',
    term: '1.2',
    number: 3,
    message: { type: 'refused', operationId: 'o1', resource: 'web', reason: 'no quorum' },
    missed: [
      { number: 2, message: { type: 'forgotten', operationId: 'o1', resource: 'web', records: ['web_last_0'] } },
    ],
  },
  maintained: { type: 'maintained', nodes: { r1: true } },
  unmanaged: { type: 'unmanaged', resources: ['web'], nodes: ['n1'] },
  leaseExpired: { type: 'leaseExpired', node: 'n1', service: 'wiki', view: 7 },
  waiting: {
    type: 'waiting',
    actions: [
      {
        operation: 'start',
        resource: 'web',
        node: 'n1',
        waitsFor: { operation: 'start', resource: 'db', node: 'n1' },
        cause: 'limit',
      },
    ],
    unlisted: 0,
    remaining: { asOf: { view: 1, sequence: 2 }, running: [{ operation: 'start', resource: 'db', node: 'n1' }] },
  },
  settled: { type: 'settled', volatile: ['n1 master-db'], asOf: { view: 1, sequence: 2 }, transitionId: 'tr_1' },
} satisfies OneOfEach<ControllerMessage, 'type'>;

const fencer = {
  query: { kind: 'query', operation: 'o1', target: 'n2', action: 'reboot', timeoutMs: 1000, allowsSelf: false },
  queryAnswer: {
    kind: 'queryAnswer',
    operation: 'o1',
    devices: [
      {
        id: 'ipmi',
        isVerified: true,
        isUnfencing: false,
        timeoutMs: { off: 1, reboot: 2, on: 3 },
        delayMs: 0,
        supports: ['off', 'reboot', 'on'],
        isRebootOff: false,
      },
    ],
  },
  perform: {
    kind: 'perform',
    operation: 'o1',
    step: 1,
    target: 'n2',
    action: 'off',
    device: 'ipmi',
    timeoutMs: 1000,
    delayMs: -1,
    completes: true,
  },
  performed: { kind: 'performed', operation: 'o1', step: 1, outcome: 'timedOut', reason: 'x' },
  announcement: { kind: 'announcement', event: fencing },
  history: { kind: 'history', wantsAnswer: true, events: [fencing] },
  historyCleaned: { kind: 'historyCleaned', target: 'n2' },
  resetYourself: { kind: 'resetYourself', reason: 'x' },
  powerQuery: { kind: 'powerQuery', operation: 'p', target: 'n2', device: 'ipmi', timeoutMs: 20_000 },
  powerAnswer: { kind: 'powerAnswer', operation: 'p', device: 'ipmi', state: 'off' },
  poweredOff: { kind: 'poweredOff', target: 'n2', devices: ['ipmi'] },
  records: {
    kind: 'records',
    boot: 'b1',
    powerOns: [
      {
        id: 'o1/1',
        operation: 'o1',
        target: 'n2',
        device: 'ipmi',
        isPartial: false,
        state: 'due',
        owner: 'n1',
        takeovers: 0,
        at: at,
        reason: '',
      },
    ],
    devices: [
      {
        target: 'n2',
        device: 'ipmi',
        serial: 1,
        state: 'claimed',
        boot: 'b2',
        cutsPower: true,
        digest: 'd',
        outletDigest: 'o',
        at: at,
        provenAt: at,
      },
    ],
  },
} satisfies OneOfEach<FencerMessage, 'kind'>;

const keys = {
  add: { type: 'add', rotation, under: 0, sealed: '0f'.repeat(64) },
  advance: { type: 'advance', rotation, stage: 'remove' },
  ring: { type: 'ring', ring: { keys: [{ id: 2, print: '0a1b2c3d' }], primary: 2, rotation, arbiterBehind: true } },
} satisfies OneOfEach<KeyMessage, 'type'>;

const revision = { term: 6, view: 7, count: 1 };
const files = {
  propose: {
    type: 'propose',
    id: 'n1/1',
    change: { type: 'setLink', link: 1, isNew: true, addresses: { n1: '10.0.0.1' }, options: { port: 5405 } },
  },
  checked: { type: 'checked', id: 'n1/1', problem: 'x' },
  applied: { type: 'applied', id: 'n1/1', problem: 'x' },
  commit: { type: 'commit', id: 'n1/1' },
  undo: { type: 'undo', id: 'n1/1' },
  settings: {
    type: 'settings',
    revision,
    settings: {
      source: 'n1',
      cluster: 'web',
      nodes: ['n1'],
      links: [{ id: 0, options: {}, addresses: { n1: '10.0.0.1' } }],
      link_mode: 'active',
      timing: {},
      quorum: {},
    },
    timing: { heartbeatMs: 50, suspectMs: 350, suspectMaxMs: 2000 },
    problem: 'x',
  },
  nodes: { type: 'nodes', revision, nodes: ['n1'], areUnlisted: true },
} satisfies OneOfEach<FileMessage | Announcement | Introduction, 'type'>;

/** The cluster queries. `ClusterQueries` builds the messages that carry them. */
export const queries = {
  console: {
    what: 'console',
    notice: {
      node: 'n1',
      url: 'https://n1:5417',
      revocations: [{ at: 1, user: 'bob', session: { id: 'a', until: 2 } }],
    },
  },
  likeness: { what: 'likeness' },
  probes: { what: 'probes' },
  directors: { what: 'directors' },
  replicationLogin: { what: 'replicationLogin', request: { resource: 'pgsql', node: 'n1' } },
  backupKey: { what: 'backupKey', node: 'n1' },
  restartCheck: { what: 'restartCheck', resource: 'pgsql' },
  version: { what: 'version', request: { version: '0123456789ab', node: 'n1', offset: 0, rehearsalFor: 'web' } },
  reload: { what: 'reload', request: { name: 'web', id: 'a', step: 'reload', nodes: ['n1'] } },
  logs: { what: 'logs', resource: 'web', lines: 30, isOnlyChecks: true },
  standby: { what: 'standby' },
  events: { what: 'events', since: 1, topic: 'timeline' },
  files: { what: 'files', since: 1, topic: 'timeline' },
  inputs: { what: 'inputs', since: 1, topic: 'timeline' },
  input: { what: 'input', transition: 'tr_1' },
  remote: { what: 'remote', node: 'r1', server: '192.0.2.9', port: 5417 },
  takeover: {
    what: 'takeover',
    orders: [
      { node: 'n1', act: { type: 'save', run: 'r1', wasInMaintenance: false } },
      { node: 'n1', act: { type: 'unit', unit: 'pacemaker', to: 'stopped' } },
      { node: 'n1', act: { type: 'boot', manager: 'systole' } },
      { node: 'n1', act: { type: 'forget' } },
      { node: 'n1', act: { type: 'close' } },
    ],
  },
  service: {
    what: 'service',
    request: {
      name: 'shop',
      unit: 'shop.service',
      isJob: true,
      command: 'shop',
      user: 'shop',
      directory: '/srv',
      environment: 'PATH=/opt/bin',
      environmentFile: '/etc/shop',
      compose: '/srv/shop',
      engine: 'docker',
      address: '10.0.0.100',
      url: 'http://localhost/',
      connect: [{ host: '10.0.0.100', port: 80 }],
      storage: {
        id: 'a',
        directories: ['/var/lib/shop'],
        disks: ['/dev/vdb'],
        findsSpares: true,
        findsCopies: true,
        espTest: { step: 'send', addresses: ['10.0.0.1', '10.0.0.2'], port: 7800, key: 'a'.repeat(64) },
      },
      postgresql: {
        id: 'a',
        nodes: ['n1'],
        question: 'standby',
        resource: 'pgsql',
        parameters: { pgport: '5432' },
        cluster: '15/main',
        networks: ['samenet'],
        tablespaces: ['/ssd'],
      },
      database: {
        id: 'a',
        nodes: ['n1'],
        kind: 'redis',
        resource: 'redis-server',
        parameters: { tls: 'true' },
        isRehearsal: true,
      },
      listen: 7800,
      isFull: true,
      orders: [{ node: 'n1', action: 'stop' }],
    },
  },
} satisfies OneOfEach<ClusterQuery, 'what'>;

/** The ordered messages, by the subsystem that receives them. */
export const messages = { crm: controller, stonith: fencer, keys, files } satisfies Partial<
  Record<Envelope['to'], object>
>;

/** The messages between a member and the arbiter. */
export const arbiter: { readonly report: Whole<ArbiterReport>; readonly verdict: Whole<ArbiterVerdict> } = {
  report: {
    node: 1,
    number: 2,
    view,
    members: [1, 2],
    active: true,
    base,
    lineage: 3,
    heuristics: 'none',
    algorithm: 'lastManStanding',
    tieBreaker: 'lowest',
    keepsLineage: true,
    storedOn: [1],
    acknowledgesAlone: true,
    goesOnWithout: true,
  },
  verdict: {
    number: 2,
    view,
    vote: 'grant',
    leaseMs: 3000,
    exclusiveAfterMs: 4,
    grantNumber: 5,
    reason: 'x',
    isNoted: true,
    newestOn: [1],
    mustExceed: 6,
    problem: 'x',
  },
};

const execute = {
  type: 'execute',
  operationId: 'o1',
  resource: 'web',
  agent,
  operation: 'start',
  intervalMs: 0,
  timeoutMs: 20_000,
  stopTimeoutMs: 20_000,
  startDelayMs: 1,
  parameters: { ip: '10.0.0.1' },
  resourceParameters: { ip: '10.0.0.1' },
  meta: { timeout: '20000' },
  transitionKey: '1:2:0:tr_1',
  expectedExitCode: 0,
  notify: 'always',
  featureSet: '3.19.0',
} as const;

interface Records {
  readonly cib: Whole<CibRecord>;
  readonly membership: Whole<StateRecord>;
  readonly 'disk-notes': readonly Whole<WatchdogNote>[];
  readonly fencing: { readonly format: string; readonly history: readonly Whole<FencingEvent>[] };
  readonly grant: Whole<GrantRecord>;
  readonly resource: Whole<SavedResource>;
  readonly settings: { readonly format: string; readonly revision: SettingsRevision };
}

/** The records on disk. */
export const records: Records = {
  cib: {
    format: 'systole-cib/3',
    term: 6,
    lineage: 7,
    replica,
    entries: [{ term: 6, view: 7, sequence: 8, message: controller.readmit }],
    lastCommit: { epoch: 3, members: ['n1', 'n2'] },
    generation: 1_800_000_000,
  },
  membership: {
    generation: 1_800_000_000,
    incarnation: 1,
    highestNumber: 9,
    quorum: {
      base,
      pending: { base, viewNumber: 6 },
      lineage: 7,
      lastQuorateMembers: [1, 2],
      waiting: false,
      forced: false,
      hasForgotten: true,
      goesOnWithout: true,
    },
    hosts: [{ node: 2, link: 0, host: '10.0.0.2' }],
    peerAddresses: [{ node: 2, link: 0, host: '10.0.0.2' }],
  },
  'disk-notes': [{ disk: '/dev/sdb', uuid: 'u', deathS: 10, reachS: 5 }],
  fencing: { format: 'systole-fencing/1', history: [fencing] },
  grant: { grantNumber: 5, view, members: [1, 2], newestOn: [1], newestSince: 5 },
  resource: {
    resource: 'web',
    agent,
    records: [record],
    recurring: [execute],
    startedWith: {
      request: execute,
      secrets: { password: 'x' },
      isTakenOver: true,
      calls: '5-5',
      passedCheck: 'http://127.0.0.1/',
      passedTimeoutMs: 5000,
      isUnhealthy: true,
    },
    arriving: { request: execute, until: 1_767_225_600_000 as Epoch },
    inFlight: { request: execute, processId: 'lrm/1', callId: 5 },
    callId: 5,
    mark: 1,
    usualStartMs: 1200,
  },
  settings: { format: 'systole-settings/1', revision },
};
