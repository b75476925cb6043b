/** The engine's reasons as codes with fields, and the one function that turns them into text. */
import {
  type Action,
  type AddressHold,
  describeAddressHold,
  describeLinkProblem,
  type LinkProblem,
  plainIds,
  type ResourceNames,
} from '@systole/cib';

const texts = {
  placement: 'it was placed there',
  unplaced: 'no node is eligible to run it',
  displaced: 'it can no longer run there',
  restarting: 'it is being restarted there',
  updatingVersion: 'that node is still installing its current files or release',
  deployingElsewhere: 'a deploy is replacing its release on the node that was running it',
  oldVersion: 'that node lacks its current files or release',
  disabled: 'it is disabled',
  removed: 'it is no longer configured',
  unpromoted: 'it was not chosen for the promoted role',
  failure: 'it failed there',
  duplicate: 'it is active on several nodes',
  interruptedMigration: 'its live migration was interrupted',
  definition: 'its definition has changed',
  members: 'the members of its group have changed',
  requested: 'a restart was requested',
  quorum: 'this partition has no quorum',
  unmanaged: 'it is not managed',
  frozen: 'its ticket was revoked, and loss-policy is freeze',
  blocked: 'it is blocked',
  refusedStop: 'the service has refused to stop',
  stoppedByFailure: 'it failed, and on-fail keeps it stopped',
  fatalFailure: 'it failed with a fatal error that a restart on any node cannot fix',
  agentMissing: 'its agent is not installed here',
  localFailure: 'it failed here with an error that a restart on this node cannot fix',
  bannedByFailure: 'it failed here, and on-fail bans it from this node',
  failedStop: 'its stop failed here',
  unseen: 'it has not been seen since the cluster started',
  lost: 'it left the cluster without shutting down',
  daemonStopped: 'its daemon stopped unexpectedly',
  fencingRequested: 'its fencing was requested',
  joinOverdue: 'it did not join within node-pending-timeout',
  notAdmitted: 'it was not admitted to the cluster',
  fencedWithoutQuorum: 'its partition has no quorum, and no-quorum-policy is fence',
  connectionFailed: 'its connection has failed',
  hostLost: 'its host was lost',
  stopOnly: 'it is active on several nodes, and multiple-active is stop_only',
  cannotStop: 'it cannot be stopped there',
  staysUnmanaged: 'it is unmanaged, so it stays on its current node',
  'no-watchdog': 'the watchdog device of the node is missing, so it runs only stateless resources',
  'quorum-ending': 'nodes that are shutting down will take quorum with them',
  frozenWithoutQuorum: 'resources do not move to another node without quorum',
  stopAll: 'stop-all-resources is set',
  unreadyReplica: 'its agent does not report it as ready to take over',
  keptUnpromoted: 'target-role does not allow promotion',
  unknownState: 'its state is unknown',
  unrecoverableConnection: 'it may be running resources, and its connection cannot be recovered',
  machineMustStop: 'it is not connected, and its machine must stop',
  keepsPlace: 'it keeps its place while other resources are recovered',
  prerequisite: 'one of its prerequisites cannot start',
} as const;

/** Why an instance of a hot standby may not have the address. */
const unfitTexts = {
  restarting: 'is about to restart',
  unreachable: 'cannot be reached by clients',
  neverReached: 'has never answered a client probe',
  untested: 'is still being tested by the client probes',
  outdated: 'does not run its current files or release',
  flapping: 'keeps failing its health check',
  notReady: 'is not ready to serve',
} as const;

export type Unfit = keyof typeof unfitTexts;

const pinnedStates = { maintenance: 'in maintenance', cannotStop: 'unable to stop', unmanaged: 'unmanaged' } as const;

/** The causes with fields. `resource` is an ID, and `detail` comes from an agent or from the configuration check. */
interface Fields {
  unreachable: AtNode;
  unprobed: AtNode;
  unfencing: AtNode;
  fencing: AtNode;
  undelivered: AtNode;
  nodeDown: AtNode;
  shuttingDown: AtNode;
  standby: AtNode;
  withConnection: AtNode;
  inside: AtNode;
  localData: { readonly home: string };
  violation: { readonly constraint: string };
  partnerless: { readonly other: { readonly id: string } };
  /** Another resource performs an operation. */
  follows: { readonly other: { readonly id: string }; readonly verb: Action };
  /** Another resource cannot perform an operation. With `isLocal`, only its instance on the same node matters. */
  lacks: { readonly other: { readonly id: string }; readonly verb: Action; readonly isLocal?: boolean };
  operationFailed: Of & { readonly operation: string };
  failedEarlier: Of & { readonly operation: string };
  stopRefusedBy: Of;
  machineFailed: Of;
  machineUnplaced: Of;
  memberUnplaced: Of;
  mayStillRun: Of;
  negativeScore: Of;
  keepsRunning: Of;
  promotionStops: Of;
  makesRoom: Of & AtNode;
  evicts: Of & { readonly neededBy: string };
  neededBy: Of & { readonly state: keyof typeof pinnedStates };
  unfit: Of & { readonly why: Unfit };
  ruledOut: Of & AtNode & { readonly constraint: string };
  ticketRevoked: Of & { readonly ticket: string };
  ticketMissing: { readonly ticket: string };
  quorumPolicy: { readonly policy: string };
  machineChanges: { readonly from: string; readonly to: string };
  incompleteMigration: { readonly from: string; readonly to: string };
  unsupported: { readonly detail: string };
  notInstalled: { readonly detail: string };
  addressHold: { readonly hold: AddressHold };
  link: { readonly problem: LinkProblem };
}

type AtNode = { readonly node: { readonly name: string; readonly isUnclean: boolean } };
type Of = { readonly resource: string };
type Coded<Code extends keyof Fields = keyof Fields> = { [Each in Code]: { readonly type: Each } & Fields[Each] }[Code];

export type Cause = { readonly type: keyof typeof texts } | Coded;

export const participles: Readonly<Record<Action, string>> = {
  start: 'started',
  stop: 'stopped',
  promote: 'promoted',
  demote: 'demoted',
};

/** A replicated volume is mounted where it is promoted. */
const dataParticiples = { ...participles, promote: 'mounted', demote: 'unmounted' };

const participleFor = (names: ResourceNames, { other, verb }: Fields['follows']): string =>
  (names.partOf(other.id)?.kind === 'data' ? dataParticiples : participles)[verb];

/** A generated constraint has no name that the operator knows. */
const colocationName = (names: ResourceNames, id: string): string =>
  names.meaningOf(id) === undefined ? `colocation ${id}` : 'its colocation';

const sentences: { readonly [Code in keyof Fields]: (cause: Fields[Code], names: ResourceNames) => string } = {
  unreachable: ({ node }) => `${node.name} is ${node.isUnclean ? 'unclean and cannot be fenced' : 'not available'}`,
  unprobed: ({ node }) => `its state on ${node.name} is unknown`,
  unfencing: ({ node }) => `${node.name} must be unfenced`,
  fencing: ({ node }) => `${node.name} must be fenced`,
  undelivered: ({ node }) => `an operation could not be sent to ${node.name}`,
  nodeDown: ({ node }) => `${node.name} is down`,
  shuttingDown: ({ node }) => `${node.name} is shutting down`,
  standby: ({ node }) => `${node.name} is in standby`,
  withConnection: ({ node }) => `it must run with the connection to ${node.name}`,
  inside: ({ node }) => `it must run inside ${node.name}`,
  localData: ({ home }) => `its data is only on ${home}`,
  violation: ({ constraint }, names) => `it violates ${colocationName(names, constraint)}`,
  partnerless: ({ other }, names) => `it needs an instance of ${names.of(other.id)} on the same node`,
  follows: (cause, names) => `it depends on ${names.of(cause.other.id)}, which is being ${participleFor(names, cause)}`,
  lacks: (cause, names) =>
    `${names.of(cause.other.id)} cannot be ${participleFor(names, cause)}${cause.isLocal === true ? ' there' : ''}`,
  operationFailed: ({ resource, operation }, names) =>
    `the ${names.operation(resource, operation)} of ${names.of(resource)} failed`,
  failedEarlier: ({ resource, operation }, names) =>
    `an earlier ${names.operation(resource, operation)} of ${names.of(resource)} failed`,
  stopRefusedBy: ({ resource }, names) => `${names.of(resource)} has refused to stop`,
  machineFailed: ({ resource }, names) => `${names.of(resource)} has failed`,
  machineUnplaced: ({ resource }, names) => `${names.of(resource)}, in which it runs, has no node`,
  memberUnplaced: ({ resource }, names) => `its group is promoted as a whole, and ${names.of(resource)} will not run`,
  mayStillRun: ({ resource }, names) => `it is unreachable, and ${names.of(resource)} may still be running there`,
  negativeScore: ({ resource }, names) => `${names.of(resource)} has a negative score there`,
  keepsRunning: ({ resource }, names) => `${names.of(resource)} could not keep running otherwise`,
  promotionStops: ({ resource }, names) => `its promotion would stop ${names.of(resource)}`,
  makesRoom: ({ resource, node }, names) => `${names.of(resource)} could not run on ${node.name} otherwise`,
  evicts: ({ resource, neededBy }, names) => `it would evict ${names.of(resource)}, which ${names.of(neededBy)} needs`,
  neededBy: ({ resource, state }, names) => `${names.of(resource)} depends on it and is ${pinnedStates[state]}`,
  unfit: ({ resource, why }, names) => `${names.of(resource)} ${unfitTexts[why]} there`,
  ruledOut: ({ constraint, resource, node }, names) =>
    `${colocationName(names, constraint)} with ${names.of(resource)} rules out ${node.name}`,
  ticketRevoked: ({ ticket, resource }, names) =>
    `ticket ${ticket} was revoked, and ${names.of(resource)} has loss-policy=fence`,
  ticketMissing: ({ ticket }) => `ticket ${ticket} is not granted`,
  quorumPolicy: ({ policy }) => `this partition has no quorum, and no-quorum-policy is ${policy}`,
  machineChanges: ({ from, to }) => `its machine changes from ${from} to ${to}`,
  incompleteMigration: ({ from, to }) => `its migration from ${from} to ${to} did not complete`,
  unsupported: ({ detail }) => detail,
  notInstalled: ({ detail }) => `a probe found that it cannot run here${detail === '' ? '' : `: ${detail}`}`,
  addressHold: ({ hold }) => describeAddressHold(hold),
  link: ({ problem }) => describeLinkProblem(problem),
};

const hasFields = (cause: Cause): cause is Coded => cause.type in sentences;

const sentenceOf = <Code extends keyof Fields>(cause: Coded<Code>, names: ResourceNames): string =>
  sentences[cause.type](cause, names);

/** A clause that can follow "because". */
export const describeCause = (cause: Cause, names: ResourceNames = plainIds): string =>
  hasFields(cause) ? sentenceOf(cause, names) : texts[cause.type];
