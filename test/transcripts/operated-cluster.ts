/** Three complete nodes in virtual time, whose n1 takes commands from the shell, the console and Pacemaker's tools. */
import { zstdCompressSync } from 'node:zlib';
import {
  Client,
  type ConsoleDraft,
  consoleRoutes,
  type Draft,
  type Plan,
  type RequestOutcome,
  routes,
} from '@systole/api';
import { diff } from '@systole/cib';
import { version } from '@systole/kernel/version';
import { editByLines } from '@systole/language/edits/line';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { expect, vi } from 'vitest';
import { topOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { runWords } from '../../packages/cli/src/interpreter/run.ts';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import { Context } from '../../packages/cli/src/shell/context.ts';
import { describeFailure } from '../../packages/cli/src/shell/failure.ts';
import { readOptions } from '../../packages/cli/src/shell/options.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { quietTerminal } from '../../packages/cli/test/support.ts';
import { createApp } from '../../packages/daemon/src/http/app.ts';
import type { Backend } from '../../packages/daemon/src/http/request/backend.ts';
import { ServiceCommands } from '../../packages/daemon/src/http/service-commands.ts';
import { procedureDriver } from '../../packages/daemon/src/startup/procedure-driver.ts';
import { OneNode, pagesOf } from '../../packages/daemon/test/http/one-node.ts';
import { VirtualNodes } from '../../packages/node/test/virtual-nodes.ts';
import { SharedStatus } from '../../packages/status/src/shared-status.ts';

/** The message of a refusal, or undefined for success. */
type Refusal = string | undefined;

export class OperatedCluster {
  readonly nodes = new VirtualNodes(['n1', 'n2', 'n3']);
  /** `RESOURCE on NODE` for what is running. */
  readonly running = new Set<string>();
  /** The starts and stops so far. */
  readonly actions: string[] = [];
  /** What the machines report about any program. */
  surveys: readonly NodeSurvey[] | undefined;
  /** What the shell has printed. */
  readonly output = { out: '', error: '' };
  /** The operator's answers to the shell's questions. With any, the shell has a terminal. */
  readonly answers: string[] = [];
  /** Decides whether a start fails. */
  failsToStart: (resource: string, node: string) => boolean = () => false;
  /** Runs before each request of the shell. */
  beforeRequest: (path: string) => Promise<void> | void = () => undefined;
  readonly #api: ReturnType<typeof createApp>;
  readonly #pages: ReturnType<typeof pagesOf>;
  readonly #listeners = new Set<() => void>();

  constructor() {
    const { nodes, running } = this;
    nodes.startedAt = Date.now();
    const promoted = new Set<string>();
    nodes.runAgent = (node, action, instance) => {
      const service = `${instance.replace(/:\d+$/, '')} on ${node}`;
      if (action === 'monitor') return running.has(service) ? (promoted.has(service) ? 8 : 0) : 7;
      this.actions.push(`${action} ${service}`);
      if (action === 'start' && this.failsToStart(instance, node)) return 1;
      if (action === 'start') running.add(service);
      if (action === 'stop') running.delete(service);
      if (action === 'promote') promoted.add(service);
      if (['start', 'demote', 'stop'].includes(action)) promoted.delete(service);
      return 0;
    };
    const { backend: template, events } = new OneNode();
    const backend: Backend = {
      ...template,
      node: nodes.node('n1'),
      get status() {
        return status;
      },
      now: () => nodes.now(),
      wall: () => nodes.wall(),
      request: (request) => {
        if (request.type !== 'gather' || this.surveys === undefined) return Promise.resolve(nodes.ask('n1', request));
        const parts = this.surveys.map(({ node, ...service }) => ({
          node,
          body: zstdCompressSync(JSON.stringify({ service })).toString('base64'),
        }));
        return Promise.resolve({ ok: true, value: { parts, missing: [] } });
      },
      services: { run: (...args) => commands.run(...args) },
      afterTurn: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
    };
    const status = new SharedStatus(backend, events);
    const commands = new ServiceCommands(backend);
    const tasks = { execute: () => Promise.reject(new Error('these nodes have no machines')) };
    const driver = procedureDriver(backend, tasks, {
      warn: ({ err }: { err: unknown }) => expect.unreachable(String(err)),
    });
    this.#listeners.add(() => void (driver.isNeeded() && driver.run()));
    this.#api = createApp(backend);
    this.#pages = pagesOf(backend);
    nodes.run(3000);
  }

  /** `input` is the shell's standard input. */
  shell(line: string, input = ''): Promise<Refusal> {
    const client = new Client({
      request: async ({ method, path, body }) => {
        await this.beforeRequest(path);
        if (path.startsWith(`${routes.queryMembers.path}?what=likeness`)) {
          const parts = [{ node: 'n1', likeness: { systole: version } }];
          return { status: 200, body: JSON.stringify({ parts, missing: [] }) };
        }
        const headers = { 'content-type': 'application/json', 'x-systole-user': 'root' };
        const response = await this.#api.request(path, { method, headers, ...(body === undefined ? {} : { body }) });
        return { status: response.status, body: await response.text() };
      },
      lines: async function* () {},
    });
    const spy = vi.spyOn(Context.prototype, 'client', 'get').mockReturnValue(client);
    const { options, words } = readOptions(['--force', ...line.split(' ')].slice(line.startsWith('site') ? 0 : 1));
    Object.assign(this.output, { out: '', error: '' });
    const terminal = {
      ...quietTerminal,
      out: (text: string) => void (this.output.out += text),
      error: (text: string) => void (this.output.error += text),
      readInput: () => input,
      isInteractive: this.answers.length > 0,
      ask: () => Promise.resolve(this.answers.shift() ?? expect.unreachable()),
    };
    const run = runWords(new Context(options, terminal, '/nowhere'), topOf(root), words).then(
      (status) => (status === 0 ? undefined : `exit status ${status}`),
      (error: unknown) => describeFailure(error)?.message ?? Promise.reject(error as Error),
    );
    return this.#whileTimePasses(run.finally(() => spy.mockRestore()));
  }

  /** Previews a draft and applies it, and does nothing afterwards, as if the page were closed. */
  async console(draft: Draft): Promise<Refusal> {
    const { shown, error } = await this.post<Plan>(consoleRoutes.plan, draft);
    return (error ?? (await this.post(consoleRoutes.do, { draft, shown })).error)?.message;
  }

  /** The same, but waits for the outcome. */
  async consoleOutcome(draft: ConsoleDraft): Promise<RequestOutcome> {
    const { shown } = await this.post<Plan>(consoleRoutes.plan, draft);
    await this.post(consoleRoutes.do, { draft, shown });
    for (;;) {
      const outcome = await this.post<RequestOutcome>(consoleRoutes.outcome, { shown });
      if ('isFulfilled' in outcome) return outcome;
    }
  }

  /** Queries one of the console's routes. */
  async get<Body>(path: string): Promise<Body> {
    const response = await this.#whileTimePasses(Promise.resolve(this.#pages.request(path)));
    return (await response.json()) as Body;
  }

  /** Sends a request to the console's routes or to the API. */
  async post<Body>(path: string, body: object): Promise<Body & { readonly error?: { readonly message: string } }> {
    const app = path.startsWith('/v1/console/') ? this.#pages : this.#api;
    const headers = { 'content-type': 'application/json', 'x-systole-user': 'root' };
    const request = { method: 'POST', headers, body: JSON.stringify(body) };
    const response = await this.#whileTimePasses(Promise.resolve(app.request(path, request)));
    return (await response.json()) as Body & { readonly error?: { readonly message: string } };
  }

  /** Runs one of Pacemaker's tools; `instance` is set for a call by an agent. */
  async tool(line: string | readonly string[], instance = ''): Promise<Refusal> {
    const [program = '', ...argv] = typeof line === 'string' ? line.split(' ') : line;
    const body = [program, instance, ...argv].map((word) => `${word.length}:${word},`).join('');
    const request = { method: 'POST', headers: { 'x-systole-user': 'root' }, body };
    const response = await this.#whileTimePasses(Promise.resolve(this.#api.request(routes.runTool.path, request)));
    const text = await response.text();
    return /^x 0$/m.test(text) ? undefined : text;
  }

  /** Edits the configuration as another operator would, while a command is running. */
  edit(line: string): void {
    const { cib } = this.nodes.node('n1');
    const { draft } = editByLines(cib, [line], { now: this.nodes.wall(), node: 'n1', nodes: [], resources: [] });
    const change = diff(cib, { ...cib, configuration: draft.finish() });
    expect(this.nodes.ask('n1', { type: 'change', change, user: 'other', command: line }).ok).toBe(true);
  }

  get configuration(): string {
    const items = fromConfiguration(this.nodes.node('n1').cib.configuration);
    return printItems(items, items);
  }

  async #whileTimePasses<Value>(work: Promise<Value>): Promise<Value> {
    const ticking = setInterval(() => {
      this.nodes.run(50);
      for (const listener of this.#listeners) listener();
    }, 10);
    try {
      return await work;
    } finally {
      clearInterval(ticking);
      this.nodes.run(1000);
    }
  }
}
