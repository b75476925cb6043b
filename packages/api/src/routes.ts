/**
 * Every route of the HTTP API outside the web console, by its OpenAPI operation ID. The client's methods, the daemon's
 * validation and permission checks, and the reference are derived from this table.
 *
 * The shell loads this file at startup, so it imports only types from the files that contain schemas.
 */
import type { Cib, CibVersion, Configuration, Copies, CopiesRequest } from '@systole/cib';
import type { Finding, RequestOutcome } from './console.ts';
import type {
  ConsoleAccess,
  ConsoleLink,
  ConsoleRequest,
  LinkRequest,
  MetricsAccess,
  MetricsRequest,
  RevokeSessionsRequest,
  SessionsRevoked,
} from './console-settings.ts';
import type { ConfigurationRow, HistoryTopic } from './history.ts';
import type { ProcedureControlRequest, ProcedureRequest, Procedures } from './procedures.ts';
import type { ReplicationLogin, ReplicationLoginRequest } from './replication-login.ts';
import type {
  AttributesRequest,
  ChangeRequest,
  CleanUpRequest,
  ConfirmRequest,
  DeviceRequest,
  FenceRequest,
  NetworkRequest,
  Override,
  ReplaceRequest,
  RotateKeyRequest,
  TestAlertsRequest,
  TrustDeviceRequest,
  UndoRequest,
} from './requests.ts';
import type { FencingMeans, Resilience, ResiliencePreview, ResiliencePreviewRequest } from './resilience.ts';
import type { ResourceLogs } from './resource-logs.ts';
import { body, json, parameters, type Route, type TypeOf } from './route.ts';
import type {
  DefinedService,
  ServiceMatch,
  ServiceMatchRequest,
  ServicePlanRequest,
  ServicePlans,
} from './service-definition.ts';
import type { JobRow } from './jobs.ts';
import type { ServiceReloadRequest } from './service-reload.ts';
import type { NewVersion, NewVersionRequest } from './service-versions.ts';
import type { ServiceSurveyRequest } from './service-survey.ts';
import type {
  AlertTestRow,
  EventRow,
  FencingRow,
  Gathered,
  KeyReport,
  NetworkReport,
  RemoteKey,
  StatusReport,
  TransitionRow,
} from './status.ts';
import type { TakeoverRequest } from './takeover.ts';

export interface Versioned {
  readonly version: CibVersion;
  readonly text: string;
  /** Problems that admission control found in the change but that did not cause it to be rejected. */
  readonly warnings?: readonly Finding[];
  /** Present with the parameter `wait`. Without it, the change has only been accepted, and may still fail to take effect. */
  readonly outcome?: RequestOutcome;
}

type Empty = Readonly<Record<string, never>>;
/** Internal state for diagnosis, whose fields are not specified. */
type Diagnostics = Readonly<Record<string, unknown>>;
type Fenced = { target: string; reason: string; devices: readonly string[] };

interface MemberQuery {
  readonly what: 'events' | 'files' | 'inputs' | 'input' | 'likeness' | 'probes' | 'remote';
  readonly since?: number;
  readonly topic?: HistoryTopic | undefined;
  readonly transition?: string;
  readonly node?: string;
  readonly server?: string;
  readonly port?: number;
}

/** The daemon limits fencing to `fencing-timeout` for each device that it tries. This only catches a hung daemon. */
const fenceTimeoutMs = 4 * 3_600_000;

/** Members have 8 s to reply, and compressing the replies is slow on a busy machine. */
const gatherTimeoutMs = 30_000;

interface ChangeParameters {
  readonly override?: Override | undefined;
  readonly stops?: 'accept' | undefined;
  readonly wait?: number | undefined;
}

const overridable = parameters<ChangeParameters>({
  override: '`force` or `import`, to accept a change that validation would refuse, or that stops other services.',
  stops:
    '`accept`, to accept a change that stops services that it does not ask to stop. Unlike `override`, it does not relax validation.',
  wait: 'Milliseconds to wait for the result, like `systole --wait`. A change that stops a service that it does not ask to stop is rolled back, and a request that is not fulfilled is an error. Without it, success only means that the change was accepted.',
});

/** The daemon waits for the change, for a slow recovery, and twice more for a rollback. */
const changeTimeoutMs = ({ wait }: { readonly wait?: number | undefined }): number | undefined =>
  wait && 4 * wait + 90_000;

export const routes = {
  getStatus: {
    method: 'GET',
    path: '/v1/status',
    summary: 'Get the status of the cluster: findings, quorum, nodes and resources',
    permission: 'filtered',
    parameters: parameters<{ output?: boolean }>({
      output:
        'With `false`, the findings do not quote the output of failed operations. Without `write cib`, they never do.',
    }),
    response: json<StatusReport>(),
  },
  getResilience: {
    method: 'GET',
    path: '/v1/resilience',
    summary: 'Get the failures that the cluster would and would not survive',
    permission: 'read',
    action: 'read the resilience analysis',
    parameters: parameters<{ wait: boolean; analyze?: boolean }>({
      wait: '`false` does not wait for the analysis of a large cluster.',
      analyze: '`false` skips the analysis, and returns only the results of the standby checks.',
    }),
    response: json<Resilience>(),
    // The analysis of a large cluster takes up to ten seconds per node.
    timeoutMs: ({ wait }: { readonly wait: boolean }) => (wait ? 600_000 : undefined),
  },
  previewResilience: {
    method: 'POST',
    path: '/v1/resilience/preview',
    summary: 'Preview the effect of a change or a stopped node on resilience',
    permission: 'read',
    action: 'read the resilience analysis',
    request: body<ResiliencePreviewRequest>('resiliencePreview'),
    limit: 'configuration',
    response: json<ResiliencePreview>(),
  },
  waitUntilIdle: {
    method: 'GET',
    path: '/v1/wait',
    summary: 'Wait until the cluster is idle',
    permission: 'none',
    parameters: parameters<{ timeout: number }>({
      timeout: 'Maximum wait in milliseconds. The default is 30 seconds, and the limit is 24 hours.',
    }),
    response: json<{ isIdle: boolean }>(),
    timeoutMs: ({ timeout }: { readonly timeout: number }) => timeout + 5000,
  },
  readmitNode: {
    method: 'POST',
    path: '/v1/nodes/readmit',
    summary: 'Readmit an excluded node, or admit another machine under its name',
    permission: 'write',
    request: body<ConfirmRequest>('confirm'),
    response: json<Versioned>(),
  },
  shutDown: {
    method: 'POST',
    path: '/v1/shut-down',
    summary: 'Begin a graceful shutdown of this daemon',
    permission: 'write',
    action: 'stop the daemon',
    response: json<Empty>(),
  },
  getCib: {
    method: 'GET',
    path: '/v1/cib',
    summary: 'Get the CIB: configuration and status',
    permission: 'filtered',
    response: json<{ cib: Cib }>(),
  },
  /** Responds once a quorum of members has written the change to disk. */
  changeConfiguration: {
    method: 'POST',
    path: '/v1/cib/change',
    summary: 'Apply edits to the configuration',
    permission: 'targets',
    parameters: parameters<ChangeParameters & { origin?: string | undefined }>({
      ...overridable.descriptions,
      origin:
        'For a `service` command, the JSON object `{"type": "service", "verb": VERB, "service": NAME}`. It allows changes to the replicated volume of that service, and grants no permission.',
    }),
    request: body<ChangeRequest>('change'),
    limit: 'configuration',
    timeoutMs: changeTimeoutMs,
    response: json<Versioned>(),
  },
  replaceConfiguration: {
    method: 'POST',
    path: '/v1/cib/replace',
    summary: 'Replace the whole configuration',
    permission: 'targets',
    parameters: parameters<ChangeParameters & { prune?: boolean | undefined }>({
      ...overridable.descriptions,
      prune: '`true`, to remove the services that the configuration omits. Neither `override` nor `stops` implies it.',
    }),
    request: body<ReplaceRequest>('replace'),
    limit: 'configuration',
    timeoutMs: changeTimeoutMs,
    response: json<Versioned>(),
  },
  listConfigurations: {
    method: 'GET',
    path: '/v1/cib/configurations',
    summary: 'List the last 100 configuration changes',
    permission: 'read',
    action: 'read the history of changes',
    response: json<{ configurations: readonly ConfigurationRow[] }>(),
  },
  getConfiguration: {
    method: 'GET',
    path: '/v1/cib/configurations/at',
    summary: 'Get an earlier configuration',
    permission: 'filtered',
    parameters: parameters<{ epoch: number }>({ epoch: 'Number of the configuration.' }),
    response: json<{ configuration: Configuration }>(),
  },
  restoreConfiguration: {
    method: 'POST',
    path: '/v1/cib/undo',
    summary: 'Restore an earlier configuration',
    permission: 'targets',
    parameters: overridable,
    request: body<UndoRequest>('undo'),
    timeoutMs: changeTimeoutMs,
    response: json<Versioned>(),
  },
  setAttributes: {
    method: 'POST',
    path: '/v1/attributes',
    summary: 'Set or delete transient node attributes',
    permission: 'targets',
    request: body<AttributesRequest>('attributes'),
    limit: 'configuration',
    response: json<Versioned>(),
  },
  cleanUp: {
    method: 'POST',
    path: '/v1/clean-up',
    summary: 'Clear the failures or the whole operation history of resources',
    permission: 'targets',
    request: body<CleanUpRequest>('cleanUp'),
    response: json<Versioned>(),
  },
  fence: {
    method: 'POST',
    path: '/v1/fencing/fence',
    summary: 'Fence a node, and wait for the result',
    permission: 'write',
    request: body<FenceRequest>('fence'),
    response: json<Fenced>(),
    timeoutMs: fenceTimeoutMs,
  },
  confirmDown: {
    method: 'POST',
    path: '/v1/fencing/confirm',
    summary: 'Confirm that a node is down, without fencing it',
    permission: 'write',
    request: body<ConfirmRequest>('confirm'),
    response: json<Fenced>(),
  },
  getFencingHistory: {
    method: 'GET',
    path: '/v1/fencing/history',
    summary: 'Get the fencing history',
    permission: 'read',
    action: 'read the fencing history',
    response: json<{ history: readonly FencingRow[] }>(),
  },
  clearFencingHistory: {
    method: 'POST',
    path: '/v1/fencing/history/clean',
    summary: 'Clear the fencing history',
    permission: 'write',
    parameters: parameters<{ target?: string | undefined }>({ target: 'Clear only the entries of this node.' }),
    response: json<Empty>(),
  },
  queryDevice: {
    method: 'POST',
    path: '/v1/fencing/device',
    summary: 'Run the monitor, list or status action of a fence device',
    permission: 'write',
    request: body<DeviceRequest>('device'),
    response: json<{ device: string; isOk: boolean; reason: string; targets?: readonly string[]; isOn?: boolean }>(),
    timeoutMs: fenceTimeoutMs,
  },
  trustDevice: {
    method: 'POST',
    path: '/v1/fencing/trust',
    summary: 'Use a distrusted fence device for a node again',
    permission: 'write',
    request: body<TrustDeviceRequest>('trustDevice'),
    response: json<{ wasDistrusted: boolean }>(),
  },
  listDevices: {
    method: 'GET',
    path: '/v1/fencing/devices',
    summary: 'List the devices that can fence a node',
    permission: 'read',
    parameters: parameters<{ target: string }>({ target: 'Node name.' }),
    response: json<{ target: string; devices: readonly string[] } & FencingMeans>(),
    timeoutMs: fenceTimeoutMs,
  },
  getQuorum: {
    method: 'GET',
    path: '/v1/quorum',
    summary: 'Get the votes and quorum state of this node',
    permission: 'none',
    response: json<Diagnostics>(),
  },
  proceedWithoutNodes: {
    method: 'POST',
    path: '/v1/quorum/proceed',
    summary: 'Stop waiting for missing nodes after a cold start',
    permission: 'write',
    response: json<Empty>(),
  },
  forceQuorum: {
    method: 'POST',
    path: '/v1/quorum/force',
    summary: 'Force quorum without a majority',
    permission: 'write',
    response: json<Empty>(),
  },
  getMessaging: {
    method: 'GET',
    path: '/v1/messaging',
    summary: 'Get the membership, peers, links and counters of this node',
    permission: 'none',
    response: json<Diagnostics>(),
  },
  recordMessaging: {
    method: 'POST',
    path: '/v1/messaging/record',
    summary: 'Save a recording of recent cluster traffic on this node',
    permission: 'write',
    action: 'write a messaging recording',
    response: json<{ path: string }>(),
  },
  getNetwork: {
    method: 'GET',
    path: '/v1/network',
    summary: 'Get the links and timing of this node',
    permission: 'none',
    response: json<NetworkReport>(),
  },
  /** Responds once the change is applied on all nodes, or rolled back on all. */
  changeNetwork: {
    method: 'POST',
    path: '/v1/network',
    summary: 'Change links, timing, quorum settings, the cluster name or the node list on all nodes',
    permission: 'write',
    request: body<NetworkRequest>('network'),
    response: json<Empty>(),
  },
  getKeys: {
    method: 'GET',
    path: '/v1/keys',
    summary: 'Get the IDs of the cluster keys and the progress of a rotation',
    permission: 'none',
    response: json<KeyReport>(),
  },
  /** Responds once the new key is on this node's disk. `getKeys` reports the progress of the rotation. */
  rotateKey: {
    method: 'POST',
    path: '/v1/keys/rotate',
    summary: 'Begin a rotation of the cluster key',
    permission: 'write',
    request: body<RotateKeyRequest>('rotateKey'),
    response: json<{ to: number }>(),
  },
  getRemoteKey: {
    method: 'GET',
    path: '/v1/remotes/key',
    summary: 'Get the key of a remote node',
    permission: 'write',
    action: 'read the key of a remote node',
    parameters: parameters<{ node: string }>({ node: 'Node name.' }),
    response: json<RemoteKey>(),
  },
  listEvents: {
    method: 'GET',
    path: '/v1/events',
    summary: 'List the recent events of this node',
    permission: 'read',
    action: 'read events',
    parameters: parameters<{ since?: number }>({ since: 'Number of the first event to return.' }),
    response: json<{ events: readonly EventRow[] }>(),
  },
  streamEvents: {
    method: 'GET',
    path: '/v1/events/stream',
    summary: 'Stream events as they happen; `Last-Event-ID` resumes a stream',
    permission: 'read',
    action: 'read events',
    mediaType: 'text/event-stream',
  },
  listTransitions: {
    method: 'GET',
    path: '/v1/transitions',
    summary: 'List the transitions that this node executed as DC',
    permission: 'read',
    action: 'read transitions',
    response: json<{ transitions: readonly TransitionRow[] }>(),
  },
  /** A log can contain a secret that the cluster does not know and so cannot mask, such as a replaced password. */
  getResourceLogs: {
    method: 'GET',
    path: '/v1/resources/logs',
    summary: "Collect a resource's recent output from all members",
    permission: 'write',
    action: 'read the logs of resources',
    parameters: parameters<{ resource: string; lines?: number; procedure?: boolean }>({
      resource: 'ID of a primitive, group or clone.',
      lines: 'Number of lines from each log; 30 by default.',
      procedure: '`true` returns the logs as a procedure on this node has last read them, before its rollback.',
    }),
    response: json<ResourceLogs>(),
    timeoutMs: gatherTimeoutMs,
  },
  queryMembers: {
    method: 'GET',
    path: '/v1/gather',
    summary: 'Collect information from all members',
    permission: 'read',
    parameters: parameters<MemberQuery>({
      what: '`events`, `files` (for a report), `inputs` (list of policy engine inputs), `input` (one of them), `likeness` (versions, settings and agents), `probes` (ARP test) or `remote` (connection test).',
      since: 'Earliest time, in milliseconds since the Unix epoch.',
      topic: 'For `events`: return only what `availability`, `failovers`, `transitions` or the `timeline` needs.',
      transition: 'For `input`: ID of the transition.',
      node: 'For `remote`: name of the remote node.',
      server: 'For `remote`: its address.',
      port: 'For `remote`: its port.',
    }),
    response: json<Gathered>(),
    timeoutMs: gatherTimeoutMs,
  },
  /** Responds once every delivery has finished or timed out. */
  testAlerts: {
    method: 'POST',
    path: '/v1/alerts/test',
    summary: 'Send a test alert',
    permission: 'write',
    request: body<TestAlertsRequest>('testAlerts'),
    response: json<{ recipients: readonly AlertTestRow[] }>(),
    timeoutMs: 180_000,
  },
  enableMetrics: {
    method: 'POST',
    path: '/v1/metrics/enable',
    summary: 'Open the monitoring port of this node',
    permission: 'write',
    request: body<MetricsRequest>('enableMetrics'),
    response: json<MetricsAccess>(),
  },
  disableMetrics: {
    method: 'POST',
    path: '/v1/metrics/disable',
    summary: 'Close the monitoring port of this node',
    permission: 'write',
    request: body<Empty>('empty'),
    response: json<Empty>(),
  },
  enableConsole: {
    method: 'POST',
    path: '/v1/console/enable',
    summary: 'Open the web console of this node',
    permission: 'write',
    request: body<ConsoleRequest>('enableConsole'),
    response: json<ConsoleAccess>(),
  },
  disableConsole: {
    method: 'POST',
    path: '/v1/console/disable',
    summary: 'Close the web console of this node',
    permission: 'write',
    request: body<Empty>('empty'),
    response: json<Empty>(),
  },
  /** Open to every shell user, because the session gets that user's own permissions and no more. */
  createConsoleLink: {
    method: 'POST',
    path: '/v1/console/link',
    summary: 'Create a single-use sign-in link for the caller',
    permission: 'none',
    request: body<LinkRequest>('consoleLink'),
    response: json<ConsoleLink>(),
  },
  /** Revoking another user's sessions requires full write access. */
  endConsoleSessions: {
    method: 'POST',
    path: '/v1/console/end',
    summary: 'Revoke console sessions',
    permission: 'targets',
    request: body<RevokeSessionsRequest>('endPasses'),
    response: json<SessionsRevoked>(),
  },
  listProcedures: {
    method: 'GET',
    path: '/v1/procedures',
    summary: 'List the procedures in progress, and the last outcome of each service and node',
    permission: 'filtered',
    response: json<Procedures>(),
  },
  startProcedure: {
    method: 'POST',
    path: '/v1/procedures/start',
    summary: "Start a procedure, which the daemons execute with the caller's permissions",
    permission: 'targets',
    request: body<ProcedureRequest>('procedure'),
    limit: 'configuration',
    response: json<Empty>(),
  },
  controlProcedure: {
    method: 'POST',
    path: '/v1/procedures/control',
    summary: 'Cancel, abandon or release a procedure that the daemons execute',
    permission: 'targets',
    request: body<ProcedureControlRequest>('procedureControl'),
    response: json<Empty>(),
  },
  getServiceDefinition: {
    method: 'GET',
    path: '/v1/services/definition',
    summary: 'Get the definition of a service, with its secrets masked',
    permission: 'read',
    action: 'read the definition of a service',
    parameters: parameters<{ name: string }>({ name: 'The name of the service.' }),
    response: json<DefinedService>(),
  },
  matchService: {
    method: 'POST',
    path: '/v1/services/definition',
    summary: 'Add or change a service so that it matches a definition, as "systole apply" does',
    permission: 'write',
    action: 'add or change a service, which requires "write cib"',
    request: body<ServiceMatchRequest>('serviceMatch'),
    limit: 'definition',
    response: json<ServiceMatch>(),
    // The nodes are checked, and another procedure may have to finish first.
    timeoutMs: 600_000,
  },
  planServices: {
    method: 'POST',
    path: '/v1/services/plan',
    summary: "Plan service commands, with the caller's permissions for each check of the nodes",
    permission: 'targets',
    request: body<ServicePlanRequest>('servicePlan'),
    limit: 'configuration',
    response: json<ServicePlans>(),
    // A deploy waits for the standby checks.
    timeoutMs: 900_000,
  },
  surveyService: {
    method: 'POST',
    path: '/v1/services/survey',
    summary: 'Inspect and prepare the members for a new service',
    action: 'add, change, deploy or export a service, which requires "write cib"',
    permission: 'write',
    request: body<ServiceSurveyRequest>('serviceSurvey'),
    limit: 'definition',
    response: json<Gathered>(),
    timeoutMs: gatherTimeoutMs,
  },
  runJob: {
    method: 'POST',
    path: '/v1/services/run',
    summary: 'Request a run of a job now; the status has its result',
    action: 'run a job',
    permission: 'write',
    parameters: parameters<{ name: string }>({ name: 'The name of the job.' }),
    response: json<JobRow>(),
  },
  backUpService: {
    method: 'POST',
    path: '/v1/services/backup',
    summary: "Request a full backup of a service's data now; the status has its result",
    action: 'back up a service',
    permission: 'write',
    parameters: parameters<{ name: string; test?: 'true' }>({
      name: 'The name of the service.',
      test: 'With `true`, a restore test is requested instead.',
    }),
    response: json<{ readonly node: string }>(),
  },
  reloadBackupKey: {
    method: 'POST',
    path: '/v1/backup-key',
    summary: "Read this node's backup key again, and offer it to the other members; root only",
    action: 'reload the backup key',
    permission: 'root',
    response: json<{ readonly revision?: number }>(),
  },
  accessCopies: {
    method: 'POST',
    path: '/v1/copies',
    summary: 'Read the record of which copies of a database or a volume are current, or replace it if it is unchanged',
    action: 'access a record of current copies',
    permission: 'write',
    request: body<CopiesRequest>('copies'),
    response: json<Copies>(),
  },
  reloadService: {
    method: 'POST',
    path: '/v1/services/reload',
    summary: "Check a service's configuration, or reload it, on some members",
    permission: 'write',
    request: body<ServiceReloadRequest>('serviceReload'),
    limit: 'definition',
    response: json<Gathered>(),
    timeoutMs: gatherTimeoutMs,
  },
  createVersion: {
    method: 'POST',
    path: '/v1/services/versions',
    summary: "Store a new version of a service's files or release on this node, for a procedure to install",
    permission: 'write',
    action: 'publish files or deploy a release',
    request: body<NewVersionRequest>('newVersion'),
    limit: 'definition',
    response: json<NewVersion>(),
    timeoutMs: 120_000,
  },
  fetchReplicationLogin: {
    method: 'POST',
    path: '/v1/postgresql/login',
    summary: "Fetch a PostgreSQL pair's replication password from a member; root only",
    permission: 'root',
    action: 'read the replication password',
    request: body<ReplicationLoginRequest>('replicationLogin'),
    response: json<ReplicationLogin>(),
    timeoutMs: 120_000,
  },
  takeOver: {
    method: 'POST',
    path: '/v1/takeover',
    summary: 'Run steps of a takeover from Pacemaker on the members; root only',
    permission: 'root',
    action: 'take over a cluster',
    request: body<TakeoverRequest>('takeover'),
    limit: 'configuration',
    response: json<Gathered>(),
    timeoutMs: gatherTimeoutMs,
  },
  runTool: {
    method: 'POST',
    path: '/v1/agent-command',
    summary:
      "Run one of Pacemaker's tools. The request is a list of netstrings; the response has lines `o OUTPUT`, `e ERROR` and `x CODE`",
    permission: 'targets',
    limit: 'configuration',
    mediaType: 'text/plain',
  },
  getMetrics: {
    method: 'GET',
    path: '/metrics',
    summary: 'Get Prometheus metrics; cluster metrics are served only on the monitoring port',
    permission: 'none',
    mediaType: 'text/plain',
    monitoring: 'also',
  },
  getHealth: {
    method: 'GET',
    path: '/health',
    summary: 'Get the one-line health summary of the cluster',
    permission: 'none',
    mediaType: 'text/plain',
    monitoring: 'only',
    statuses: { 503: 'The state is CRITICAL.' },
  },
  isResourceHere: {
    method: 'GET',
    path: '/here/{resource}',
    summary: 'Check whether a resource runs on this node',
    permission: 'none',
    parameters: parameters<{ resource: string; role?: string }>({
      resource: 'ID of a resource, group or clone.',
      role: 'Required role, such as `promoted`.',
    }),
    mediaType: 'text/plain',
    monitoring: 'only',
    statuses: {
      400: 'The role is invalid.',
      404: 'There is no such resource.',
      503: 'The resource does not run here.',
    },
  },
} as const satisfies Readonly<Record<string, Route>>;

export type RouteId = keyof typeof routes;

/** `unknown` stands for a part that the route does not have. */
export type RequestOf<Id extends RouteId> = TypeOf<(typeof routes)[Id], 'request'>;
export type ParametersOf<Id extends RouteId> = TypeOf<(typeof routes)[Id], 'parameters'>;
export type ResponseOf<Id extends RouteId> = TypeOf<(typeof routes)[Id], 'response'>;

/** The routes that respond with JSON. */
export type JsonRouteId = { [Id in RouteId]: (typeof routes)[Id] extends { response: object } ? Id : never }[RouteId];
