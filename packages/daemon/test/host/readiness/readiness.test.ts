import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { emptyConfiguration, type ResourceHistory } from '@systole/cib';
import { Session } from '@systole/language/session';
import { type AgentName, formatAgentName, searchedFirst, standardPlaces } from '@systole/ra';
import type { FenceDevice } from '@systole/stonith';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ConfiguredService, configuredServices } from '../../../src/host/readiness/configured-services.ts';
import { FenceHostWatch } from '../../../src/host/readiness/fence-hosts.ts';
import { programsIn, SoftwareWatch } from '../../../src/host/readiness/software.ts';
import { parseUnits } from '../../../src/host/readiness/units.ts';

const service = (id: string, agent: AgentName, parameters: Record<string, string> = {}): ConfiguredService => ({
  id,
  agent,
  agentName: formatAgentName(agent),
  parameters: new Map(Object.entries(parameters)),
  isSingle: true,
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

  test('reports a unit that is missing, masked or without its program', async () => {
    const names = ['a.service', 'b.service', 'c.service', 'd.service'];
    const start = (path: string): string =>
      `ExecStart={ path=${path} ; argv[]=x ; ignore_errors=no ; pid=0 }\nLoadState=loaded`;
    const units = parseUnits(
      names,
      ['LoadState=not-found', 'LoadState=masked', start('/nowhere/c'), start(program)].join('\n\n'),
    );
    const services = names.map((type) => service(type, { class: 'systemd', type }));
    const missing = await watch.check(services, [], units);
    expect(missing.map(({ what }) => what)).toEqual(['a.service', 'b.service', '/nowhere/c']);
    expect(parseUnits(names, '').size).toBe(0);
  });
});

test('programs are taken from the code of a script, not from its comments or variables', () => {
  const script = '#!/bin/sh\n# /usr/bin/old\nDAEMON=/usr/sbin/nginx\n${ROOT}/bin/tool\ncheck_binary /opt/db';
  expect(programsIn(script)).toEqual(['/usr/sbin/nginx', '/opt/db']);
});

test('fence devices are asked only about what their configuration cannot tell, and only once', async () => {
  const asked: string[] = [];
  const watch = new FenceHostWatch(
    (request) => {
      const { type, target } = request as { type: string; target: string };
      asked.push(`${type} ${target}`);
      return Promise.resolve({ ok: true, value: { devices: target === 'n1' ? ['dynamic'] : [], isOk: false } });
    },
    () => true,
  );
  const devices = Object.entries({
    listed: { pcmk_host_list: 'n1 n2' },
    mapped: { pcmk_host_map: 'n1:9' },
    dynamic: {},
  }).map(([id, parameters]): FenceDevice => ({
    id,
    parameters,
    agent: { class: 'stonith', type: 'fence_x' },
    meta: {},
    isAllowedHere: true,
  }));
  await watch.update(devices, ['n1', 'n2'], 0);
  await watch.update(devices, ['n1', 'n2'], 3000);
  expect(asked).toEqual(['findDevices n1', 'askDevice n1', 'findDevices n2']);
  expect(watch.unknown).toEqual([
    { device: 'mapped', nodes: ['n1'] },
    { device: 'dynamic', nodes: ['n2'] },
  ]);
});
