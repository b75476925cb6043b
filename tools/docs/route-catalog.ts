/**
 * The documentation of every route outside the web console. `npm run docs` generates the OpenAPI description from it: the paths and
 * texts from `routeCatalog`, and the JSON schemas from the type `RouteBodies`.
 */
import {
  monitoringRoutes,
  routes,
  type AlertTestRow,
  type AttributesRequest,
  type ChangeRequest,
  type CleanUpRequest,
  type ConfigurationRow,
  type ConfirmRequest,
  type ConsoleAccess,
  type ConsoleLink,
  type ConsoleRequest,
  type DeviceRequest,
  type ErrorBody,
  type EventRow,
  type FenceRequest,
  type FencingMeans,
  type FencingRow,
  type Gathered,
  type KeyReport,
  type LinkRequest,
  type MetricsAccess,
  type MetricsRequest,
  type NetworkReport,
  type NetworkRequest,
  type RemoteKey,
  type ResourceLogs,
  type ReplaceRequest,
  type Resilience,
  type ResiliencePreview,
  type ResiliencePreviewRequest,
  type RevokeSessionsRequest,
  type RotateKeyRequest,
  type SessionsRevoked,
  type StatusReport,
  type ServiceSurveyRequest,
  type TakeoverRequest,
  type TestAlertsRequest,
  type TransitionRow,
  type TrustDeviceRequest,
  type UndoRequest,
  type Versioned,
} from '@systole/api';
import type { Cib, Configuration } from '@systole/cib';

type Empty = Readonly<Record<string, never>>;
/** Internal state for diagnosis, whose fields are not specified. */
type Diagnostics = Readonly<Record<string, unknown>>;
type Fenced = { target: string; reason: string; devices: readonly string[] };

/** The JSON bodies of each route. Routes that exchange plain text have none. */
export interface RouteBodies {
  getStatus: { response: StatusReport };
  getResilience: { response: Resilience };
  previewResilience: { request: ResiliencePreviewRequest; response: ResiliencePreview };
  waitUntilIdle: { response: { isIdle: boolean } };
  readmitNode: { request: ConfirmRequest; response: Versioned };
  shutDown: { response: Empty };
  getCib: { response: { cib: Cib } };
  changeConfiguration: { request: ChangeRequest; response: Versioned };
  replaceConfiguration: { request: ReplaceRequest; response: Versioned };
  listConfigurations: { response: { configurations: readonly ConfigurationRow[] } };
  getConfiguration: { response: { configuration: Configuration } };
  restoreConfiguration: { request: UndoRequest; response: Versioned };
  setAttributes: { request: AttributesRequest; response: Versioned };
  cleanUp: { request: CleanUpRequest; response: Versioned };
  fence: { request: FenceRequest; response: Fenced };
  confirmDown: { request: ConfirmRequest; response: Fenced };
  getFencingHistory: { response: { history: readonly FencingRow[] } };
  clearFencingHistory: { response: Empty };
  queryDevice: { request: DeviceRequest; response: { isOk: boolean; reason: string; targets?: readonly string[] } };
  trustDevice: { request: TrustDeviceRequest; response: { wasDistrusted: boolean } };
  listDevices: { response: { devices: readonly string[] } & FencingMeans };
  getQuorum: { response: Diagnostics };
  proceedWithoutNodes: { response: Empty };
  forceQuorum: { response: Empty };
  getMessaging: { response: Diagnostics };
  recordMessaging: { response: { path: string } };
  getNetwork: { response: NetworkReport };
  changeNetwork: { request: NetworkRequest; response: Empty };
  getKeys: { response: KeyReport };
  rotateKey: { request: RotateKeyRequest; response: { to: number } };
  getRemoteKey: { response: RemoteKey };
  listEvents: { response: { events: readonly EventRow[] } };
  streamEvents: object;
  listTransitions: { response: { transitions: readonly TransitionRow[] } };
  getResourceLogs: { response: ResourceLogs };
  queryMembers: { response: Gathered };
  testAlerts: { request: TestAlertsRequest; response: { recipients: readonly AlertTestRow[] } };
  enableMetrics: { request: MetricsRequest; response: MetricsAccess };
  disableMetrics: { request: Empty; response: Empty };
  enableConsole: { request: ConsoleRequest; response: ConsoleAccess };
  disableConsole: { request: Empty; response: Empty };
  createConsoleLink: { request: LinkRequest; response: ConsoleLink };
  endConsoleSessions: { request: RevokeSessionsRequest; response: SessionsRevoked };
  surveyService: { request: ServiceSurveyRequest; response: Gathered };
  takeOver: { request: TakeoverRequest; response: Gathered };
  runTool: object;
  getMetrics: object;
  getHealth: object;
  isResourceHere: object;
}

export interface Route {
  readonly method: 'GET' | 'POST';
  /** A path parameter is written as `{name}`. */
  readonly path: string;
  readonly summary: string;
  /** Descriptions of the path and query parameters. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** The media type of the response, and of a POST request, if it is not JSON. */
  readonly mediaType?: string;
  /** Served on the monitoring port, either as well as on the Unix socket or only there. */
  readonly monitoring?: 'also' | 'only';
  /** Further status codes whose response is plain text, with their meaning. */
  readonly statuses?: Readonly<Record<number, string>>;
}

const get = (path: string, summary: string, more: Partial<Route> = {}): Route => ({
  method: 'GET',
  path,
  summary,
  ...more,
});
const post = (path: string, summary: string, more: Partial<Route> = {}): Route => ({
  method: 'POST',
  path,
  summary,
  ...more,
});

const overridable = {
  parameters: { override: '`force` or `import`, to accept a change that validation would refuse.' },
};
const mediaType = 'text/plain';

export const routeCatalog: Readonly<Record<keyof RouteBodies, Route>> = {
  getStatus: get(routes.status, 'Get the status of the cluster: findings, quorum, nodes and resources'),
  getResilience: get(routes.resilience, 'Get the failures that the cluster would and would not survive', {
    parameters: { wait: '`false` does not wait for the analysis of a large cluster.' },
  }),
  previewResilience: post(routes.resiliencePreview, 'Preview the effect of a change or a stopped node on resilience'),
  waitUntilIdle: get(routes.wait, 'Wait until the cluster is idle', {
    parameters: { timeout: 'Maximum wait in milliseconds. The default is 30 seconds, and the limit is 24 hours.' },
  }),
  readmitNode: post(routes.readmit, 'Readmit an excluded node, or admit another machine under its name'),
  shutDown: post(routes.shutDown, 'Begin a graceful shutdown of this daemon'),
  getCib: get(routes.cib, 'Get the CIB: configuration and status'),
  changeConfiguration: post(routes.change, 'Apply edits to the configuration', overridable),
  replaceConfiguration: post(routes.replace, 'Replace the whole configuration', overridable),
  listConfigurations: get(routes.configurations, 'List the last 100 configuration changes'),
  getConfiguration: get(routes.configurationAt, 'Get an earlier configuration', {
    parameters: { epoch: 'Number of the configuration.' },
  }),
  restoreConfiguration: post(routes.undo, 'Restore an earlier configuration', overridable),
  setAttributes: post(routes.attributes, 'Set or delete transient node attributes'),
  cleanUp: post(routes.cleanUp, 'Clear the failures or the whole operation history of resources'),
  fence: post(routes.fence, 'Fence a node, and wait for the result'),
  confirmDown: post(routes.confirmDown, 'Confirm that a node is down, without fencing it'),
  getFencingHistory: get(routes.fencingHistory, 'Get the fencing history'),
  clearFencingHistory: post(`${routes.fencingHistory}/clean`, 'Clear the fencing history', {
    parameters: { target: 'Clear only the entries of this node.' },
  }),
  queryDevice: post(routes.device, 'Run the monitor, list or status action of a fence device'),
  trustDevice: post(routes.trustDevice, 'Use a distrusted fence device for a node again'),
  listDevices: get(routes.devices, 'List the devices that can fence a node', { parameters: { target: 'Node name.' } }),
  getQuorum: get(routes.quorum, 'Get the votes and quorum state of this node'),
  proceedWithoutNodes: post(routes.quorumProceed, 'Stop waiting for missing nodes after a cold start'),
  forceQuorum: post(routes.quorumForce, 'Force quorum without a majority'),
  getMessaging: get(routes.messaging, 'Get the membership, peers, links and counters of this node'),
  recordMessaging: post(routes.recordMessaging, 'Save a recording of recent cluster traffic on this node'),
  getNetwork: get(routes.network, 'Get the links and timing of this node'),
  changeNetwork: post(
    routes.network,
    'Change links, timing, quorum settings, the cluster name or the node list on all nodes',
  ),
  getKeys: get(routes.keys, 'Get the IDs of the cluster keys and the progress of a rotation'),
  rotateKey: post(routes.rotateKey, 'Begin a rotation of the cluster key'),
  getRemoteKey: get(routes.remoteKey, 'Get the key of a remote node', { parameters: { node: 'Node name.' } }),
  listEvents: get(routes.events, 'List the recent events of this node', {
    parameters: { since: 'Number of the first event to return.' },
  }),
  streamEvents: get(routes.eventStream, 'Stream events as they happen; `Last-Event-ID` resumes a stream', {
    mediaType: 'text/event-stream',
  }),
  listTransitions: get(routes.transitions, 'List the transitions that this node executed as DC'),
  getResourceLogs: get(routes.resourceLogs, "Collect a resource's recent output from all members", {
    parameters: {
      resource: 'ID of a primitive, group or clone.',
      lines: 'Number of lines from each log; 30 by default.',
    },
  }),
  queryMembers: get(routes.gather, 'Collect information from all members', {
    parameters: {
      what: '`events`, `files` (for a report), `inputs` (list of policy engine inputs), `input` (one of them), `likeness` (versions, settings and agents) or `remote` (connection test).',
      since: 'Earliest time, in milliseconds since the Unix epoch.',
      topic: 'For `events`: return only what `availability`, `failovers`, `transitions` or the `timeline` needs.',
      transition: 'For `input`: ID of the transition.',
      node: 'For `remote`: name of the remote node.',
      server: 'For `remote`: its address.',
      port: 'For `remote`: its port.',
    },
  }),
  testAlerts: post(routes.testAlerts, 'Send a test alert'),
  enableMetrics: post(routes.enableMetrics, 'Open the monitoring port of this node'),
  disableMetrics: post(routes.disableMetrics, 'Close the monitoring port of this node'),
  enableConsole: post(routes.enableConsole, 'Open the web console of this node'),
  disableConsole: post(routes.disableConsole, 'Close the web console of this node'),
  createConsoleLink: post(routes.consoleLink, 'Create a single-use sign-in link for the caller'),
  endConsoleSessions: post(routes.endPasses, 'Revoke console sessions'),
  surveyService: post(routes.serviceSurvey, 'Inspect and prepare the members for a new service'),
  takeOver: post(routes.takeover, 'Run steps of a takeover from Pacemaker on the members; root only'),
  runTool: post(
    routes.agentCommand,
    "Run one of Pacemaker's tools. The request is a list of netstrings; the response has lines `o OUTPUT`, `e ERROR` and `x CODE`",
    { mediaType },
  ),
  getMetrics: get(routes.metrics, 'Get Prometheus metrics; cluster metrics are served only on the monitoring port', {
    parameters: { deprecated: '`false` omits deprecated metrics.' },
    mediaType,
    monitoring: 'also',
  }),
  getHealth: get(monitoringRoutes.health, 'Get the one-line health summary of the cluster', {
    mediaType,
    monitoring: 'only',
    statuses: { 503: 'The state is CRITICAL.' },
  }),
  isResourceHere: get(`${monitoringRoutes.here}/{resource}`, 'Check whether a resource runs on this node', {
    parameters: { resource: 'ID of a resource, group or clone.', role: 'Required role, such as `promoted`.' },
    mediaType,
    monitoring: 'only',
    statuses: {
      400: 'The role is invalid.',
      404: 'There is no such resource.',
      503: 'The resource does not run here.',
    },
  }),
};

export const errorCatalog: Readonly<Record<ErrorBody['error']['code'], string>> = {
  invalid: 'The request is malformed, or the change is invalid.',
  signIn: 'The web console requires a sign-in.',
  permission: 'The caller does not have permission.',
  notFound: 'The route or object does not exist.',
  conflict: 'The configuration has changed since it was read. `details.conflicts` lists the differences.',
  refused: 'The request is valid, but not allowed in the current state.',
  tooMany: 'Too many requests. Retry after `details.retryMs` milliseconds.',
  failed: 'The operation failed.',
  unavailable: 'The daemon cannot handle the request at the moment.',
  noQuorum: 'This node has no quorum. Nothing was changed.',
  timedOut: 'The request timed out. A change may still have taken effect.',
};
