/** The console's queries and actions, on a one-node cluster that makes real decisions. */
import {
  type AgentForm,
  applyRows,
  type Availabilities,
  type Changes,
  type ConfigurationText,
  consoleRoutes,
  type ConsoleStatus,
  type Difference,
  type Done,
  type Plan,
  type StatusRows,
  type Timeline,
  type Why,
} from '@systole/api';
import { diff, withProcedure } from '@systole/cib';
import { measure } from '@systole/diagnostics/history/availability';
import { mergeTimelines } from '@systole/diagnostics/history/timeline';
import { withProgress } from '@systole/procedures/driven-record';
import { fitted } from '@systole/services/recipes/fitted';
import { Hono } from 'hono';
import { describe, expect, test, vi } from 'vitest';
import type { CommandAnswer } from '../../src/http/request/backend.ts';
import { CallerAccess } from '../../src/http/request/caller-access.ts';
import type { DraftPermissions } from '../../src/http/request/draft-actions.ts';
import { type App, refuseError } from '../../src/http/request/respond.ts';
import { pageRoutes } from '../../src/http/routes/pages.ts';
import { OneNode } from './one-node.ts';

class Page {
  readonly one = new OneNode();
  user: string;
  app: App = new Hono();
  rights: DraftPermissions = { may: 'configure' };

  constructor(user = 'bob') {
    this.user = user;
    this.restart();
  }

  /** Simulates a daemon restart: the cluster is the same, but earlier requests are forgotten. */
  restart(): void {
    this.app = new Hono();
    this.app.onError(refuseError);
    this.app.use(async (context, next) => {
      const { user } = this;
      const isPrivileged = !this.one.bound.has(user);
      context.set('access', new CallerAccess(this.one.backend, { user, groups: [], isPrivileged }));
      await next();
    });
    pageRoutes(this.app, this.one.backend, () => this.rights);
  }

  async get<T>(path: string): Promise<T> {
    const response = await this.app.request(path);
    return (await response.json()) as T;
  }

  async post<T>(path: string, body: unknown): Promise<{ readonly status: number; readonly body: T }> {
    const headers = { 'content-type': 'application/json' };
    const response = await this.app.request(path, { method: 'POST', headers, body: JSON.stringify(body) });
    return { status: response.status, body: (await response.json()) as T };
  }

  async statements(): Promise<string> {
    const { items } = await this.get<ConfigurationText>(consoleRoutes.configuration);
    return items.map(({ text }) => text).join('\n');
  }

  get epoch(): number {
    return this.one.node.cib.version.epoch;
  }

  /** The message with which the plan of a draft is refused. */
  async refusalOf(draft: object): Promise<string | undefined> {
    const { body } = await this.post<{ readonly error?: { readonly message: string } }>(consoleRoutes.plan, draft);
    return body.error?.message;
  }

  /** Plans a draft and applies it. */
  async does(draft: object): Promise<{ readonly status: number; readonly body: object }> {
    const { body: plan } = await this.post<Plan>(consoleRoutes.plan, draft);
    expect(plan).toMatchObject({ shown: expect.any(String) });
    const done = await this.post<object>(consoleRoutes.do, { draft, shown: plan.shown });
    this.one.run(5000);
    return done;
  }
}

const web = { lines: ['configure primitive web ocf:systole:dummy params passwd=geheim'] };
const unfenced = { lines: ['configure property fencing-enabled=false'] };

describe('a draft', () => {
  test('is previewed with its diff and its effects, and then applied as previewed', async () => {
    const page = new Page();
    await page.does(unfenced);
    const { body: plan } = await page.post<Plan>(consoleRoutes.plan, web);
    expect(plan).toMatchObject({
      asks: 'yes',
      steps: [{ text: expect.stringContaining('start web'), disturbs: false }],
    });
    expect(plan.difference).toContain('+ primitive web');
    expect(JSON.stringify(plan)).not.toContain('geheim');
    const once = await page.post(consoleRoutes.do, { draft: web, shown: plan.shown });
    expect(once).toMatchObject({ status: 200, body: { version: expect.any(String) } });
    // A second click repeats the same request.
    expect(await page.post(consoleRoutes.do, { draft: web, shown: plan.shown })).toEqual(once);
    const { changes } = await page.get<{ readonly changes: readonly object[] }>(consoleRoutes.changes);
    expect(changes.at(-1)).toMatchObject({ user: 'bob', command: expect.stringContaining('configure primitive web') });
  });

  test('is not applied if its effects differ from the preview, and returns the new preview', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    const draft = { lines: ['resource stop web'] };
    const { body: plan } = await page.post<Plan>(consoleRoutes.plan, draft);
    await page.does({ lines: ['resource unmanage web', 'configure primitive db ocf:systole:dummy'] });
    await page.does({ lines: ['resource stop web'] });
    const late = await page.post(consoleRoutes.do, { draft, shown: plan.shown });
    expect(late).toMatchObject({ status: 409, body: { error: { code: 'conflict', details: { plan: {} } } } });
  });

  test('is reverted without the later changes of others, unless one has changed the same value', async () => {
    const page = new Page();
    const set = (name: string, value: string) => ({ lines: [`resource param web set ${name} ${value}`] });
    const revertOf = async (draft: object) => ({ revert: (((await page.does(draft)).body as Done).before ?? 0) + 1 });
    await page.does(unfenced);
    await page.does({ lines: ['configure primitive web ocf:systole:dummy params state=/run/a delay=1'] });
    const [state, delay] = [await revertOf(set('state', '/run/b')), await revertOf(set('delay', '2'))];
    await page.does({ lines: ['configure primitive db ocf:systole:dummy'] });
    await page.does(set('delay', '3'));
    await page.does(set('delay', '2'));
    expect(await page.post(consoleRoutes.plan, delay)).toMatchObject({
      status: 409,
      body: { error: { message: expect.stringContaining('"resource param web set delay 3" by bob') } },
    });
    expect(await page.does(state)).toMatchObject({ status: 200 });
    expect(await page.statements()).toMatch(/state="\/run\/a" delay=2.*primitive db/s);
  });

  test('is not reverted if a resource would lose its storage', async () => {
    const page = new Page();
    const { cib } = page.one.node;
    const script = 'primitive fs ocf:heartbeat:Filesystem\nprimitive db ocf:systole:dummy';
    await page.one.client('root').replace(fitted(cib.configuration, 'test', script));
    await page.does({ lines: ['configure colocation together inf: db fs'] });
    const revert = page.epoch;
    await page.does(web);
    expect(await page.refusalOf({ revert })).toContain('would let db start without its storage fs');
  });

  test('is not reverted for a user who may not read the history', async () => {
    const page = new Page();
    await page.does({ lines: ['configure property enable-acl=true'] });
    await page.does(web);
    page.one.bound.add('bob');
    expect(await page.refusalOf({ revert: page.epoch })).toContain('read the history of changes');
  });

  test('does not revert a step of a procedure in progress', async () => {
    const page = new Page();
    const { cib } = page.one.node;
    const run = { runId: 'a', kind: 'service-add', node: 'n1', holder: 'n1', user: 'root', startedAt: 0 };
    const procedure = withProgress({ ...run, command: 'service add web', step: 'adding' }, { position: 0 });
    const configuration = fitted(cib.configuration, 'test', 'primitive web ocf:systole:dummy');
    await page.one.client('root').change(diff(cib, withProcedure({ ...cib, configuration }, procedure)));
    expect(await page.refusalOf({ revert: page.epoch })).toContain('a procedure is still making changes');
  });

  test('of a service form replaces no service, no option that someone else has changed, and only as previewed', async () => {
    const page = new Page();
    await page.does({ lines: ['configure primitive web ocf:systole:command params command=first'] });
    const base = page.epoch;
    await page.does({ lines: ['resource param web set command second'] });
    const define = (command: string) => ({ act: 'define', service: 'web', definition: { commands: [command] } });
    expect(await page.refusalOf(define('third'))).toBe('web already exists');
    expect(await page.refusalOf({ ...define('third'), base })).toContain('someone else has changed commands');
    const { shown } = (await page.post<Plan>(consoleRoutes.plan, { ...define('third'), base: page.epoch })).body;
    const draft = { ...define('fourth'), base: page.epoch };
    expect(await page.post(consoleRoutes.do, { draft, shown })).toMatchObject({ status: 409 });
  });

  test('that replaces a set of defaults deletes the value that it omits', async () => {
    const page = new Page();
    await page.does({ lines: ['configure rsc_defaults rsc-options: priority=1 resource-stickiness=5'] });
    await page.does({ lines: ['configure delete rsc-options', 'configure rsc_defaults rsc-options: priority=1'] });
    expect(await page.statements()).toContain('priority=1');
    expect(await page.statements()).not.toContain('resource-stickiness');
  });

  test('warns before the last node goes into standby, and does not report an unmanaged resource as stopped', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    const { findings } = (await page.post<Plan>(consoleRoutes.plan, { lines: ['node standby n1'] })).body;
    expect(findings).toContainEqual(
      expect.objectContaining({ level: 'warning', text: expect.stringContaining('web') }),
    );
    await page.does({ lines: ['resource unmanage web'] });
    const draft = { lines: ['resource stop web'] };
    const { shown } = (await page.post<Plan>(consoleRoutes.plan, draft)).body;
    await page.post(consoleRoutes.do, { draft, shown });
    page.one.run(5000);
    expect((await page.post(consoleRoutes.outcome, { shown })).body).toMatchObject({
      isFulfilled: false,
      text: expect.stringContaining('web is Started on n1'),
    });
  });

  test('that was typed before another change is merged with it, and conflicts if both have changed one value', async () => {
    const page = new Page();
    const define = (params: string, base?: number) => ({
      lines: [`configure primitive web ocf:systole:dummy params ${params}`],
      base,
    });
    await page.does(define('delay=1 passwd=first state=/run/a'));
    const base = page.epoch;
    await page.does(define('delay=2 passwd=second state=/run/a'));
    for (const params of ['delay=3 passwd=****** state=/run/a', 'delay=1 passwd=third state=/run/a'])
      expect(await page.post(consoleRoutes.plan, define(params, base))).toMatchObject({ status: 409 });
    const edit = define('delay=1 passwd=****** state=/run/b', base);
    const { command } = (await page.post<Plan>(consoleRoutes.plan, edit)).body;
    expect(command).toMatch(/^systole configure primitive web .*delay=2.*passwd=\*{6}.*\/run\/b/s);
    await page.does(edit);
    expect(await page.statements()).toContain('delay=2 passwd=****** state="/run/b"');
    expect(JSON.stringify(page.one.node.cib.configuration)).toContain('"second"');
  });

  test('has an outcome on a node that has not applied it', async () => {
    const page = new Page();
    await page.does(unfenced);
    const draft = { lines: ['node standby n1'] };
    const [applied, unsent] = [
      (await page.post<Plan>(consoleRoutes.plan, draft)).body.shown,
      (await page.post<Plan>(consoleRoutes.plan, { lines: ['maintenance on'] })).body.shown,
    ];
    await page.post(consoleRoutes.do, { draft, shown: applied });
    page.one.run(5000);
    page.restart();
    const outcomeOf = async (request: object) => (await page.post(consoleRoutes.outcome, request)).body;
    expect(await outcomeOf({ shown: applied })).toMatchObject({ isFulfilled: true });
    expect(await outcomeOf({ shown: unsent })).toMatchObject({
      isFulfilled: false,
      text: 'the change was not applied',
    });
    const fence = { act: 'fence', node: 'n1', action: 'reboot' };
    expect(await outcomeOf({ shown: unsent, draft: fence })).toMatchObject({ isFulfilled: false, isUnknown: true });
  });

  test('that changes a service runs the command of the shell, unless the service has changed since the preview', async () => {
    const page = new Page();
    const define = (environment: string) => ({
      lines: [`configure primitive web ocf:systole:command params command=run environment="${environment}"`],
    });
    await page.does(define('KEY=first'));
    const definition = { commands: ['run'], env: { KEY: '******', TOKEN: 'Zebra' }, check: 'true' };
    const draft = { act: 'define', service: 'web', definition, base: page.epoch };
    const { body: plan } = await page.post<Plan>(consoleRoutes.plan, draft);
    expect(plan).toMatchObject({
      command: "systole service set web --check true --env 'TOKEN=******'",
      dryRun: 'would match',
      stackEntry: expect.stringContaining('check: "true"'),
    });
    expect(JSON.stringify(plan)).not.toContain('Zebra');
    await page.does(define('KEY=second'));
    expect(await page.post(consoleRoutes.do, { draft, shown: plan.shown })).toMatchObject({ status: 409 });
    const { shown } = (await page.post<Plan>(consoleRoutes.plan, draft)).body;
    await page.post(consoleRoutes.do, { draft, shown });
    expect((await page.post(consoleRoutes.outcome, { shown })).body).toMatchObject({
      isFulfilled: true,
      answer: 'match',
    });
  });

  test('that waits for its turn reports why, and applies only to the definition of its preview', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does({ lines: ['configure primitive shop ocf:systole:command params command=run'] });
    const draft = { act: 'define', service: 'shop', definition: { commands: ['new'] }, base: page.epoch };
    const { shown } = (await page.post<Plan>(consoleRoutes.plan, draft)).body;
    const answer = Promise.withResolvers<CommandAnswer>();
    const run = vi.spyOn(page.one.backend.services, 'run').mockImplementation(async (_command, _user, onProgress) => {
      onProgress?.({ waitsFor: 'waiting: a deploy' });
      return { started: await answer.promise, ended: answer.promise };
    });
    expect((await page.post(consoleRoutes.do, { draft, shown })).body).toEqual({ waitsFor: 'waiting: a deploy' });
    expect(run.mock.lastCall?.[0].seen).toEqual({ definition: { commands: ['run'] } });
    answer.resolve({ ok: false, code: 'conflict', message: 'changed meanwhile' });
    const { body } = await page.post(consoleRoutes.outcome, { shown });
    expect(body).toMatchObject({ isFulfilled: false, text: 'changed meanwhile' });
  });

  test("that restores data requires the service's name, and is not forced", async () => {
    const page = new Page();
    page.rights = { may: 'configure' };
    await page.does({ lines: ['configure primitive web ocf:systole:command params command=run'] });
    const started = { ok: true, value: { action: 'changed', differences: [], text: '', remarks: [] } } as const;
    const run = vi
      .spyOn(page.one.backend.services, 'run')
      .mockResolvedValue({ started, ended: Promise.resolve(started) });
    const draft = { act: 'restore', service: 'web', at: Date.UTC(2027, 2, 1, 13, 59) };
    const { shown, ...plan } = (await page.post<Plan>(consoleRoutes.plan, draft)).body;
    const commandLine = 'service restore web --at 2027-03-01T13:59:00Z --replace';
    expect(plan).toMatchObject({ asks: 'name', name: 'web', command: `systole ${commandLine}` });
    expect((await page.post(consoleRoutes.do, { draft: { ...draft, at: 0 }, shown })).status).toBe(409);
    await page.post(consoleRoutes.do, { draft, shown });
    expect(run.mock.lastCall?.[0]).toEqual({
      verb: 'restore',
      name: 'web',
      commandLine,
      isConfirmed: true,
      at: draft.at,
    });
  });

  test('that publishes files is applied only to the contents that were previewed', async () => {
    const page = new Page();
    page.rights = { may: 'configure' };
    await page.does({ lines: ['configure primitive web ocf:systole:command params command=run'] });
    let digests = { web: 'first' };
    const run = vi.spyOn(page.one.backend.services, 'run').mockImplementation(() => {
      const started = {
        ok: true,
        value: { action: 'changed', differences: [], text: '', remarks: [], digests },
      } as const;
      return Promise.resolve({ started, ended: Promise.resolve(started) });
    });
    const published = () =>
      run.mock.calls.flatMap(([command]) =>
        command.isDryRun === true || command.verb !== 'publish' ? [] : [command.reviewed],
      );
    const draft = { act: 'publish', service: 'web' };
    const preview = async () => (await page.post<Plan>(consoleRoutes.plan, draft)).body.shown;
    const shown = await preview();
    digests = { web: 'second' };
    expect((await page.post(consoleRoutes.do, { draft, shown })).status).toBe(409);
    expect(published()).toEqual([]);
    expect((await page.post(consoleRoutes.do, { draft, shown: await preview() })).status).toBe(200);
    expect(published()).toEqual([{ web: 'second' }]);
  });

  test('that runs a service command requires full rights, and --may configure if it brings new programs', async () => {
    const page = new Page();
    const setup = [
      'configure primitive web ocf:systole:command params command=run',
      'configure role reader read cib',
      'configure acl_target carol reader',
      'configure property enable-acl=true',
    ];
    await page.does({ lines: setup });
    const restart = { act: 'deploy', service: 'web' };
    const runNow = { act: 'run', service: 'web' };
    const backUp = { act: 'backup', service: 'web' };
    const drafts = [
      restart,
      runNow,
      backUp,
      { act: 'restore', service: 'web', at: 1000 },
      { ...restart, release: { run: 'install 2', undo: 'install 1' } },
      { act: 'publish', service: 'web' },
      { act: 'remove', service: 'web' },
      { act: 'define', service: 'shop', definition: { commands: ['run'] } },
    ];
    const run = vi.spyOn(page.one.backend.services, 'run');
    /** Each draft is previewed with full rights. A refused one must not have run, not even as a dry run. */
    const allowed = async (rights: DraftPermissions, user = 'bob'): Promise<readonly object[]> => {
      const passed = [];
      for (const draft of drafts) {
        [page.rights, page.user] = [{ may: 'configure' }, 'bob'];
        const { shown } = (await page.post<Plan>(consoleRoutes.plan, draft)).body;
        [page.rights, page.user] = [rights, user];
        run.mockClear();
        await page.post(consoleRoutes.plan, draft);
        await page.post(consoleRoutes.do, { draft, shown });
        if (run.mock.calls.length > 0) passed.push(draft);
      }
      return passed;
    };
    expect(await allowed({ may: 'configure' })).toEqual(drafts);
    expect(await allowed({ may: 'operate' })).toEqual([restart, runNow, backUp]);
    expect(await allowed({ may: 'look' })).toEqual([]);
    const refusal = { ok: false, code: 'permission', message: 'read-only' } as const;
    expect(await allowed({ may: 'configure', refusal })).toEqual([]);
    page.one.bound.add('carol');
    expect(await allowed({ may: 'configure' }, 'carol')).toEqual([]);
  });

  test.for([
    [{ lines: ['configure filter "rm -rf /"'] }, 400, /does not support "filter": it runs/],
    [{ lines: ['node standby n9'] }, 404, /there is no node "n9"/],
    [{ lines: ['quorum force'] }, 400, /the console does not support "quorum force"/],
    [{ lines: ['configure primitive web ocf:systole:dummy', 'configure group g nosuch'] }, 404, /nosuch/],
    [{ lines: [] }, 400, /request/],
    [{ lines: ['node standby n1'], more: 1 }, 400, /request/],
    [{ act: 'deploy', service: 'shop' }, 404, /there is no service "shop"/],
    [{ undo: 99 }, 404, /does not exist yet/],
  ] as const)('%j is rejected with an explanation', async ([draft, status, message]) => {
    const page = new Page();
    const before = page.one.node.cib.configuration;
    const answer = await page.post(consoleRoutes.plan, draft);
    expect(answer).toMatchObject({ status, body: { error: { message: expect.stringMatching(message) } } });
    expect(page.one.node.cib.configuration).toBe(before);
  });

  test('may operate but not configure, unless this node allows more', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    page.rights = { may: 'operate' };
    for (const line of [
      'resource restart web',
      'resource stop web',
      'resource start web',
      'node standby n1',
      'node online n1',
      'maintenance on',
    ])
      expect(await page.does({ lines: [line] }), line).toMatchObject({ status: 200 });
    expect(await page.does({ lines: ['configure set web.passwd other'] })).toMatchObject({
      status: 422,
      body: { error: { message: expect.stringContaining('web would be reconfigured') } },
    });
    page.rights = { may: 'look' };
    expect(await page.does({ lines: ['resource stop web'] })).toMatchObject({ status: 422 });
  });

  test('with a value that the agent rejects names the field, and cannot be applied', async () => {
    const { body } = await new Page().post<Plan>(consoleRoutes.plan, {
      lines: ['configure primitive ip ocf:systole:vip params ip=10.0.0.1000'],
    });
    expect(body.findings).toContainEqual(expect.objectContaining({ level: 'error', parameter: 'ip' }));
    expect(body.refusal).toContain('is not an IP address');
  });

  test('that restarts a resource keeps its preview over time', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    const draft = { lines: ['resource restart web'] };
    const { body: plan } = await page.post<Plan>(consoleRoutes.plan, draft);
    expect(plan).toMatchObject({
      steps: [{ text: 'restart web on n1', from: 'n1', to: 'n1' }],
      isTemporary: true,
    });
    page.one.run(5000);
    expect(await page.post(consoleRoutes.do, { draft, shown: plan.shown })).toMatchObject({ status: 200 });
  });

  test('whose response was lost is not applied twice, even after a daemon restart', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    const draft = { lines: ['resource stop web'] };
    const { body: plan } = await page.post<Plan>(consoleRoutes.plan, draft);
    const request = { draft, shown: plan.shown };
    const done = await page.post(consoleRoutes.do, request);
    page.restart();
    expect(await page.post(consoleRoutes.do, { ...request, again: true })).toEqual(done);

    const { body: next } = await page.post<Plan>(consoleRoutes.plan, { lines: ['resource start web'] });
    page.restart();
    const late = { draft: { lines: ['resource start web'] }, shown: next.shown, again: true };
    expect(await page.post(consoleRoutes.do, late)).toMatchObject({
      status: 409,
      body: { error: { message: expect.stringContaining('has not shown this') as string, details: { plan: {} } } },
    });
  });

  test('is not applied long after its confirmation, however long it was reviewed', async () => {
    const page = new Page();
    const { shown } = (await page.post<Plan>(consoleRoutes.plan, unfenced)).body;
    const { epoch } = page;
    page.one.clockAheadMs += 120_000;
    const late = await page.post(consoleRoutes.do, { draft: unfenced, shown, reviewedMs: 5000, again: true });
    expect(late.body).toMatchObject({ error: { code: 'conflict', message: expect.stringContaining('too late') } });
    expect(page.epoch).toBe(epoch);
    expect((await page.post(consoleRoutes.do, { draft: unfenced, shown, reviewedMs: 115_000 })).status).toBe(200);
  });

  test('with masked secrets preserves the stored values', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    await page.does({ lines: ['configure primitive web ocf:systole:dummy params passwd=****** fake=1'] });
    expect(JSON.stringify(page.one.node.cib.configuration.resources)).toContain('geheim');
    const { items } = await page.get<{ readonly items: readonly object[] }>(consoleRoutes.configuration);
    expect(JSON.stringify(items)).toContain('passwd=******');
    expect(JSON.stringify(items)).not.toContain('geheim');
  });

  test('never stores the asterisks that mask a secret', async () => {
    const page = new Page();
    const define = (params: string) => ({ lines: [`configure primitive db ocf:systole:dummy params ${params}`] });
    await page.does(define('passwd=postgres state=/run/postgres/a'));
    await page.does(define('passwd=****** state=/run/postgres/a fake=1'));
    expect(JSON.stringify(page.one.node.cib.configuration)).toContain('"value":"postgres"');
    expect(JSON.stringify(await page.get(consoleRoutes.configuration))).toContain(
      'passwd=****** state=\\"/run/postgres/a',
    );
    for (const draft of [
      define('passwd=*****'),
      define('passwd=******x'),
      define('passwd=****** token=******'),
      { lines: ['configure alert a systole:webhook to ******'] },
    ])
      expect((await page.post(consoleRoutes.plan, draft)).status).toBe(400);
    const { body } = await page.post<Plan>(consoleRoutes.plan, { lines: ["resource param db set passwd 'two words'"] });
    expect(body.command).toBe('systole resource param db set passwd ******');
  });

  test('changes one variable, and keeps the masked ones and a masked webhook', async () => {
    const page = new Page();
    const define = (environment: string, to: string) => ({
      lines: [
        `configure primitive a ocf:systole:dummy meta env="${environment}"`,
        `configure alert b systole:webhook to ${to}`,
      ],
    });
    await page.does(define("A='one 1' B=two", 'https://chat.example/x'));
    await page.does(define('A=****** B=three', '******'));
    expect(JSON.stringify(page.one.node.cib.configuration)).toMatch(/A='one 1' B=three.*https:\/\/chat.example\/x/);
  });

  test('shows no part of a quoted password in its command, or in the history', async () => {
    const page = new Page();
    const draft = { lines: [`configure primitive db ocf:systole:dummy params passwd="k'9"'$'"Horse"`] };
    const { body } = await page.post<Plan>(consoleRoutes.plan, draft);
    expect(body.command).toBe('systole configure primitive db ocf:systole:dummy params passwd=******');
    await page.does(draft);
    expect(JSON.stringify([body, await page.get(consoleRoutes.changes)])).not.toContain('Horse');
  });

  test('conflicts with another change of the same secret, but not of another one', async () => {
    const page = new Page();
    const set = (name: string, value: string) => ({ lines: [`resource param db set ${name} ${value}`] });
    await page.does({ lines: ['configure primitive db ocf:systole:dummy params passwd=first token=first'] });
    const statusAfter = async (other: object, draft: object): Promise<number> => {
      const { shown } = (await page.post<Plan>(consoleRoutes.plan, draft)).body;
      await page.does(other);
      return (await page.post(consoleRoutes.do, { draft, shown })).status;
    };
    expect(await statusAfter(set('passwd', 'of-anna'), set('passwd', 'of-bob'))).toBe(409);
    expect(await statusAfter(set('token', 'of-anna'), set('passwd', 'of-bob'))).toBe(200);
  });

  test('does not confirm the guess of a read-only session', async () => {
    const page = new Page();
    await page.does({ lines: ['configure primitive db ocf:systole:dummy params passwd=right'] });
    page.rights = { may: 'configure', isReadOnly: true };
    const guess = (value: string) =>
      page.post(consoleRoutes.plan, { lines: [`resource param db set passwd ${value}`] });
    expect(await guess('right')).toEqual({ ...(await guess('wrong')), status: 403 });
  });

  test("is validated against the agent's metadata, which also defines its form", async () => {
    const page = new Page();
    const lines = ['configure primitive address ocf:systole:vip'];
    const { findings } = (await page.post<Plan>(consoleRoutes.plan, { lines })).body;
    expect(findings).toContainEqual(expect.objectContaining({ parameter: 'ip', level: 'error' }));
    const { parameters } = await page.get<AgentForm>(`${consoleRoutes.agents}?name=ocf:systole:vip`);
    expect(parameters).toContainEqual(expect.objectContaining({ name: 'ip', isRequired: true }));
    for (const name of ['ocf:systole:vipp', 'ocf:systole:../agents/vip', ''])
      expect(await page.get(`${consoleRoutes.agents}?name=${name}`)).toMatchObject({ error: { code: 'notFound' } });
  });

  test('that is destructive requires typing the name', async () => {
    const page = new Page();
    const { body } = await page.post<Plan>(consoleRoutes.plan, { act: 'fence', node: 'n1', action: 'reboot' });
    expect(body).toMatchObject({ asks: 'name', name: 'n1', command: 'systole node fence n1 reboot' });
  });
});

describe('a page', () => {
  test('receives an explanation with remedies', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    await page.does({ lines: ['resource stop web'] });
    const why = await page.get<Why>(`${consoleRoutes.why}?about=web`);
    expect(why.answers).toMatchObject([{ resource: 'web', cures: [{ draft: { lines: ['resource start web'] } }] }]);
    expect(await page.get<Why>(`${consoleRoutes.why}?about=n1`)).toMatchObject({ answers: [], node: { node: 'n1' } });
    expect((await page.app.request(`${consoleRoutes.why}?about=wbe`)).status).toBe(404);
  });

  test('receives the timeline, newest last, and can load earlier events', async () => {
    const page = new Page();
    await page.does(unfenced);
    const all = await page.get<Timeline>(consoleRoutes.timeline);
    expect(all).toMatchObject({ missing: [], hasEarlier: false });
    const last = await page.get<Timeline>(`${consoleRoutes.timeline}?limit=1`);
    expect(last).toMatchObject({ rows: [all.rows.at(-1)], hasEarlier: true });
    expect((await page.app.request(`${consoleRoutes.timeline}?before=soon`)).status).toBe(400);
    for (const path of [consoleRoutes.failovers, consoleRoutes.availability, consoleRoutes.node])
      expect((await page.app.request(path)).status, path).toBe(200);
  });

  test('receives the same availability figures as the shell', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    const now = page.one.backend.wall();
    const happened = (agoMs: number, event: string, operation: string): void => {
      const fields = { resource: 'web', node: 'n1', operation, exitCode: 0 };
      page.one.events.add({
        at: now - agoMs,
        level: 'info',
        subsystem: 'crm',
        event,
        text: `${operation} of web`,
        fields,
      });
    };
    happened(60_000, 'operation.done', 'start');
    happened(40_000, 'resource.failed', 'monitor');
    happened(30_000, 'operation.done', 'start');
    const { resources, at = 0 } = await page.get<Availabilities>(consoleRoutes.availability);
    const { parts } = await page.one.client('root').gather('events', 0);
    const events = mergeTimelines(parts).filter(({ level }) => level !== 'debug');
    const status = await page.one.client('root').status();
    expect(resources).toMatchObject([{ resource: 'web', downMs: 10_000, outages: [{ cause: 'monitor of web' }] }]);
    expect(resources).toEqual(measure({ events, resources: status.resources, now: at }));
  });

  test('shares the response with concurrent identical queries', async () => {
    const page = new Page();
    const asked = vi.spyOn(page.one.backend.answers, 'askHistory');
    const paths = [consoleRoutes.availability, consoleRoutes.failovers, consoleRoutes.availability];
    const [first, , last] = await Promise.all(paths.map((path) => page.get(path)));
    expect(last).toEqual(first);
    expect(asked).toHaveBeenCalledTimes(2);
  });

  test("fetches the members' history again when a member joins, but not for other events", async () => {
    const page = new Page();
    const request = vi.spyOn(page.one.backend, 'request');
    const fetchesAfter = async (event: string, node: string) => {
      const at = page.one.backend.wall();
      page.one.events.add({ at, level: 'info', subsystem: 'crm', event, text: event, fields: { node } });
      request.mockClear();
      await page.get(consoleRoutes.availability);
      return request.mock.calls.filter(([{ type }]) => type === 'gather').length;
    };
    await page.get(consoleRoutes.availability);
    expect(await fetchesAfter('node.joined', 'remote1')).toBe(0);
    expect(await fetchesAfter('node.joined', 'n1')).toBe(1);
    expect(await fetchesAfter('operation.done', 'n1')).toBe(0);
  });

  test('receives the diff of a change, without secrets', async () => {
    const page = new Page();
    await page.does(unfenced);
    await page.does(web);
    const { changes } = await page.get<Changes>(consoleRoutes.changes);
    const epoch = changes.at(-1)?.version.epoch;
    const { difference } = await page.get<Difference>(`${consoleRoutes.difference}?epoch=${epoch}`);
    expect(difference).toContain('+ primitive web');
    expect(difference).not.toContain('geheim');
    expect((await page.app.request(`${consoleRoutes.difference}?epoch=99`)).status).toBe(404);
    expect((await page.app.request(consoleRoutes.difference)).status).toBe(400);
  });

  test('that stays open has the same state as a new page after each change', async () => {
    const page = new Page();
    await page.does(unfenced);
    const [old, fresh] = [new Reader(page), new Reader(page)];
    await old.open();
    for (const line of ['configure primitive web ocf:systole:dummy', 'resource stop web', 'node standby n1']) {
      await page.does({ lines: [line] });
      await fresh.open();
      await old.until(({ cibVersion }) => cibVersion === fresh.status?.cibVersion);
      expect(old.status).toEqual(fresh.status);
      await fresh.close();
    }
    await old.close();
  });
});

/** Parses the stream as the page does. */
class Reader {
  readonly #page: Page;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #text = '';
  status: ConsoleStatus | undefined;

  constructor(page: Page) {
    this.#page = page;
  }

  async open(): Promise<void> {
    const { body } = await this.#page.app.request(consoleRoutes.now);
    this.#reader = (body as ReadableStream<Uint8Array>).getReader();
    this.#text = '';
    this.status = undefined;
    await this.until(() => true);
  }

  async until(isSo: (status: ConsoleStatus) => boolean): Promise<void> {
    while (this.status === undefined || !isSo(this.status)) {
      const next = await this.#reader?.read();
      if (next?.value === undefined) throw new Error('the stream ended');
      this.#text += new TextDecoder().decode(next.value);
      const parts = this.#text.split('\n\n');
      this.#text = parts.pop() ?? '';
      for (const part of parts) this.#take(part);
    }
  }

  #take(part: string): void {
    const [, event, data = ''] = /^event: (\w+)\n(?:id: .*\n)?data: (.*)$/s.exec(part) ?? [];
    if (event === 'status') this.status = JSON.parse(data) as ConsoleStatus;
    if (event === 'rows' && this.status !== undefined)
      this.status = applyRows(this.status, JSON.parse(data) as StatusRows);
  }

  async close(): Promise<void> {
    await this.#reader?.cancel();
  }
}
