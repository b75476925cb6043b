import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { emptyConfiguration, type ResourceHistory } from '@systole/cib';
import { inspectUnits } from '@systole/diagnostics/findings/unit-facts';
import { Session } from '@systole/language/session';
import { type ConfiguredService, configuredServices } from '@systole/machine/units/configured-services';
import { type AgentName, formatAgentName, searchedFirst, standardPlaces } from '@systole/ra';
import type { FenceDevice } from '@systole/stonith';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { FenceHostWatch } from '../../../src/host/readiness/fence-hosts.ts';
import { LaunchFileWatch } from '../../../src/host/readiness/launch-files.ts';
import { programsIn, SoftwareWatch } from '../../../src/host/readiness/software.ts';
import { UserWatch } from '../../../src/host/readiness/users.ts';

const service = (id: string, agent: AgentName, parameters: Record<string, string> = {}): ConfiguredService => ({
  id,
  agent,
  agentName: formatAgentName(agent),
  parameters: new Map(Object.entries(parameters)),
});

const probed = (callId: number): readonly ResourceHistory[] =>
  [{ id: 'web', operations: [{ operation: 'monitor', intervalMs: 0, callId, exitCode: 7, status: 0 }] }] as never;

describe('the software check', () => {
  const web = service('web', { class: 'ocf', provider: 'lab', type: 'web' });
  let [directory, agent, program] = ['', '', ''];
  let watch: SoftwareWatch;
  const install = (path: string, text = ''): void => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `#!/bin/sh\n${text}`, { mode: 0o755 });
  };
  const check = (history = probed(1), services = [web]) => watch.check(services, history, new Map());

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'systole-readiness-'));
    [agent, program] = [join(directory, 'resource.d/lab/web'), join(directory, 'bin/server')];
    install(agent, `for server in ${program} /nowhere/bin/server; do :; done`);
    install(program);
    watch = new SoftwareWatch(searchedFirst([directory], standardPlaces({ ra: directory, stonith: directory })));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  test('reports an agent that is missing or not executable', async () => {
    expect(await check()).toEqual([]);
    chmodSync(agent, 0o644);
    expect(await check()).toEqual([{ what: 'ocf:lab:web', agent: 'ocf:lab:web' }]);
  });

  test('needs no agent for the connection to a remote node', async () => {
    const session = new Session(emptyConfiguration, { readFile: () => '' });
    session.run('primitive r1 ocf:pacemaker:remote\nprimitive db ocf:lab:db', 'test.crm');
    const missing = await watch.check(configuredServices(session.draft.finish()), [], new Map());
    expect(missing).toEqual([{ what: 'ocf:lab:db', agent: 'ocf:lab:db' }]);
  });

  test('reports a program that was removed, until the resource is probed again', async () => {
    await check();
    rmSync(program);
    expect(await check()).toEqual([{ what: program, agent: 'ocf:lab:web' }]);
    expect(await check(probed(2))).toEqual([]);
  });

  test('ignores programs on a volume that the cluster mounts', async () => {
    const volume = service('fs', { class: 'systemd', type: 'Filesystem' }, { directory: dirname(program) });
    await check(probed(1), [web, volume]);
    rmSync(program);
    expect(await check(probed(1), [web, volume])).toEqual([]);
  });

  test('ignores programs on a replicated volume', async () => {
    const directories = `/srv/other:${dirname(program)}`;
    const volume = service('data', { class: 'ocf', provider: 'systole', type: 'volume' }, { directories });
    await check(probed(1), [web, volume]);
    rmSync(program);
    expect(await check(probed(1), [web, volume])).not.toContainEqual(expect.objectContaining({ what: program }));
  });

  test('reports a unit that is missing, masked or without its program', async () => {
    const names = ['a.service', 'b.service', 'c.service', 'd.service'];
    const start = (path: string): string =>
      `ExecStart={ path=${path} ; argv[]=x ; ignore_errors=no ; pid=0 }\nLoadState=loaded`;
    const output = ['LoadState=not-found', 'LoadState=masked', start('/nowhere/c'), start(program)].join('\n\n');
    const units = await inspectUnits(names, () => Promise.resolve(output));
    const services = names.map((type) => service(type, { class: 'systemd', type }));
    const missing = await watch.check(services, [], units);
    expect(missing.map(({ what }) => what)).toEqual(['a.service', 'b.service', '/nowhere/c']);
    expect((await inspectUnits(names, () => Promise.resolve(''))).size).toBe(0);
  });
});

test('programs are taken from the code of a script, not from its comments or variables', () => {
  const script = '#!/bin/sh\n# /usr/bin/old\nDAEMON=/usr/sbin/nginx\n${ROOT}/bin/tool\ncheck_binary /opt/db';
  expect(programsIn(script)).toEqual(['/usr/sbin/nginx', '/opt/db']);
});

describe('the check of launch files', () => {
  const command = 'bin/python app.py --pid app.pid';
  const services = [
    service('app', { class: 'ocf', provider: 'systole', type: 'command' }, { command, directory: '/srv' }),
    service('unit', { class: 'systemd', type: 'a.service' }),
  ];
  const unit = `WorkingDirectory=/srv\nExecStart={ path=/bin/sh ; argv[]=${command} ; ignore_errors=no }\nLoadState=loaded`;

  async function afterRemoving(path: string, isOnRoot = true, all = services) {
    const units = await inspectUnits(['a.service'], () => Promise.resolve(unit));
    const files = new Map([[path, { target: path, isOnRoot }]]);
    const watch = new LaunchFileWatch((one) => Promise.resolve(files.get(one)));
    expect(await watch.check(services, units, 0)).toEqual({ missing: [], releaseLinks: [] });
    files.delete(path);
    return (await watch.check(all, units, 0)).missing;
  }

  test('reports a release link once', async () => {
    const watch = new LaunchFileWatch((path) =>
      Promise.resolve({ target: path.replace('/srv', '/releases/2'), isOnRoot: true }),
    );
    expect((await watch.check(services, new Map(), 0)).releaseLinks).toEqual([{ path: '/srv', target: '/releases/2' }]);
  });

  test.each(['/srv', '/srv/bin/python', '/srv/app.py'])('reports the removal of %s', async (what) => {
    expect(await afterRemoving(what)).toEqual(['app', 'unit'].map((resource) => ({ what, resource })));
  });

  describe('of a program on the search path, with environment files', () => {
    const cache = (parameters: Record<string, string> = {}) =>
      service(
        'cache',
        { class: 'ocf', provider: 'systole', type: 'command' },
        { command: 'memcached -p 11311', environment_file: '/etc/cache.env', ...parameters },
      );
    const shown = [
      'LoadState=loaded',
      'EnvironmentFiles=/etc/optional.env (ignore_errors=yes)',
      'EnvironmentFiles=/etc/a.env (ignore_errors=no)',
      'EnvironmentFiles=/var/lib/generated.env (ignore_errors=no)',
    ].join('\n');

    /** Every file is a link to one that is specific to the node. */
    async function afterChanging(before: readonly string[], after: readonly string[], command = cache()) {
      const units = await inspectUnits(['a.service'], () => Promise.resolve(shown));
      const all = [command, service('unit', { class: 'systemd', type: 'a.service' })];
      let existing = before;
      const watch = new LaunchFileWatch((path) =>
        Promise.resolve(existing.includes(path) ? { target: `/opt/n1${path}`, isOnRoot: true } : undefined),
      );
      expect(await watch.check(all, units, 0)).toEqual({ missing: [], releaseLinks: [] });
      existing = after;
      return (await watch.check(all, units, 0)).missing;
    }

    test.each([
      ['/usr/bin/memcached', 'cache'],
      ['/etc/cache.env', 'cache'],
      ['/etc/a.env', 'unit'],
    ])('reports the removal of %s', async (what, resource) => {
      expect(await afterChanging([what], [])).toEqual([{ what, resource }]);
    });

    test('ignores what the service can start without', async () => {
      expect(await afterChanging(['/usr/local/bin/memcached'], ['/usr/bin/memcached'])).toEqual([]);
      expect(await afterChanging(['/usr/bin/memcached'], [], cache({ environment: 'PATH=/opt/bin' }))).toEqual([]);
      expect(await afterChanging(['/etc/optional.env', '/var/lib/generated.env'], [])).toEqual([]);
    });
  });

  test.for([
    ['Group=', true],
    ['Group=shop', true],
    ['Group=www-data', false],
    ['SupplementaryGroups=www-data', false],
    ['StateDirectory=shop', false],
    ['ExecStartEx={ path=/bin/sh ; argv[]=sh ; flags=privileged ; pid=0 }', false],
  ] as const)('tests the access to the working directory of a unit with "%s": %s', async ([setting, isTested]) => {
    const units = await inspectUnits(['a.service'], () => Promise.resolve(`User=shop\n${setting}\n${unit}`));
    const parameters = { command, directory: '/srv', user: 'app' };
    const all = [service('app', { class: 'ocf', provider: 'systole', type: 'command' }, parameters), ...services];
    const watch = new LaunchFileWatch((target) => Promise.resolve({ target, isOnRoot: true }), {
      isDenied: () => Promise.resolve(true),
    });
    expect((await watch.check(all, units, 0)).missing).toEqual([
      { what: '/srv', deniedTo: 'app', resource: 'app' },
      ...(isTested ? [{ what: '/srv', deniedTo: 'shop', resource: 'unit' }] : []),
    ]);
  });

  test('ignores other arguments, other file systems, and files that have moved to a volume', async () => {
    const volume = service('data', { class: 'ocf', provider: 'systole', type: 'volume' }, { directories: '/srv' });
    expect(await afterRemoving('/srv/app.pid')).toEqual([]);
    expect(await afterRemoving('/srv/app.py', false)).toEqual([]);
    expect(await afterRemoving('/srv/app.py', true, [...services, volume])).toEqual([]);
  });
});

describe('the check of users', () => {
  const runAs = (user: string) =>
    service(`as-${user}`, { class: 'ocf', provider: 'systole', type: 'command' }, { user });

  test('reports the missing user of a command or a unit, unless systemd needs no account', async () => {
    const names = ['a.service', 'b.service', 'c.service', 'd.service'];
    const output = ['User=no-such-user', 'User=no-such-user\nDynamicUser=yes', 'User=54321', 'User=']
      .map((one) => `LoadState=loaded\n${one}`)
      .join('\n\n');
    const units = await inspectUnits(names, () => Promise.resolve(output));
    const services = [
      runAs('root'),
      runAs('no-such-user'),
      ...names.map((type) => service(type, { class: 'systemd', type })),
    ];
    expect(await new UserWatch().check(services, units, 0)).toEqual([
      { what: 'the user no-such-user', isUser: true, resource: 'as-no-such-user' },
      { what: 'the user no-such-user', isUser: true, resource: 'a.service' },
    ]);
  });

  test('asks a directory service once a minute, but notices a new local user immediately', async () => {
    const world = { passwd: '', isUnknown: false };
    const watch = new UserWatch({
      isLocal: (user) => world.passwd.includes(`${user}:`),
      isUnknownToNss: () => Promise.resolve(world.isUnknown),
    });
    const checkAt = (now: number) => watch.check([runAs('app')], new Map(), now);
    expect(await checkAt(0)).toEqual([]);
    world.isUnknown = true;
    expect(await checkAt(59_000)).toEqual([]);
    expect(await checkAt(60_000)).toHaveLength(1);
    world.passwd = 'app:x:1000:1000::/:/bin/sh';
    expect(await checkAt(61_000)).toEqual([]);
  });
});

describe('the checks of fence devices', () => {
  function watched(parameters: FenceDevice['parameters'] = { pcmk_host_list: 'n2' }, hasFailed = false) {
    const world = { now: 0, isOnline: true, asked: [] as string[], status: { isOk: true, isOn: true } as object };
    const watch = new FenceHostWatch({
      request: (request) => {
        const action = request.type === 'askDevice' ? request.action : request.type;
        world.asked.push(action);
        return Promise.resolve({ ok: true, value: action === 'status' ? world.status : { isOk: true, devices: [] } });
      },
      now: () => world.now,
      isIdle: () => true,
      isOnline: () => world.isOnline,
      resultChanged: () => undefined,
    });
    const device: FenceDevice = {
      id: 'power',
      parameters,
      agent: { class: 'stonith', type: 'fence_x' },
      meta: {},
      isAllowedHere: true,
    };
    const after = async (change: Partial<typeof world>): Promise<string | undefined> => {
      Object.assign(world, change);
      await watch.update([{ id: 'check', device, target: 'n2', member: 'n1', hasFailed }]);
      return watch.results?.['check'];
    };
    return { asked: world.asked, after };
  }

  test('are repeated soon after a failure, and rarely after a success', async () => {
    const { asked, after } = watched();
    expect(await after({ status: { isOk: false } })).toBe('failed');
    expect(await after({ now: 5000, status: { isOk: true, isOn: true } })).toBe('ok');
    await after({ now: 600_000 });
    expect(asked).toEqual(['status', 'status', 'status']);
  });

  test('accept "off" only while the node is offline', async () => {
    const { after } = watched();
    expect(await after({ isOnline: false, status: { isOk: true, isOn: false } })).toBe('ok');
    expect(await after({ isOnline: true })).toBe('off');
  });

  test('find a node that a device without a host list does not know', async () => {
    expect(await watched({}).after({})).toBe('unlisted');
  });

  test('use the monitor of a device without a power state only if it has failed', async () => {
    const status = { isOk: false, isUnsupported: true };
    expect(await watched().after({ status })).toBe('skipped');
    expect(await watched(undefined, true).after({ status })).toBe('ok');
  });

  test('do not stay pending if the device is always busy', async () => {
    const { after } = watched();
    const busy = { status: { isOk: false, isInterrupted: true } };
    expect([await after(busy), await after(busy), await after(busy)]).toEqual([undefined, undefined, 'skipped']);
  });
});
