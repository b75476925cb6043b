import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ResourceHistory } from '@systole/cib';
import { inspectUnits, type Units } from '@systole/diagnostics/findings/unit-facts';
import { type AgentName, formatAgentName } from '@systole/ra';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../../test/support/needs.ts';
import { launchOfCommand } from '../../src/rehearsal/launch.ts';
import { realSources, Rehearsals } from '../../src/rehearsal/rehearsals.ts';
import { describeObstacle, rehearse } from '../../src/rehearsal/rehearse.ts';
import { PathWatch } from '../../src/system/path-watch.ts';
import type { ConfiguredService } from '../../src/units/configured-services.ts';

const asRoot = skipIf(needs('root', 'setpriv').unmet);
let root = '';

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'systole-rehearsal-')));
  chmodSync(root, 0o755);
});
afterEach(() => rmSync(root, { recursive: true }));

/** Installs a program that leaves a file behind if it runs. */
function install(name: string, text = `#!/bin/sh\ntouch ${root}/ran\n`): string {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o755 });
  return path;
}

const service = (id: string, agent: AgentName, parameters: Record<string, string> = {}): ConfiguredService => ({
  id,
  agent,
  agentName: formatAgentName(agent),
  parameters: new Map(Object.entries(parameters)),
});
const command = (parameters: Record<string, string>) =>
  service('app', { class: 'ocf', provider: 'systole', type: 'command' }, parameters);
const unit = service('unit', { class: 'systemd', type: 'a.service' });
const unitsWith = (...lines: readonly string[]): Promise<Units> =>
  inspectUnits(['a.service'], () => Promise.resolve(['LoadState=loaded', ...lines].join('\n')));
const start = (path: string, args = ''): string =>
  `ExecStart={ path=${path} ; argv[]=${path} ${args} ; ignore_errors=no ; pid=0 }`;

/** The temporary directory counts as the root file system, except for `mounted`. */
function watching(services: readonly ConfiguredService[], units: Units = new Map(), mounted = '/mounted') {
  const counts = { rehearsals: 0 };
  const rehearsals = new Rehearsals((error) => expect.unreachable(String(error)), {
    locate: async (path) => {
      const found = await realSources.locate(path);
      return found && { ...found, isOnRoot: !path.startsWith(mounted) };
    },
    rehearse: (launch) => ((counts.rehearsals += 1), rehearse(launch, 60_000)),
  });
  const check = (now = 0, all = services, history: readonly ResourceHistory[] = []) =>
    rehearsals.check(all, units, history, now);
  const obstacles = async (...args: Parameters<typeof check>) => (await check(...args)).obstacles;
  return { rehearsals, counts, check, obstacles };
}

describe('a rehearsal', () => {
  const problems = async (given: Parameters<typeof launchOfCommand>[0]): Promise<readonly string[]> =>
    (await rehearse(launchOfCommand(given), 60_000)).obstacles.map((one) => describeObstacle(one).replaceAll(root, ''));

  test('reports everything that is missing', async () => {
    const [directory, environmentFile] = [join(root, 'srv'), join(root, 'env')];
    expect(await problems({ command: 'bin/app -v', user: 'no-such-user', directory, environmentFile })).toEqual([
      'the user no-such-user does not exist',
      'the directory /srv does not exist',
      'the program /srv/bin/app does not exist',
      'the environment file /env does not exist',
    ]);
    chmodSync(install('app'), 0o644);
    expect(await problems({ command: './app', directory: root })).toEqual(['the program /app is not executable']);
  });

  test("searches the service's own PATH, and runs nothing", async () => {
    install('bin/app');
    const environmentFile = install('env', `PATH=${root}/bin\n`);
    expect(await problems({ command: 'app' })).toEqual([expect.stringContaining("not in the service's PATH")]);
    expect(await problems({ command: 'app', environmentFile })).toEqual([]);
    expect(await problems({ command: 'app', environment: `A='b c' PATH=${root}/bin:$PATH` })).toEqual([]);
    expect(await problems({ command: 'sleep 1', environmentFile })).toHaveLength(1);
    expect(await problems({ command: 'app', environment: `PATH=$(${root}/bin/app)` })).toEqual([]);
    expect(await problems({ command: 'until false; do :; done' })).toEqual([]);
    expect(existsSync(join(root, 'ran'))).toBe(false);
  });

  test.for([
    ['srv', 0o750, /^the user nobody cannot enter \/srv\/shop;/],
    ['srv/shop', 0o700, /^the user nobody cannot enter \/srv\/shop;/],
    ['srv/shop/app', 0o750, /^the user nobody cannot run \/srv\/shop\/app;/],
    ['srv/shop', 0o705, /^$/],
  ] as const)('tries %s with mode %i as the real user', asRoot, async ([name, mode, expected]) => {
    const directory = dirname(install('srv/shop/app'));
    chmodSync(join(root, name), mode);
    expect((await problems({ command: './app', user: 'nobody', directory })).join()).toMatch(expected);
  });
});

describe('the periodic check', () => {
  async function python(mounted?: string) {
    const [program, directory] = [install('srv/bin/python'), join(root, 'srv')];
    for (const name of ['srv/app.py', 'srv/app.pid']) install(name);
    const units = await unitsWith(`WorkingDirectory=${directory}`, start(program, 'app.py --pid app.pid'));
    const services = [command({ command: 'bin/python app.py --pid app.pid', directory }), unit];
    const watch = watching(services, units, mounted);
    expect(await watch.check()).toMatchObject({ obstacles: [], releaseLinks: [] });
    return { ...watch, services, directory };
  }

  test.for(['srv', 'srv/bin/python', 'srv/app.py'])('reports the removal of %s', async (name) => {
    const { obstacles } = await python();
    const path = join(root, name);
    rmSync(path, { recursive: true });
    expect(await obstacles()).toMatchObject(['app', 'unit'].map((resource) => ({ path, resource })));
  });

  test('ignores other arguments, other file systems, and files that have moved to a volume', async () => {
    const { obstacles, services, directory } = await python();
    const elsewhere = await python(directory);
    rmSync(join(directory, 'app.pid'));
    expect(await obstacles()).toEqual([]);
    rmSync(join(directory, 'app.py'));
    expect(await elsewhere.obstacles()).toEqual([]);
    rmSync(directory, { recursive: true });
    const volume = service('data', { class: 'ocf', provider: 'systole', type: 'volume' }, { directories: directory });
    expect(await obstacles(0, [...services, volume])).toEqual([]);
  });

  test('ignores files that were never on this node, which may be mounted only where the service runs', async () => {
    const parameters = { command: './app app.py', directory: join(root, 'srv'), environment_file: join(root, 'env') };
    expect(await watching([command(parameters)]).obstacles()).toEqual([]);
  });

  test('reports a release link once, but not a link to an environment file', async () => {
    const [target, path] = [dirname(install('releases/2/app')), join(root, 'current')];
    symlinkSync(target, path);
    symlinkSync(install('n1.env', ''), join(root, 'env'));
    const { check } = watching([command({ command: './app', directory: path, environment_file: join(root, 'env') })]);
    expect((await check()).releaseLinks).toEqual([{ path, target }]);
  });

  test('reports the removal of an environment file, or of a program that is nowhere else on the search path', async () => {
    const [first, second] = [install('a/app'), install('b/app')];
    const file = install('env', `PATH=${root}/a:${root}/b`);
    const { rehearsals, check, obstacles } = watching([command({ command: 'app -p 1', environment_file: file })]);
    const afterRemoving = async (path: string) => {
      expect((await check()).paths).toContain(path);
      rmSync(path);
      rehearsals.changed(path);
      return await obstacles();
    };
    expect(await afterRemoving(first)).toEqual([]);
    expect(await afterRemoving(second)).toEqual([{ code: 'noProgram', path: second, resource: 'app' }]);
    expect(await afterRemoving(file)).toEqual([{ code: 'noEnvironmentFile', path: file, resource: 'app' }]);
  });

  test.for([
    ['LoadState=not-found', [{ code: 'unitNotLoaded', unit: 'a.service', loadState: 'not-found' }]],
    ['LoadState=masked', [{ code: 'unitNotLoaded', unit: 'a.service', loadState: 'masked' }]],
    [start('/nowhere/c'), [{ code: 'noProgram', path: '/nowhere/c' }]],
    [`RootDirectory=/jail\n${start('/nowhere/c')}`, []],
    [start('/bin/sh'), []],
    ['User=no-such-user', [{ code: 'noUser', user: 'no-such-user' }]],
    ['User=no-such-user\nDynamicUser=yes', []],
    ['User=54321', []],
    ['User=root', []],
  ] as const)('judges a unit with %j', async ([setting, expected]) => {
    expect(await watching([unit], await unitsWith(setting)).obstacles()).toMatchObject(expected);
  });

  test('needs only those environment files of a unit that are required and not generated', async () => {
    const files = [
      '/etc/optional.env (ignore_errors=yes)',
      '/etc/a.env (ignore_errors=no)',
      '/var/lib/b.env (ignore_errors=no)',
    ];
    let exists = true;
    const units = await unitsWith(...files.map((file) => `EnvironmentFiles=${file}`));
    const locate = (target: string) => Promise.resolve(exists ? { target, isOnRoot: true } : undefined);
    const rehearsals = new Rehearsals(() => expect.unreachable(), { locate, rehearse });
    await rehearsals.check([unit], units, [], 0);
    exists = false;
    expect((await rehearsals.check([unit], units, [], 0)).obstacles).toMatchObject([{ path: '/etc/a.env' }]);
  });

  test.for([
    ['Group=', true],
    ['Group=nobody', true],
    ['Group=www-data', false],
    ['SupplementaryGroups=www-data', false],
    ['StateDirectory=shop', false],
    ['ExecStartEx={ path=/bin/sh ; argv[]=sh ; flags=privileged ; pid=0 }', false],
  ] as const)('tests the access of a unit with "%s": %s', asRoot, async ([setting, isTested]) => {
    chmodSync(root, 0o700);
    const units = await unitsWith('User=nobody', setting, `WorkingDirectory=${root}`);
    const { obstacles } = watching([command({ command: 'true', directory: root, user: 'nobody' }), unit], units);
    const denied = { code: 'directoryDenied', path: root, user: 'nobody' };
    expect(await obstacles()).toEqual(
      (isTested ? ['app', 'unit'] : ['app']).map((resource) => ({ ...denied, resource })),
    );
  });

  test('repeats a rehearsal only after a change, a probe, or five minutes', async () => {
    const { rehearsals, counts, check } = watching([command({ command: 'true', user: 'root', directory: root })]);
    const probed = [
      { id: 'app', operations: [{ operation: 'monitor', intervalMs: 0, callId: 7 }] },
    ] as unknown as ResourceHistory[];
    const countAt = async (...args: Parameters<typeof check>) => (await check(...args), counts.rehearsals);
    expect([await countAt(0), await countAt(299_000), await countAt(300_000)]).toEqual([1, 1, 2]);
    rehearsals.changed('/etc/hosts');
    expect(await countAt(300_001)).toBe(2);
    rehearsals.changed('/etc/passwd');
    expect(await countAt(300_002)).toBe(3);
    rehearsals.changed(dirname(root));
    expect([await countAt(300_003), await countAt(300_004, undefined, probed)]).toEqual([4, 5]);
  });

  test('asks for a missing user again after a minute, and takes a failed lookup as no evidence', async () => {
    const results = [
      { obstacles: [{ code: 'noUser', user: 'app' }] } as const,
      new Error('timed out'),
      { obstacles: [] },
    ];
    const errors: unknown[] = [];
    const rehearsals = new Rehearsals((error) => errors.push(error), {
      locate: realSources.locate,
      rehearse: () => {
        const result = results.shift() ?? expect.unreachable();
        return result instanceof Error ? Promise.reject(result) : Promise.resolve(result);
      },
    });
    const at = async (now: number) =>
      (await rehearsals.check([command({ user: 'app' })], new Map(), [], now)).obstacles.length;
    expect([await at(0), await at(59_000), await at(60_000), await at(120_000), errors.length]).toEqual([
      1, 1, 1, 0, 1,
    ]);
  });

  test('reports a resource as untested until a rehearsal has a result', async () => {
    const results = [new Error('timed out'), { obstacles: [] }, new Error('timed out')];
    const rehearsals = new Rehearsals(() => undefined, {
      locate: realSources.locate,
      rehearse: () => {
        const result = results.shift() ?? expect.unreachable();
        return result instanceof Error ? Promise.reject(result) : Promise.resolve(result);
      },
    });
    const at = async (now: number) => (await rehearsals.check([command({ user: 'app' })], new Map(), [], now)).untested;
    expect([await at(0), await at(1000), await at(60_000), await at(400_000)]).toEqual([['app'], ['app'], [], []]);
  });
});

const isTemporaryOnRoot = statSync(tmpdir()).dev === statSync('/').dev;

test(
  'a watch reports new permissions of a parent, a file in a re-created directory, and that it has stopped following a busy one',
  skipIf(isTemporaryOnRoot ? undefined : 'the temporary directory is not on the root file system'),
  async () => {
    const changed: string[] = [];
    const watch = new PathWatch(
      (path) => changed.push(path),
      (path) => changed.push(`missed ${path}`),
    );
    onTestFinished(() => watch.set([]));
    const path = install('srv/app');
    const after = async (change: () => void, expected: string): Promise<void> => {
      await watch.set([path]);
      changed.length = 0;
      change();
      await expect.poll(() => changed, { timeout: 20_000 }).toContain(expected);
    };
    await after(() => chmodSync(dirname(path), 0o700), dirname(path));
    await after(() => rmSync(dirname(path), { recursive: true }), dirname(path));
    await after(() => mkdirSync(dirname(path)), dirname(path));
    await after(() => void install('srv/app'), path);
    await after(() => void Array.from({ length: 300 }, (_, index) => install(`srv/${index}.log`)), `missed ${path}`);
  },
);

test('a node that was down during a change reports a program that it has never had', async () => {
  const [agent, path] = [{ class: 'ocf', provider: 'systole', type: 'command' }, join(root, 'missing')];
  const parameters = new Map([['command', path]]);
  const service = { id: 'shop', agent, agentName: formatAgentName(agent), parameters, uncheckedOn: ['n3'] };
  const obstaclesOn = async (node: string) =>
    (await new Rehearsals(() => expect.unreachable()).check([service], new Map(), [], 0, node)).obstacles;
  expect(await obstaclesOn('n3')).toEqual([{ code: 'noProgram', path, resource: 'shop' }]);
  expect(await obstaclesOn('n2')).toEqual([]);
});
