/** Schema of the whole CIB, including the status section. */
import { copyRequests, copyStates } from '@systole/ra/copy-record';
import { Type } from 'typebox';
import { attributeSets } from './attributes.ts';
import { configuration } from './configuration.ts';
import { count, flag, list, object, optional, text, texts, word, words } from './values.ts';

const operationRecord = object({
  id: word,
  key: optional(word),
  operation: word,
  intervalMs: count,
  callId: Type.Integer(),
  exitCode: Type.Integer(),
  status: Type.Integer(),
  exitReason: optional(text),
  transitionKey: optional(text),
  transitionMagic: optional(text),
  onNode: optional(word),
  lastChange: optional(count),
  lastRun: optional(count),
  execMs: optional(count),
  queueMs: optional(count),
  featureSet: optional(text),
  digest: optional(text),
  restartDigest: optional(text),
  forceRestart: optional(text),
  secureDigest: optional(text),
  secureParameters: optional(text),
  migrateSource: optional(word),
  migrateTarget: optional(word),
  isClosed: optional(Type.Literal(true)),
  reportedBy: optional(text),
  other: optional(texts),
});

const history = object({
  id: word,
  agent: object({ class: optional(text), provider: optional(text), type: optional(text) }),
  container: optional(word),
  shutdownLock: optional(text),
  operations: list(operationRecord),
});

const nodeState = object({
  id: word,
  name: optional(word),
  inCluster: optional(text),
  controller: optional(text),
  join: optional(text),
  expected: optional(text),
  isRemote: optional(flag),
  wasFenced: optional(text),
  inMaintenance: optional(text),
  other: optional(texts),
  transientAttributes: attributeSets,
  transientUtilization: optional(attributeSets),
  history: list(history),
});

const ticketState = object({
  id: word,
  isGranted: optional(flag),
  isStandby: optional(flag),
  lastGranted: optional(text),
  other: optional(texts),
});

const procedure = object({
  runId: word,
  kind: word,
  node: word,
  holder: word,
  user: text,
  command: text,
  startedAt: count,
  step: text,
  deadline: optional(count),
  failure: optional(text),
  restoresOnline: optional(Type.Literal(true)),
  restoresVotes: optional(count),
  data: optional(texts),
});

const outcome = object({
  id: word,
  service: optional(word),
  node: optional(word),
  runId: word,
  kind: word,
  holder: word,
  user: text,
  command: text,
  startedAt: count,
  endedAt: count,
  result: words('succeeded', 'rolledBack', 'failed', 'cancelled', 'abandoned'),
  cause: optional(text),
  reasonCode: optional(text),
  failedOn: optional(word),
  isUnreported: optional(Type.Literal(true)),
});

const jobRun = object({
  id: text,
  node: text,
  trigger: words('schedule', 'request', 'repeat', 'timer'),
  due: optional(count),
  user: optional(text),
  boot: optional(text),
  startedAt: count,
  endedAt: optional(count),
  result: optional(words('succeeded', 'failed', 'timedOut', 'interrupted', 'missed')),
  cause: optional(text),
  output: optional(text),
  isDismissed: optional(Type.Literal(true)),
});

const jobRecord = object({
  schedule: optional(text),
  timeZone: optional(text),
  plannedAt: optional(count),
  next: optional(count),
  requestedBy: optional(text),
  lastSuccessAt: optional(count),
  runs: list(jobRun),
});

const copyRecord = object({
  copies: Type.Record(Type.String(), words(...copyStates)),
  requests: Type.Record(Type.String(), words(...copyRequests)),
  details: Type.Record(Type.String(), text),
});

const header = object({
  validateWith: optional(text),
  featureSet: optional(text),
  hasQuorum: optional(flag),
  dcId: optional(text),
  executionDate: optional(count),
  lastWritten: optional(text),
  updateOrigin: optional(text),
  updateUser: optional(text),
  updateClient: optional(text),
  other: optional(texts),
});

const versionNumber = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

export const cib = object({
  version: object({ adminEpoch: versionNumber, epoch: versionNumber, updates: versionNumber }),
  header,
  configuration,
  status: object({
    nodes: list(nodeState),
    tickets: list(ticketState),
    procedure: optional(procedure),
    concurrent: optional(Type.Record(word, procedure, { minProperties: 1, additionalProperties: false })),
    outcomes: optional(list(outcome)),
    jobs: optional(Type.Record(Type.String(), jobRecord)),
    copies: optional(Type.Record(Type.String(), copyRecord)),
    unmanaged: optional(object({ resources: list(Type.String()), nodes: list(Type.String()) })),
  }),
});
