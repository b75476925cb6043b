/**
 * Typed client for the daemon's HTTP API. The caller supplies the transport (a Unix socket in the shell, `app.request`
 * in tests), so this package does no I/O.
 */
import type { Change, Cib, CibVersion, Configuration } from '@systole/cib';
import { type ErrorCode, SystoleError } from '@systole/kernel';
import type {
  ConsoleAccess,
  ConsoleLink,
  ConsoleRequest,
  RevokeSessionsRequest,
  LinkRequest,
  MetricsAccess,
  MetricsRequest,
  SessionsRevoked,
} from './console-settings.ts';
import type {
  AttributesRequest,
  CleanUpRequest,
  DeviceRequest,
  FenceRequest,
  NetworkRequest,
  Override,
  TrustDeviceRequest,
} from './requests.ts';
import type { Finding } from './console.ts';
import type { ConfigurationRow, HistoryTopic } from './history.ts';
import type { FencingMeans, Resilience, ResiliencePreview, ResiliencePreviewRequest } from './resilience.ts';
import type { ResourceLogs } from './resource-logs.ts';
import { type ErrorBody, routes } from './routes.ts';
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

import type { ServiceSurveyRequest } from './service-survey.ts';
import type { TakeoverRequest } from './takeover.ts';

export { routes } from './routes.ts';

export interface TransportRequest {
  readonly method: 'GET' | 'POST';
  /** The path, including the query string. */
  readonly path: string;
  /** The request body as JSON. */
  readonly body?: string;
  /** How long before the transport fails with `timedOut`. Default: 40 s. */
  readonly timeoutMs?: number;
}

/** The daemon limits fencing to `fencing-timeout` for each device that it tries. This only catches a hung daemon. */
const fenceTimeoutMs = 4 * 3_600_000;

/**
 * Timeout for cluster-wide queries. Members have 8 s to reply, and compressing the replies is slow on a busy machine.
 */
const GATHER_MS = 30_000;

export interface Transport {
  /** @throws SystoleError `unavailable` if no daemon is listening, `permission` if access to the socket is denied. */
  request(request: TransportRequest): Promise<{ readonly status: number; readonly body: string }>;
  /** Yields the lines of a streaming response until it ends or the caller stops reading. */
  lines(path: string): AsyncIterable<string>;
}

export interface Versioned {
  readonly version: CibVersion;
  readonly text: string;
  /** Problems that admission control found in the change but that did not cause it to be rejected. */
  readonly warnings?: readonly Finding[];
}

interface ChangeOptions {
  readonly ifEpoch?: number;
  readonly command?: string;
  readonly override?: Override | undefined;
}

/**
 * Adds `override` to the query string. It is not in the body because daemons of an earlier release reject unknown
 * fields.
 */
const overridden = (path: string, override: Override | undefined): string =>
  override === undefined ? path : `${path}?override=${override}`;

/** If the daemon rejects a request, the method throws a SystoleError with the daemon's code and message. */
export class Client {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  status(): Promise<StatusReport> {
    return this.#get(routes.status);
  }

  /** `wait`: also for the analysis of a large cluster, which takes up to ten seconds per node. */
  resilience({ wait }: { readonly wait: boolean }): Promise<Resilience> {
    return wait ? this.#get(routes.resilience, 600_000) : this.#get(`${routes.resilience}?wait=false`);
  }

  previewResilience(request: ResiliencePreviewRequest): Promise<ResiliencePreview> {
    return this.#post(routes.resiliencePreview, request);
  }

  async cib(): Promise<Cib> {
    return (await this.#get<{ readonly cib: Cib }>(routes.cib)).cib;
  }

  /** Resolves once a quorum of members has written the change to disk. */
  change(change: Change, { override, ...options }: ChangeOptions = {}): Promise<Versioned> {
    return this.#post(overridden(routes.change, override), { change, ...options });
  }

  replace(configuration: Configuration, { override, ...options }: ChangeOptions = {}): Promise<Versioned> {
    return this.#post(overridden(routes.replace, override), { configuration, ...options });
  }

  async configurations(): Promise<readonly ConfigurationRow[]> {
    return (await this.#get<{ readonly configurations: readonly ConfigurationRow[] }>(routes.configurations))
      .configurations;
  }

  /** The configuration as of `epoch`. The last 100 are retained. */
  async configurationAt(epoch: number): Promise<Configuration> {
    return (await this.#get<{ readonly configuration: Configuration }>(`${routes.configurationAt}?epoch=${epoch}`))
      .configuration;
  }

  undo(epoch: number, override?: Override): Promise<Versioned> {
    return this.#post(overridden(routes.undo, override), { epoch });
  }

  setAttributes(request: AttributesRequest): Promise<unknown> {
    return this.#post(routes.attributes, request);
  }

  cleanUp(request: CleanUpRequest): Promise<unknown> {
    return this.#post(routes.cleanUp, request);
  }

  /** Resolves once the node is fenced, which can take minutes with some devices. */
  fence(request: FenceRequest): Promise<{ readonly target: string; readonly reason: string }> {
    return this.#post(routes.fence, request, fenceTimeoutMs);
  }

  readmit(target: string): Promise<unknown> {
    return this.#post(routes.readmit, { target });
  }

  confirmDown(target: string): Promise<unknown> {
    return this.#post(routes.confirmDown, { target });
  }

  async fencingHistory(): Promise<readonly FencingRow[]> {
    return (await this.#get<{ readonly history: readonly FencingRow[] }>(routes.fencingHistory)).history;
  }

  cleanFencingHistory(target?: string): Promise<unknown> {
    return this.#post(
      `${routes.fencingHistory}/clean${target === undefined ? '' : `?target=${encodeURIComponent(target)}`}`,
      {},
    );
  }

  /** Resolves once every delivery has finished or timed out. */
  async testAlerts(alert?: string): Promise<readonly AlertTestRow[]> {
    const request = alert === undefined ? {} : { alert };
    const answer = await this.#post<{ readonly recipients: readonly AlertTestRow[] }>(
      routes.testAlerts,
      request,
      180_000,
    );
    return answer.recipients;
  }

  device(request: DeviceRequest): Promise<{
    readonly isOk: boolean;
    readonly reason: string;
    readonly targets?: readonly string[];
    readonly isOn?: boolean;
  }> {
    return this.#post(routes.device, request, fenceTimeoutMs);
  }

  trustDevice(request: TrustDeviceRequest): Promise<{ readonly wasDistrusted: boolean }> {
    return this.#post(routes.trustDevice, request);
  }

  devices(target: string): Promise<{ readonly devices: readonly string[] } & Partial<FencingMeans>> {
    return this.#get(`${routes.devices}?target=${encodeURIComponent(target)}`, fenceTimeoutMs);
  }

  messaging(): Promise<Readonly<Record<string, unknown>>> {
    return this.#get(routes.messaging);
  }

  /** Writes the last minute of messaging activity to a file on the daemon's machine, and returns its path. */
  async recordMessaging(): Promise<string> {
    return (await this.#post<{ readonly path: string }>(routes.recordMessaging, {})).path;
  }

  quorum(): Promise<Readonly<Record<string, unknown>>> {
    return this.#get(routes.quorum);
  }

  quorumProceed(): Promise<unknown> {
    return this.#post(routes.quorumProceed, {});
  }

  quorumForce(): Promise<unknown> {
    return this.#post(routes.quorumForce, {});
  }

  /** The link and timing settings in effect on the queried node. */
  network(): Promise<NetworkReport> {
    return this.#get(routes.network);
  }

  /** Resolves once the change is applied on all nodes, or rolled back on all. */
  changeNetwork(change: NetworkRequest['change'], isDryRun = false): Promise<unknown> {
    return this.#post(routes.network, { change, ...(isDryRun ? { isDryRun } : {}) });
  }

  keys(): Promise<KeyReport> {
    return this.#get(routes.keys);
  }

  /**
   * Resolves once the new key is on this node's disk. The rotation continues in the background; `keys` reports its
   * progress.
   */
  rotateKey(without: readonly string[]): Promise<{ readonly to: number }> {
    return this.#post(routes.rotateKey, { without });
  }

  async transitions(): Promise<readonly TransitionRow[]> {
    return (await this.#get<{ readonly transitions: readonly TransitionRow[] }>(routes.transitions)).transitions;
  }

  /** The events that this daemon has retained, oldest first, starting at number `since`. */
  async events(since = 0): Promise<readonly EventRow[]> {
    return (await this.#get<{ readonly events: readonly EventRow[] }>(`${routes.events}?since=${since}`)).events;
  }

  /** Collects data from all members. `since` is in milliseconds since the Unix epoch. */
  gather(what: 'events' | 'files' | 'inputs' | 'likeness', since = 0, topic?: HistoryTopic): Promise<Gathered> {
    return this.#get(
      `${routes.gather}?what=${what}&since=${since}${topic === undefined ? '' : `&topic=${topic}`}`,
      GATHER_MS,
    );
  }

  resourceLogs(resource: string, lines: number): Promise<ResourceLogs> {
    return this.#get(`${routes.resourceLogs}?resource=${encodeURIComponent(resource)}&lines=${lines}`, GATHER_MS);
  }

  surveyService(request: ServiceSurveyRequest): Promise<Gathered> {
    return this.#post(routes.serviceSurvey, request, GATHER_MS);
  }

  /** Runs takeover steps on the given nodes and returns the resulting state of every node. */
  takeover(request: TakeoverRequest): Promise<Gathered> {
    return this.#post(routes.takeover, request, GATHER_MS);
  }

  /** Has every member test its connection to a remote node, without taking the node over. */
  checkRemote(node: string, server: string, port: number): Promise<Gathered> {
    const query = new URLSearchParams({ what: 'remote', node, server, port: String(port) });
    return this.#get(`${routes.gather}?${query.toString()}`, GATHER_MS);
  }

  remoteKey(node: string): Promise<RemoteKey> {
    return this.#get(`${routes.remoteKey}?node=${encodeURIComponent(node)}`);
  }

  /** Fetches the policy engine's input for a transition from the node that stores it. */
  gatherInput(transition: string): Promise<Gathered> {
    return this.#get(`${routes.gather}?what=input&transition=${encodeURIComponent(transition)}`, GATHER_MS);
  }

  /** Streams events as they occur. */
  async *eventStream(): AsyncGenerator<EventRow> {
    for await (const line of this.#transport.lines(routes.eventStream)) {
      if (line.startsWith('data:')) yield JSON.parse(line.slice('data:'.length)) as EventRow;
    }
  }

  /** Resolves to true once the cluster is idle, or to false after `timeoutMs`. */
  async waitUntilIdle(timeoutMs: number): Promise<boolean> {
    const path = `${routes.wait}?timeout=${timeoutMs}`;
    return (await this.#get<{ readonly isIdle: boolean }>(path, timeoutMs + 5000)).isIdle;
  }

  /** Makes the node leave the cluster gracefully and its daemon exit. Resolves immediately. */
  shutDown(): Promise<unknown> {
    return this.#post(routes.shutDown, {});
  }

  enableMetrics(request: MetricsRequest): Promise<MetricsAccess> {
    return this.#post(routes.enableMetrics, request);
  }

  disableMetrics(): Promise<unknown> {
    return this.#post(routes.disableMetrics, {});
  }

  enableConsole(request: ConsoleRequest): Promise<ConsoleAccess> {
    return this.#post(routes.enableConsole, request);
  }

  disableConsole(): Promise<unknown> {
    return this.#post(routes.disableConsole, {});
  }

  consoleLink(request: LinkRequest): Promise<ConsoleLink> {
    return this.#post(routes.consoleLink, request);
  }

  revokeSessions(request: RevokeSessionsRequest): Promise<SessionsRevoked> {
    return this.#post(routes.endPasses, request);
  }

  async metrics(): Promise<string> {
    const { status, body } = await this.#transport.request({ method: 'GET', path: routes.metrics });
    return status === 200 ? body : thrown(status, body);
  }

  async #get<T>(path: string, timeoutMs?: number): Promise<T> {
    const timeout = timeoutMs === undefined ? {} : { timeoutMs };
    return parsed(await this.#transport.request({ method: 'GET', path, ...timeout }));
  }

  async #post<T>(path: string, body: unknown, timeoutMs?: number): Promise<T> {
    const timeout = timeoutMs === undefined ? {} : { timeoutMs };
    return parsed(await this.#transport.request({ method: 'POST', path, body: JSON.stringify(body), ...timeout }));
  }
}

const parsed = <T>({ status, body }: { readonly status: number; readonly body: string }): T =>
  status >= 200 && status < 300 ? (JSON.parse(body) as T) : thrown(status, body);

function thrown(status: number, body: string): never {
  let error: ErrorBody['error'] | undefined;
  try {
    error = (JSON.parse(body) as Partial<ErrorBody>).error;
  } catch {
    error = undefined;
  }
  if (error === undefined)
    throw new SystoleError('failed', `the daemon responded with status ${status}: ${body.slice(0, 200)}`);
  const code: ErrorCode = error.code;
  throw new SystoleError(code, error.message, error.details === undefined ? {} : { details: error.details });
}
