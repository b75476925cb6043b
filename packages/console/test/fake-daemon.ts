/** A mock of the daemon's console API on a Unix socket. Tests set its responses; there is no cluster behind it. */
import { createAdaptorServer, type ServerType } from '@hono/node-server';
import type {
  ConfigurationRow,
  Dependencies,
  Failover,
  LoadBalancers,
  Resilience,
  ResourceRow,
  TimelineRow,
  StatusFinding,
} from '@systole/api';
import {
  type Availabilities,
  type AgentForm,
  type ConfigurationText,
  type ConsoleCeiling,
  type ConsoleDraft,
  type ConsoleStatus,
  consoleRoutes,
  type Done,
  type DoRequest,
  type Hello,
  type Plan,
  type StreamMessages,
  type Timeline,
  type Why,
} from '@systole/api/console';
import { type ServiceDefinition, serviceRows } from '@systole/services/state/service-rows';
import { commandRows } from '../../diagnostics/src/history/undo-candidates.ts';
import { formFields } from '@systole/services/definition/form';
import { Hono } from 'hono';
import { noFacts } from '../../diagnostics/src/findings/facts.ts';
import { incidentsOf } from '../../diagnostics/src/incidents/incidents.ts';

type Message = { [Event in keyof StreamMessages]: readonly [Event, StreamMessages[Event]] }[keyof StreamMessages];

export const resource = (id: string, nodes: readonly string[], more: Partial<ResourceRow> = {}): ResourceRow => ({
  id,
  rsc: id,
  role: nodes.length === 0 ? 'Stopped' : 'Started',
  nodes,
  managed: true,
  failed: false,
  flags: [],
  ...more,
});

/** Each top-level resource is a service, unless `known` has one that includes it. */
function servicesIn(
  resources: readonly ResourceRow[],
  known: readonly ServiceDefinition[],
): readonly ServiceDefinition[] {
  return [...Map.groupBy(resources, ({ id, within }) => within ?? id)].flatMap(([name, rows]) => {
    if (known.some(({ tops }) => tops.includes(name))) return known.filter((one) => one.name === name);
    const servers = rows.map(({ id }) => id);
    const ids = [...new Set([name, ...servers])];
    const parts = { tops: [name], addressTops: [], ids, servers, followers: [], needs: [], addresses: [] };
    return { name, isCloned: false, isMarked: false, ...parts };
  });
}

export function status(more: Partial<ConsoleStatus> = {}, known: readonly ServiceDefinition[] = []): ConsoleStatus {
  const report: Omit<ConsoleStatus, 'incidents' | 'services'> = {
    format: 'systole-status/1',
    cluster: 'shop',
    node: 'n2',
    timeZone: 'UTC',
    dc: 'n2',
    quorate: true,
    quorum: { state: 'held', reason: '3 of 3 votes' },
    cibVersion: '0.41.2',
    nodes: ['n1', 'n2', 'n3'].map((name) => ({ name, kind: 'member', state: 'online', isDc: name === 'n2' })),
    resources: [
      resource('address', ['n2'], { within: 'web', agent: 'ocf:systole:vip' }),
      resource('www', ['n2'], { within: 'web', agent: 'lsb:nginx' }),
      resource('backup', ['n1']),
    ],
    transition: { state: 'idle', controller: 'dc.idle' },
    fencing: [],
    failures: [],
    messages: [],
    troubles: [],
    ...more,
  };
  const outputOf = () => report.troubles.find(({ output }) => output !== undefined)?.output?.join('\n');
  const services = serviceRows(servicesIn(report.resources, known), report, Date.now());
  return { ...report, services, incidents: incidentsOf(report, Date.now(), { ...noFacts, outputOf }) };
}

export const finding = (
  code: string,
  level: StatusFinding['level'],
  text: string,
  more: Partial<StatusFinding> = {},
): StatusFinding => ({
  code,
  level,
  text,
  about: {},
  cures: [],
  ...more,
});

export const plan = (more: Partial<Plan> = {}): Plan => ({
  shown: 'first',
  base: '0.41.2',
  difference: '',
  command: 'systole resource cleanup www n1',
  asks: 'yes',
  findings: [],
  steps: [],
  ...more,
});

export const eventRow = (at: number, event: string, text: string, more: Partial<TimelineRow> = {}): TimelineRow => ({
  number: at,
  at,
  level: 'info',
  subsystem: 'crm',
  event,
  text,
  fields: {},
  tellers: ['n1', 'n2', 'n3'],
  ...more,
});

export const failover = (from: number, more: Partial<Failover> = {}): Failover => ({
  id: 'tr_1',
  from,
  to: from + 9800,
  cause: 'n1 is lost (heartbeat timeout)',
  phases: [
    { name: 'detect', ms: 350, text: 'until the other nodes agreed that n1 was lost' },
    { name: 'decide', ms: 20, text: 'until the first action began' },
    { name: 'fence', ms: 7930, text: 'n1 was fenced (off) by the device power1 from n2' },
    { name: 'start', ms: 1500, text: 'address 0.1s, www 1.4s' },
  ],
  outages: [
    { resource: 'address', ms: 8400 },
    { resource: 'www', ms: 9800 },
  ],
  ...more,
});

export const changeRow = (epoch: number, at: number, command: string): ConfigurationRow => ({
  version: { adminEpoch: 0, epoch, updates: 0 },
  at: Math.floor(at / 1000),
  user: 'bob',
  command,
});

export class FakeDaemon {
  status = status();
  why: Why = { at: 0, answers: [] };
  plan: Plan = plan();
  /** Error responses for the next actions. Once they are used up, actions succeed. */
  readonly refusals: (readonly [status: 401 | 409 | 503, error: object])[] = [];
  /** The drafts that pages have previewed. */
  readonly previews: ConsoleDraft[] = [];
  /** The actions that pages have applied. */
  readonly actions: DoRequest[] = [];
  timeline: Timeline = { rows: [], missing: [], hasEarlier: false, failovers: [] };
  availability: Availabilities = { resources: [] };
  agentForm: AgentForm = { summary: '', parameters: [], operations: [] };
  configuration: ConfigurationText = { version: '0.41.2', items: [] };
  changes: readonly ConfigurationRow[] = [];
  difference = '';
  dependencies: Dependencies = { resources: [], constraints: [] };
  loadBalancers: LoadBalancers = { balancers: [], missing: [] };
  resilience: Resilience = { format: 'systole-resilience/1', state: 'unknown', summary: '', losses: [] };
  may: ConsoleCeiling = 'operate';
  isReadOnly = false;
  isRestricted = false;
  /** Reported to pages. The default is so long that a busy test machine never makes a page stale. */
  heartbeatMs = 600_000;
  /** The URLs of all requests, oldest first. */
  readonly requests: string[] = [];
  /** Valid sign-in codes; each is single-use. */
  readonly codes = new Set(['right']);
  readonly #readers = new Set<(message: Message) => void>();
  #server: ServerType | undefined;
  #isSessionOver = false;
  /** The answers to the next previews. */
  readonly previewRefusals: object[] = [];

  /** The number of open status streams. */
  get readers(): number {
    return this.#readers.size;
  }

  async open(path: string): Promise<void> {
    const server = createAdaptorServer({ fetch: this.#app().fetch });
    this.#server = server;
    await new Promise<void>((resolve) => server.listen(path, resolve));
  }

  /** Stops abruptly, like a crash. */
  close(): void {
    this.#server?.close();
    if (this.#server !== undefined && 'closeAllConnections' in this.#server) this.#server.closeAllConnections();
  }

  endSession(): void {
    this.#isSessionOver = true;
    if (this.#server !== undefined && 'closeAllConnections' in this.#server) this.#server.closeAllConnections();
  }

  send(...message: Message): void {
    if (message[0] === 'status') this.status = message[1];
    for (const read of this.#readers) read(message);
  }

  #app(): Hono {
    const app = new Hono();
    const known = { user: 'bob', page: 'mark', until: Date.now() + 86_400_000 };
    const isKnown = (pass: string | undefined, mark: string | undefined): boolean =>
      !this.#isSessionOver && pass === 'pass' && mark === 'mark';
    app.get(consoleRoutes.hello, ({ req, json }) => {
      const answer: Hello = { signIn: ['password', 'link'] };
      const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name, url: `https://${name}.example:5417`, isMember: true }));
      const { cluster, node } = this.status;
      const more = {
        cluster,
        node,
        release: '0.1.0',
        user: 'bob',
        may: this.may,
        mayDo: !this.isReadOnly,
        ...(this.isReadOnly && ({ isReadOnly: true } as const)),
        ...(this.isRestricted && ({ isRestricted: true } as const)),
        nodes,
        heartbeatMs: this.heartbeatMs,
      };
      return json(
        isKnown(req.header('x-systole-pass'), req.header('x-systole-page')) ? { ...answer, known: more } : answer,
      );
    });
    app.post(consoleRoutes.signIn, async ({ req, header, json }) => {
      const { code } = await req.json<{ readonly code: string }>();
      if (!this.codes.delete(code)) {
        const message = 'this link was used 3 minutes ago from 10.0.0.9; create a new one: systole console link';
        return json({ error: { code: 'signIn', message, details: { need: 'pass' } } }, 401);
      }
      this.#isSessionOver = false;
      header('x-systole-pass', 'pass');
      return json(known);
    });
    app.use('/v1/console/*', async ({ req, json }, next) => {
      if (isKnown(req.header('x-systole-pass'), req.header('x-systole-page'))) return await next();
      return json({ error: { code: 'signIn', message: 'the session has expired' } }, 401);
    });
    app.use('/v1/console/*', async ({ req }, next) => {
      const { pathname, search } = new URL(req.url);
      this.requests.push(`${pathname}${search}`);
      await next();
    });
    app.get(consoleRoutes.timeline, ({ json }) => json(this.timeline));
    app.get(consoleRoutes.failovers, ({ json }) => json({ failovers: this.timeline.failovers }));
    app.get(consoleRoutes.availability, ({ json }) => json(this.availability));
    app.get(consoleRoutes.configuration, ({ json }) => json(this.configuration));
    app.get(consoleRoutes.service, ({ json }) => json({ options: formFields, epoch: 41 }));
    app.get(consoleRoutes.agents, ({ json }) => json(this.agentForm));
    app.get(consoleRoutes.changes, ({ json }) => json({ changes: commandRows(this.changes) }));
    app.get(consoleRoutes.difference, ({ json }) => json({ difference: this.difference }));
    app.post(consoleRoutes.handover, ({ json }) => json({ pass: 'p1.0.go', until: Date.now() }));
    app.post(consoleRoutes.signOut, ({ header, json }) => {
      header('x-systole-pass', '');
      return json({});
    });
    app.post(consoleRoutes.plan, async ({ req, json }) => {
      this.previews.push(await req.json<ConsoleDraft>());
      const error = this.previewRefusals.shift();
      return error === undefined ? json(this.plan) : json({ error }, 409);
    });
    app.get(consoleRoutes.resilience, ({ json }) => json(this.resilience));
    app.get(consoleRoutes.dependencies, ({ json }) => json(this.dependencies));
    app.get(consoleRoutes.resourceLogs, ({ json, req }) =>
      json({
        logs: [{ node: 'n1', resource: req.query('resource'), source: '/var/log/shop.log', lines: ['cannot bind'] }],
        missing: [{ node: 'n3', reason: 'it is offline' }],
      }),
    );
    app.get(consoleRoutes.loadBalancers, ({ json }) => json(this.loadBalancers));
    app.post(consoleRoutes.do, async ({ req, json }) => {
      this.actions.push(await req.json<DoRequest>());
      const refusal = this.refusals.shift();
      if (refusal !== undefined) return json({ error: refusal[1] }, refusal[0]);
      return json({ version: '0.42.0', before: 41 } satisfies Done);
    });
    app.post(consoleRoutes.outcome, ({ json }) => json({ isFulfilled: true, unmet: [], warnings: [] }));
    app.get(consoleRoutes.why, ({ json }) => json(this.why));
    app.get(consoleRoutes.node, ({ json }) =>
      json({
        addresses: ['10.0.0.1'],
        version: '0.6.0',
        bootedAt: Date.now() - 86_400_000,
        links: [{ peer: 'n1', link: 0, isUp: true, rttMs: 0.2, loss: 0 }],
        unlike: [],
      }),
    );
    app.get(consoleRoutes.now, () => {
      let read: (message: Message) => void;
      const body = new ReadableStream<Uint8Array>({
        start: (controller) => {
          const encoder = new TextEncoder();
          read = ([event, data]) =>
            controller.enqueue(encoder.encode(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`));
          this.#readers.add(read);
          read(['status', this.status]);
        },
        cancel: () => void this.#readers.delete(read),
      });
      return new Response(body, { headers: { 'content-type': 'text/event-stream' } });
    });
    return app;
  }
}
