import { consoleRoutes, type Hello, type SignedIn, statusOfCode } from '@systole/api';
import { beforeEach, describe, expect, test } from 'vitest';
import { OneNode } from './one-node.ts';

let one: OneNode;
beforeEach(() => {
  one = new OneNode();
});

interface Visitor {
  readonly pass: string;
  readonly page: string;
}

async function send(path: string, visitor: Partial<Visitor>, body?: object): Promise<Response> {
  const headers = {
    'x-systole-pass': visitor.pass ?? '',
    'x-systole-page': visitor.page ?? '',
    'x-systole-from': '10.0.0.9',
    'content-type': 'application/json',
  };
  const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  return await one.consoleApp.request(path, { headers, ...sent });
}

async function ask(path: string, visitor: Partial<Visitor> = {}, body?: object) {
  const response = await send(path, visitor, body);
  const pass = response.headers.get('x-systole-pass');
  return { status: response.status, pass, body: (await response.json()) as Record<string, unknown> };
}

async function signedIn(user = 'bob', more: object = {}): Promise<Visitor> {
  const { url } = await one.client(user).createConsoleLink(more);
  const { pass, body } = await ask(consoleRoutes.signIn, {}, { code: /#in=(.*)$/.exec(url)?.[1] });
  return { pass: pass ?? '', page: (body as unknown as SignedIn).page };
}

const known = async (visitor: Visitor): Promise<Hello['known']> =>
  ((await ask(consoleRoutes.hello, visitor)).body as unknown as Hello).known;

describe('signing in over the network', () => {
  test('works with a link from the shell, as the user who created it', async () => {
    const visitor = await signedIn();
    expect(await known(visitor)).toMatchObject({
      user: 'bob',
      node: 'n1',
      cluster: 'test',
      may: 'operate',
      mayDo: true,
    });
    expect(one.events.from(0).map(({ event }) => event)).toContain('access.signedIn');
  });

  test('allows no changes with a read-only link or on a read-only node', async () => {
    expect(await known(await signedIn('bob', { look: true }))).toMatchObject({ mayDo: false });
    const visitor = await signedIn();
    one.may = 'look';
    expect(await known(visitor)).toMatchObject({ mayDo: false });
  });

  test('gives the permissions that the user has now, not those at sign-in', async () => {
    one.bound.add('bob');
    const visitor = await signedIn();
    expect((await ask(consoleRoutes.handover, visitor, {})).status).toBe(200);
    one.outsiders.add('bob');
    const request = { draft: { act: 'cleanUp', resource: 'www' }, shown: 'x' };
    expect((await ask(consoleRoutes.do, visitor, request)).status).toBe(403);
    expect((await ask(consoleRoutes.now, visitor)).status).toBe(403);
    expect(one.events.from(0).at(-1)).toMatchObject({ event: 'access.refused', fields: { user: 'bob' } });
  });

  test('with a read-only link cannot apply an action', async () => {
    const request = { draft: { act: 'cleanUp', resource: 'www' }, shown: 'x' };
    const { status, body } = await ask(consoleRoutes.do, await signedIn('bob', { look: true }), request);
    expect([status, body]).toMatchObject([
      401,
      { error: { message: expect.stringContaining('read-only') as string, details: { need: 'proof' } } },
    ]);
  });

  test('fails with the reason, and logs an event', async () => {
    const { status, body } = await ask(consoleRoutes.signIn, {}, { code: 'guessed' });
    expect(status).toBe(401);
    expect(body).toMatchObject({ error: { code: 'signIn', details: { need: 'pass' } } });
    expect(one.events.from(0).at(-1)?.text).toContain('sign-in from 10.0.0.9 failed');
    expect((await ask(consoleRoutes.signIn, {}, { code: 1 })).status).toBe(400);
  });
});

test('a password signs in, and wrong ones cause growing delays for that address', async () => {
  const signIn = async (password: string, from = '10.0.0.9') => {
    const headers = { 'x-systole-from': from, 'content-type': 'application/json' };
    const body = JSON.stringify({ user: 'bob', password });
    const response = await one.consoleApp.request(consoleRoutes.signIn, { method: 'POST', headers, body });
    const { error } = (await response.json()) as { readonly error?: { readonly message: string } };
    return error?.message;
  };
  expect((await ask(consoleRoutes.hello)).body).toMatchObject({ signIn: ['password', 'link'] });
  expect(await signIn('right')).toBeUndefined();
  for (let guess = 0; guess < 5; guess += 1) expect(await signIn('guess')).toBe('wrong name or password');
  expect(await signIn('right')).toBe('too many wrong passwords; try again in 1 s');
  expect(await signIn('right', '10.0.0.10')).toBeUndefined();
  one.run(1001);
  expect(await signIn('guess')).toBe('wrong name or password');
  expect(await signIn('right')).toBe('too many wrong passwords; try again in 2 s');
  one.run(2001);
  expect(await signIn('right')).toBeUndefined();
  await Promise.all(Array.from({ length: 5 }, () => signIn('guess')));
  expect(await signIn('right')).toBe('too many wrong passwords; try again in 1 s');
});

test('each change extends the right to make changes by an hour, up to eight hours after the sign-in', async () => {
  const visitor = await signedIn();
  const mayDoUntil = async (who: Visitor): Promise<number> => (await known(who))?.doUntil ?? 0;
  const first = await mayDoUntil(visitor);
  one.run(60_000);
  const draft = { lines: ['maintenance on'] };
  const { body: plan } = await ask(consoleRoutes.plan, visitor, draft);
  const { status, pass } = await ask(consoleRoutes.do, visitor, { draft, shown: plan['shown'] });
  expect(status).toBe(200);
  expect((await mayDoUntil({ ...visitor, pass: pass ?? '' })) - first).toBeGreaterThanOrEqual(60_000);
  expect((await ask(consoleRoutes.plan, visitor, draft)).pass).toBeNull();
});

describe('a session token', () => {
  test('is required, with its page token, by all routes except hello and sign-in', async () => {
    const visitor = await signedIn();
    const others = Object.values(consoleRoutes).filter(
      (path) => path !== consoleRoutes.hello && path !== consoleRoutes.signIn,
    );
    for (const path of others) {
      for (const wrong of [{}, { pass: visitor.pass }, { page: visitor.page }, { ...visitor, page: 'other' }])
        expect((await ask(path, wrong)).status, path).toBe(401);
    }
    expect((await ask(consoleRoutes.handover, visitor, {})).status).toBe(200);
  });

  test('is refused on a node where its user does not exist', async () => {
    one.bound.add('stranger');
    const { status, body } = await ask(consoleRoutes.handover, await signedIn('stranger'), {});
    expect([status, body]).toMatchObject([
      403,
      { error: { message: 'the user stranger does not exist on n1; create the account there too' } },
    ]);
  });

  const handoverOf = async (visitor: Visitor): Promise<string> =>
    String((await ask(consoleRoutes.handover, visitor, {})).body['pass']);
  const exchange = async (token: string): Promise<Visitor> => {
    const { pass, body } = await ask(consoleRoutes.signIn, {}, { pass: token });
    return { pass: pass ?? '', page: (body as unknown as SignedIn).page };
  };

  test('keeps its permissions and their deadline when it is handed over to another node, and again from there', async () => {
    const first = await signedIn();
    const { doUntil } = (await known(first)) ?? {};
    one.run(60_000);
    const token = await handoverOf(first);
    expect((await ask(consoleRoutes.handover, { pass: token, page: '' }, {})).status).toBe(401);
    const third = await exchange(await handoverOf(await exchange(token)));
    expect(await known(third)).toMatchObject({ user: 'bob', mayDo: true, doUntil });
    expect(await known(first)).toMatchObject({ mayDo: true });
  });

  test('is read-only if its handover token was used before, or came from a read-only session', async () => {
    const token = await handoverOf(await signedIn());
    const [first, second] = await Promise.all([exchange(token), exchange(token)]);
    expect([(await known(first))?.mayDo, (await known(second))?.mayDo]).toEqual([true, false]);
    for (const readOnly of [second, await signedIn('bob', { look: true })])
      expect(await known(await exchange(await handoverOf(readOnly)))).toMatchObject({ mayDo: false });
  });

  test('is revoked on sign-out, together with its handover tokens, and other sessions are not', async () => {
    const [phone, laptop] = [await signedIn(), await signedIn()];
    const { body } = await ask(consoleRoutes.handover, phone, {});
    expect(await ask(consoleRoutes.signOut, phone, {})).toMatchObject({ status: 200, pass: '' });
    expect(await known(phone)).toBeUndefined();
    expect((await ask(consoleRoutes.signIn, {}, { pass: body['pass'] })).status).toBe(401);
    expect(await known(laptop)).toMatchObject({ user: 'bob' });
  });

  test('is revoked with all unused links when its user signs out everywhere, and the user can sign in again immediately', async () => {
    const [phone, laptop, ann] = [await signedIn(), await signedIn(), await signedIn('ann')];
    const { url } = await one.client('bob').createConsoleLink({});
    await ask(consoleRoutes.signOut, laptop, { everywhere: true });
    expect(await known(phone)).toBeUndefined();
    expect((await ask(consoleRoutes.signIn, {}, { code: url.split('#in=')[1] })).status).toBe(401);
    expect(await known(ann)).toMatchObject({ user: 'ann' });
    expect(await known(await signedIn())).toMatchObject({ user: 'bob' });
  });

  test('from a read-only link can end only itself', async () => {
    const [full, wall, guest] = [
      await signedIn(),
      await signedIn('bob', { look: true }),
      await signedIn('bob', { look: true }),
    ];
    expect((await ask(consoleRoutes.signOut, guest, { everywhere: true })).status).toBe(403);
    expect((await ask(consoleRoutes.signOut, guest, {})).status).toBe(200);
    expect([await known(full), await known(wall), await known(guest)]).toMatchObject([
      { mayDo: true },
      { isReadOnly: true },
      undefined,
    ]);
  });

  test('can be revoked from the shell by its user or an administrator, which also closes its stream', async () => {
    await withRoles();
    const [bob, carol] = [await signedIn(), await signedIn('carol')];
    const stream = await send(consoleRoutes.now, bob);
    for (const request of [{ user: 'bob' }, { all: true } as const])
      await expect(one.client('carol').endConsoleSessions(request)).rejects.toThrow('carol may not sign');
    expect(await one.client('carol').endConsoleSessions({})).toEqual({ user: 'carol', unreached: ['n2'] });
    expect([await known(carol), await known(bob)]).toMatchObject([undefined, { user: 'bob' }]);
    await one.client('root').endConsoleSessions({ all: true });
    expect(await stream.text()).not.toContain('root: sign everybody out');
  });
});

/** Carol may read `web`, and start and stop it. */
async function withRoles(): Promise<void> {
  one.may = 'configure';
  const lines = [
    'primitive web ocf:systole:dummy',
    'primitive payroll ocf:systole:dummy params state=/srv/salaries',
    'order first Mandatory: web payroll',
    'role owner read ref:web write meta:web:target-role',
    'acl_target carol owner',
    'property fencing-enabled=false enable-acl=true',
  ];
  expect(
    await does(
      await signedIn(),
      lines.map((line) => `configure ${line}`),
    ),
  ).toBe(200);
  one.run(2000);
  one.bound.add('carol');
}

async function does(visitor: Partial<Visitor>, lines: readonly string[]): Promise<number> {
  const { body } = await ask(consoleRoutes.plan, visitor, { lines });
  return (await ask(consoleRoutes.do, visitor, { draft: { lines }, shown: body['shown'] ?? 'none' })).status;
}

test('the page learns whether the roles allow service commands', async () => {
  await withRoles();
  expect(await known(await signedIn('carol'))).toMatchObject({ isRestricted: true });
  expect(await known(await signedIn())).not.toHaveProperty('isRestricted');
});

test('the page is read-only for a user whose roles allow no change', async () => {
  await withRoles();
  const lines = ['configure role viewer read cib', 'configure acl_target dave viewer'];
  expect(await does(await signedIn(), lines)).toBe(200);
  one.bound.add('dave');
  expect(await known(await signedIn('dave'))).toMatchObject({ may: 'look' });
  expect(await known(await signedIn('carol'))).toMatchObject({ may: 'configure' });
});

test('a role for one resource may operate it, but not change what it runs', async () => {
  await withRoles();
  await does(await signedIn(), ['configure role editor read cib write ref:web', 'configure acl_target dave editor']);
  one.bound.add('dave');
  const [dave, lines] = [await signedIn('dave'), ['resource param web set state /run/other']];
  expect((await ask(consoleRoutes.plan, dave, { lines })).body['refusal']).toContain('requires "write cib"');
  expect(await does(dave, lines)).not.toBe(200);
  expect(await does(dave, ['resource stop web'])).toBe(200);
});

test('a plan reveals nothing that the roles hide', async () => {
  await withRoles();
  const carol = await signedIn('carol');
  const { body: own } = await ask(consoleRoutes.plan, carol, { lines: ['resource stop web'] });
  expect(JSON.stringify(own)).toContain('stop another resource');
  expect(JSON.stringify(own)).not.toContain('payroll');
  const { body: other } = await ask(consoleRoutes.plan, carol, { lines: ['configure delete payroll'] });
  expect(other).toMatchObject({ difference: '', steps: [], refusal: expect.stringContaining('carol may not') });
});

test.for(['look', 'operate', 'configure'] as const)(
  'each route responds to each kind of session according to this table, with console.may=%s',
  async (may) => {
    await withRoles();
    one.may = may;
    const old = await signedIn();
    one.clockAheadMs = 2 * 3_600_000;
    const ended = await signedIn();
    await ask(consoleRoutes.signOut, ended, {});
    const visitors = [{}, ended, await signedIn('bob', { look: true }), old, await signedIn('carol'), await signedIn()];
    const refused = statusOfCode.refused;
    const [operates, configures] = [may === 'look' ? refused : 200, may === 'configure' ? 200 : refused];
    // No session, revoked, read-only, sign-in too old, restricted by a role, unrestricted.
    const everybody = [200, 200, 200, 200, 200, 200];
    const anySession = [401, 401, 200, 200, 200, 200];
    const readsAll = [401, 401, 200, 200, 403, 200];
    const table: Record<Exclude<keyof typeof consoleRoutes, 'do'>, readonly [readonly number[], (string | object)?]> = {
      hello: [everybody],
      signIn: [everybody, { user: 'bob', password: 'right' }],
      handover: [anySession, {}],
      resilience: [readsAll],
      now: [anySession],
      why: [anySession, '?about=web'],
      configuration: [anySession],
      plan: [anySession, { lines: ['resource stop web'] }],
      outcome: [anySession, { shown: 'unknown', runId: 'unknown' }],
      timeline: [readsAll],
      failovers: [readsAll],
      availability: [readsAll],
      changes: [readsAll],
      difference: [readsAll, `?epoch=${one.node.cib.version.epoch}`],
      node: [readsAll],
      dependencies: [anySession],
      loadBalancers: [readsAll],
      resourceLogs: [[401, 401, 403, 200, 403, 200], '?resource=web'],
      agents: [[401, 401, configures, configures, configures, configures]],
      service: [readsAll],
      signOut: [anySession, {}],
    };
    const actions = {
      'resource stop web': [401, 401, 401, 401, operates, operates],
      'node standby n1': [401, 401, 401, 401, refused, operates],
      'resource param web set state /run/web': [401, 401, 401, 401, refused, configures],
    };
    for (const [line, expected] of Object.entries(actions))
      for (const [place, visitor] of visitors.entries())
        expect(await does(visitor, [line]), `${line}, column ${place}`).toBe(expected[place]);
    const define = { act: 'define', service: 'shop', definition: { units: 'a' } };
    for (const [draft, last] of [
      [define, configures],
      [{ act: 'remove', service: 'web' }, configures],
      [{ act: 'deploy', service: 'web' }, operates],
    ] as const)
      for (const [place, visitor] of visitors.entries()) {
        const expected = [401, 401, 401, 401, 403, last][place];
        expect((await send(consoleRoutes.plan, visitor, draft)).status, `${draft.act}, column ${place}`).toBe(expected);
        const applied = await send(consoleRoutes.do, visitor, { draft, shown: 'guessed' });
        expect(applied.status, `${draft.act}, column ${place}`).toBe(expected === 200 ? 409 : expected);
      }
    for (const [name, [expected, more = '']] of Object.entries(table)) {
      const path = consoleRoutes[name as keyof typeof table];
      for (const [place, visitor] of visitors.entries()) {
        const response = await (typeof more === 'string' ? send(path + more, visitor) : send(path, visitor, more));
        await response.body?.cancel();
        expect(response.status, `${name}, column ${place}`).toBe(expected[place]);
      }
    }
  },
);

test('routes of the shell are not reachable through the console socket', async () => {
  const visitor = await signedIn();
  for (const path of [
    '/v1/status',
    '/v1/keys',
    '/v1/quorum/force',
    '/v1/console/link',
    '/v1/console/end',
    '/v1/metrics/enable',
    '/metrics/..',
  ])
    expect((await ask(path, visitor, {})).status, path).toBe(404);
});
