/** The paths of the HTTP API, shared by the daemon and its clients. */

/** Requests and responses are JSON, except for `events/stream` (server-sent events) and `metrics` (Prometheus text). */
export const routes = {
  status: '/v1/status',
  /** Which single failures the cluster would survive. With `?wait=false`, a long analysis continues in the background. */
  resilience: '/v1/resilience',
  /** Which losses a planned operation would make fatal. */
  resiliencePreview: '/v1/resilience/preview',
  cib: '/v1/cib',
  change: '/v1/cib/change',
  replace: '/v1/cib/replace',
  configurations: '/v1/cib/configurations',
  /** The configuration as of `?epoch=`. */
  configurationAt: '/v1/cib/configurations/at',
  undo: '/v1/cib/undo',
  attributes: '/v1/attributes',
  cleanUp: '/v1/clean-up',
  fence: '/v1/fencing/fence',
  confirmDown: '/v1/fencing/confirm',
  /** Readmits a quarantined node, or admits a replacement machine with the same name. */
  readmit: '/v1/nodes/readmit',
  fencingHistory: '/v1/fencing/history',
  device: '/v1/fencing/device',
  trustDevice: '/v1/fencing/trust',
  devices: '/v1/fencing/devices',
  /** Sends a test notification to alert recipients. */
  testAlerts: '/v1/alerts/test',
  messaging: '/v1/messaging',
  recordMessaging: '/v1/messaging/record',
  quorum: '/v1/quorum',
  quorumProceed: '/v1/quorum/proceed',
  quorumForce: '/v1/quorum/force',
  /** Reads or changes the link and timing settings in every node's configuration file. */
  network: '/v1/network',
  keys: '/v1/keys',
  rotateKey: '/v1/keys/rotate',
  /** Returns the key for the remote node `?node=`. */
  remoteKey: '/v1/remotes/key',
  /** The recent output of `?resource=` on all members, at most `&lines=` from each log. */
  resourceLogs: '/v1/resources/logs',
  transitions: '/v1/transitions',
  events: '/v1/events',
  /**
   * Collects data from all members: `?what=events|files`, with `&since=` in milliseconds since the Unix epoch.
   * `?what=remote&node=&server=&port=` tests whether each member can reach a remote node.
   */
  gather: '/v1/gather',
  eventStream: '/v1/events/stream',
  /** Inspects a unit, command or Compose project on all members, and stops or restores its running copies. */
  serviceSurvey: '/v1/services/survey',
  /** Runs the steps of a takeover from Pacemaker. Requires root. */
  takeover: '/v1/takeover',
  /** Responds once the cluster is idle, or after `?timeout=` milliseconds. */
  wait: '/v1/wait',
  shutDown: '/v1/shut-down',
  /**
   * Used by the Pacemaker-compatible programs. The request is netstrings; the response is lines of the form `o …`, `e
   * …` and `x CODE`.
   */
  agentCommand: '/v1/agent-command',
  metrics: '/metrics',
  /** Enables the monitoring port and returns the settings for Prometheus. */
  enableMetrics: '/v1/metrics/enable',
  disableMetrics: '/v1/metrics/disable',
  /** Enables the web console. The next routes disable it, create a sign-in link and revoke sessions. */
  enableConsole: '/v1/console/enable',
  disableConsole: '/v1/console/disable',
  consoleLink: '/v1/console/link',
  endPasses: '/v1/console/end',
} as const;

/** Maps error codes to HTTP status codes. */
export const statusOfCode = {
  invalid: 400,
  /** `details.need` is `pass` if there is no session, or `proof` if the user must authenticate again. */
  signIn: 401,
  permission: 403,
  notFound: 404,
  conflict: 409,
  refused: 422,
  /** `details.retryMs` is how long to wait before retrying. */
  tooMany: 429,
  failed: 500,
  unavailable: 503,
  noQuorum: 503,
  timedOut: 504,
} as const;

/** The body of every error response. */
export interface ErrorBody {
  readonly error: {
    readonly code: keyof typeof statusOfCode;
    readonly message: string;
    readonly details?: Readonly<Record<string, unknown>>;
  };
}
