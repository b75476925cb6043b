/** A one-node cluster in virtual time with the API on top. It makes real decisions but uses no sockets. */
import { planHere } from '@systole/compat/planning-jobs';
import { predict } from '@systole/diagnostics/decision/stranded-services';
import { identitySeal } from '../../../messaging/test/harness/identity-seal.ts';
import { createApp } from '../../src/http/app.ts';
import { createConsoleApp } from '../../src/http/console-app.ts';
import { SignIn } from '../../src/http/sessions/sign-in.ts';
import type { Backend } from '../../src/http/request/backend.ts';
import { collect } from '../../src/host/cluster-query/collector.ts';
import { ConsolePeers } from '../../src/host/console/console-peers.ts';
import { Takeover } from '../../src/host/takeover/takeover.ts';
import { EventLog } from '../../src/host/storage/event-log.ts';
import { createNode, type ClusterNode, type NodeEffect, type NodeInput } from '../../../node/src/index.ts';
import { SharedStatus } from '../../../status/src/shared-status.ts';
import { agentCatalog } from '../../src/host/answers/agent-catalog.ts';
import { PlanningSessions } from '../../src/host/answers/planning-sessions.ts';
import { runTrial } from '../../src/host/answers/request-trial.ts';
import { MemberHistory } from '../../src/host/answers/member-history.ts';
import { answerQuestion } from '@systole/diagnostics/questions/answer-question';
import { answerTimelineQuestion, type TimelineAnswerTo } from '@systole/diagnostics/questions/answer-timeline-question';
import { Client, type ConsoleCeiling } from '@systole/api';
import type { Answer } from '@systole/crm';
import { epoch, fail, instant, type Instant, ok, seededRandom, SystoleError } from '@systole/kernel';
import { timingProfiles } from '@systole/messaging';
import { standardPlaces } from '@systole/ra';
import { Hono } from 'hono';
import { CallerAccess } from '../../src/http/request/caller-access.ts';
import { type App, refuseError } from '../../src/http/request/respond.ts';
import { pageRoutes } from '../../src/http/routes/pages.ts';
import { schedule } from '../../../../test/support/engine.ts';

const agents = agentCatalog(standardPlaces({ ra: `${import.meta.dirname}/../../../ra`, stonith: '/nowhere' }));
const access = { node: 'n1', url: 'https://10.0.0.1:5417', isUp: true };

export class OneNode {
  readonly node: ClusterNode;
  readonly backend: Backend;
  readonly events = new EventLog();
  readonly app: ReturnType<typeof createApp>;
  /** The upper limit on what console users may do. */
  may: ConsoleCeiling = 'operate';
  #codes = 0;
  /** Offset added to the wall clock. */
  clockAheadMs = 0;
  /** The API that is reachable from the network. */
  readonly consoleApp: ReturnType<typeof createConsoleApp>;
  #now = 1000;
  readonly #answers = new Map<string, (answer: Answer) => void>();
  readonly #listeners = new Set<() => void>();
  #requests = 0;
  isShutDown = false;
  isBesidePacemaker = false;
  /** The directory of saved policy engine inputs. */
  inputs = '/nowhere/policy-inputs';
  /** The state directory. */
  state = '/nowhere/state';
  /** Users who are subject to ACLs. All others are privileged. */
  readonly bound = new Set<string>();
  /** Users who are not in the socket's group. */
  readonly outsiders = new Set<string>();
  /** The processes started so far. Probes find nothing, and a stop never completes. */
  readonly processes: Extract<NodeEffect, { type: 'startProcess' }>[] = [];
  stopped: Extract<NodeEffect, { type: 'stop' }> | undefined;

  constructor() {
    const wallClock = () => epoch(1_800_000_000_000 + this.#now + this.clockAheadMs);
    this.node = createNode({
      configuration: {
        self: 'n1',
        nodes: ['n1'],
        messaging: {
          clusterName: 'test',
          keys: [{ id: 0, key: new Uint8Array(32), primary: true }],
          links: [{ id: 0, mode: 'multicast', priority: 0, mtu: 1500, family: 4 }],
          linkMode: 'passive',
          timing: timingProfiles.lan,
          messageBytesMax: 1_048_576,
          protocol: { min: 1, max: 1 },
        },
        quorum: {},
        places: standardPlaces({ ra: '/nowhere', stonith: '/nowhere' }),
        probesAtOnce: 4,
      },
      ports: {
        random: seededRandom(1),
        seal: identitySeal,
        wallClock,
        firstExisting: ([first]) => first,
        isBesidePacemaker: () => this.isBesidePacemaker,
      },
      saved: { resources: [], survivors: [], hasRebooted: true },
      now: this.#instant(),
    });
    const peers = new ConsolePeers({
      self: 'n1',
      known: { urls: {}, revocations: [] },
      now: wallClock,
      members: () => ['n1'],
      ask: () => Promise.resolve([]),
      save: () => Promise.resolve(),
      complain: (error) => {
        throw error;
      },
    });
    const sessions = new PlanningSessions(agents);
    this.backend = {
      cluster: 'test',
      get status() {
        return status;
      },
      predict: (query, cib, present) => Promise.resolve({ ok: true, value: predict(query, cib, present) }),
      answers: {
        askTool: planHere,
        plan: (step, cib) => Promise.resolve(sessions.advance(step, cib)),
        tryRequest: async (trial, cib) => ok(await runTrial(trial, cib)),
        ask: (question, cib, present) => Promise.resolve(answerQuestion(question, cib, present, agents)),
        askHistory: async (question, history, now) => {
          const value = answerTimelineQuestion(question, await new MemberHistory(history).upTo(now));
          return { ok: true, value: value as TimelineAnswerTo<typeof question> };
        },
      },
      node: this.node,
      now: () => this.#instant(),
      wall: () => wallClock(),
      timeZone: 'UTC',
      request: (request) => {
        const requestId = `r${++this.#requests}`;
        const answered = new Promise<Answer>((resolve) => this.#answers.set(requestId, resolve));
        this.give({ type: 'request', requestId, request });
        return answered;
      },
      events: this.events,
      afterTurn: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
      shutDown: () => {
        this.isShutDown = true;
      },
      identify: (_incoming, claimed) =>
        Promise.resolve({
          user: claimed === '' ? 'unknown' : claimed,
          groups: [],
          isPrivileged: !this.bound.has(claimed),
        }),
      record: (level, event, text, fields) => {
        this.events.add({ at: this.#now, level, event, text, fields, subsystem: 'access' });
      },
      ownAddress: () => '10.0.0.1',
      isQuorum: (nodes) => nodes.length > 0,
      remoteKey: (node) => ({ cluster: 'test', lines: [`1:${node}`] }),
      services: {
        run: ({ name, verb, isDryRun }, { user }) => {
          const report = {
            action: 'added',
            differences: [],
            remarks: [`${user}: ${name}`],
          } as const;
          const started = { ok: true, value: { ...report, text: isDryRun === true ? `would ${verb}` : verb } } as const;
          return Promise.resolve({ started, ended: Promise.resolve(started) });
        },
      },
      recordMessaging: () => Promise.resolve('/state/recordings/one'),
      metrics: () => Promise.resolve('systole_quorate 1\n'),
      clusterMetrics: () => Promise.resolve('systole_quorate{cluster="test"} 1\n'),
      network: {
        enableMetrics: () => Promise.reject(new SystoleError('refused', 'port 5418 is taken')),
        disableMetrics: () => Promise.resolve(),
        enableConsole: () => Promise.resolve(access),
        disableConsole: () => Promise.resolve(),
        consoleAccess: () => Promise.resolve(access),
        consoles: () => [
          { name: 'n1', url: access.url, isMember: true },
          { name: 'n2', isMember: false },
        ],
      },
      reloadBackupKey: () => Promise.resolve({}),
      createVersion: () => Promise.reject(new Error('this node stores no versions')),
      sessions: peers,
      signIn: new SignIn({
        keys: () => Promise.resolve([{ id: 0, key: new Uint8Array(32), primary: true }]),
        now: () => wallClock(),
        revocations: () => peers.revocations,
        revoke: (what) => peers.revokeSoon(what),
        random: () => `code${(this.#codes += 1)}`,
        byPassword: (user, password) =>
          Promise.resolve(
            password === 'right' ? ok({ user, isPrivileged: false, mayDo: true }) : fail('wrong name or password'),
          ),
      }),
    };
    const status = new SharedStatus(this.backend, this.events);
    this.app = createApp(this.backend);
    this.consoleApp = createConsoleApp(this.backend, {
      groupsOf: (user) =>
        Promise.resolve(user === 'stranger' ? undefined : this.outsiders.has(user) ? [] : ['haclient']),
      group: 'haclient',
      release: '0.1.0',
      acceptsPasswords: () => Promise.resolve(true),
      may: () => this.may,
    });
    this.run(2000);
  }

  #instant(): Instant {
    return instant(this.#now);
  }

  give(input: NodeInput): void {
    this.#carryOut(this.node.step(input, this.#instant()));
    this.run(50);
  }

  /** Advances virtual time. */
  run(ms: number): void {
    const end = this.#now + ms;
    for (; this.#now <= end; this.#now += 5) {
      if (this.node.wakeAt() <= this.#now) this.#carryOut(this.node.step({ type: 'tick' }, this.#instant()));
    }
    for (const listener of this.#listeners) listener();
  }

  #carryOut(effects: readonly NodeEffect[]): void {
    for (const effect of effects) {
      if (effect.type === 'saveMembership' || effect.type === 'saveCib') {
        this.#carryOut(this.node.step({ type: 'saved', token: effect.token, isOk: true }, this.#instant()));
      } else if (effect.type === 'schedule') {
        const { transition } = schedule(effect.cib, { now: effect.at });
        const outcome = { type: 'transition', transition } as const;
        this.#carryOut(this.node.step({ type: 'scheduled', scheduleId: effect.scheduleId, outcome }, this.#instant()));
      } else if (effect.type === 'predict') {
        const cib = predict(effect.query, effect.cib, effect.present);
        this.#carryOut(this.node.step({ type: 'predicted', cib }, this.#instant()));
      } else if (effect.type === 'answer') {
        this.#answers.get(effect.requestId)?.(effect.answer);
      } else if (effect.type === 'startProcess') {
        this.processes.push(effect);
        this.#endProcess(effect);
      } else if (effect.type === 'collect') {
        const { id, askedBy, question } = effect;
        void collect(question, {
          node: this.node,
          events: this.events,
          now: () => this.#instant(),
          metrics: () => Promise.resolve('systole_quorate 1\n'),
          timeZone: 'UTC',
          inputs: this.inputs,
          state: this.inputs,
          availability: () => Promise.resolve({ observed: [], services: [] }),
          standbyChecks: { reply: () => Promise.resolve(undefined) },
          addressProber: { test: () => Promise.resolve([]) },
          reloader: { reply: () => Promise.resolve(undefined) },
          transfer: { reply: () => Promise.resolve(undefined) },
          inventory: { absentUsers: () => ({}) },
          surveyor: {
            storage: { reply: (_question, work) => work() },
            databases: { reply: (_question, work) => work() },
            logins: { reply: (_question, work) => work() },
            reply: () => Promise.resolve({ isBusy: false, listeners: [] }),
          },
          tasks: { query: <Result>() => Promise.resolve({ password: 'from-pgpass' } as Result) },
          answerConsole: (notice) => Promise.resolve(notice),
          probeRemote: () => Promise.resolve({ durationMs: 1, holder: 'n1', heardMs: 5 }),
          profile: {
            version: '0',
            path: '/nonexistent',
            places: standardPlaces({ ra: `${import.meta.dirname}/../../../ra`, stonith: '/stonith' }),
          },
          takeover: new Takeover(
            this.state,
            '/nowhere/systole.yaml',
            { hasWatchdog: false, hasDisks: false },
            {
              commands: { apply: () => Promise.resolve(), withdraw: () => Promise.resolve() },
              onProblem: () => undefined,
            },
          ),
        }).then((body) => this.give({ type: 'collected', id, askedBy, body }));
      } else if (effect.type === 'stop') {
        this.stopped = effect;
      } else if (effect.type === 'report') {
        const { level, event, text, fields, subsystem } = effect;
        this.events.add({ at: this.#now, level, event, text, fields, subsystem });
      }
    }
  }

  #endProcess({ id, argv, environment }: Extract<NodeEffect, { type: 'startProcess' }>): void {
    const action = argv.at(-1) ?? '';
    if (action === 'stop') return;
    const isProbe = action === 'monitor' && environment['OCF_RESKEY_CRM_meta_interval'] === '0';
    const code = isProbe ? 7 : 0;
    const startedAt = epoch(1_800_000_000_000 + this.#now);
    const ended = { type: 'processEnded', id, outcome: { type: 'exited', code }, stdout: '', stderr: '' } as const;
    this.#carryOut(this.node.step({ ...ended, startedAt, durationMs: 1 }, this.#instant()));
  }

  /** The API client that the shell would use for this user. */
  client(user: string): Client {
    return new Client({
      request: async ({ method, path, body }) => {
        const response = await this.app.request(path, {
          method,
          headers: { 'content-type': 'application/json', 'x-systole-user': user },
          ...(body === undefined ? {} : { body }),
        });
        return { status: response.status, body: await response.text() };
      },
      lines: async function* () {},
    });
  }

  async get(path: string): Promise<{ readonly status: number; readonly body: Record<string, unknown> }> {
    const response = await this.app.request(path);
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  }

  async post(
    path: string,
    body: unknown,
  ): Promise<{ readonly status: number; readonly body: Record<string, unknown> }> {
    const response = await this.app.request(path, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: typeof body === 'string' ? body : JSON.stringify(body),
    });
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  }
}

/** The console's routes for a signed-in root who may configure. */
export function pagesOf(backend: Backend): App {
  const app: App = new Hono();
  app.onError(refuseError);
  app.use(async (context, next) => {
    context.set('access', new CallerAccess(backend, { user: 'root', groups: [], isPrivileged: true }));
    await next();
  });
  pageRoutes(app, backend, () => ({ may: 'configure' }));
  return app;
}
