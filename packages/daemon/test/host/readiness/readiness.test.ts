import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { emptyConfiguration, type ResourceHistory } from '@systole/cib';
import { Session } from '@systole/language/session';
import { type ConfiguredService, configuredServices } from '@systole/machine/units/configured-services';
import { type AgentName, formatAgentName, searchedFirst, standardPlaces } from '@systole/ra';
import type { FenceDevice } from '@systole/stonith';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { FenceHostWatch } from '../../../src/host/readiness/fence-hosts.ts';
import { AgentWatch, programsIn } from '../../../src/host/readiness/agent-programs.ts';

const service = (id: string, agent: AgentName, parameters: Record<string, string> = {}): ConfiguredService => ({
  id,
  agent,
  agentName: formatAgentName(agent),
  parameters: new Map(Object.entries(parameters)),
});

const probed = (callId: number): readonly ResourceHistory[] =>
  [{ id: 'web', operations: [{ operation: 'monitor', intervalMs: 0, callId, exitCode: 7, status: 0 }] }] as never;

describe('the check of agents', () => {
  const web = service('web', { class: 'ocf', provider: 'lab', type: 'web' });
  let [directory, agent, program] = ['', '', ''];
  let watch: AgentWatch;
  const install = (path: string, text = ''): void => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `#!/bin/sh\n${text}`, { mode: 0o755 });
  };
  const check = (history = probed(1), services = [web]) => watch.check(services, history);

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'systole-readiness-'));
    [agent, program] = [join(directory, 'resource.d/lab/web'), join(directory, 'bin/server')];
    install(agent, `for server in ${program} /nowhere/bin/server; do :; done`);
    install(program);
    watch = new AgentWatch(searchedFirst([directory], standardPlaces({ ra: directory, stonith: directory })));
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
    const missing = await watch.check(configuredServices(session.draft.finish()), []);
    expect(missing).toEqual([{ what: 'ocf:lab:db', agent: 'ocf:lab:db' }]);
  });

  test('reports a program that was removed, until the resource is probed again', async () => {
    await check();
    rmSync(program);
    expect(await check()).toEqual([{ what: program, agent: 'ocf:lab:web' }]);
    expect(await check(probed(2))).toEqual([]);
  });

  test('ignores programs on a volume that the cluster mounts', async () => {
    const volume = service(
      'fs',
      { class: 'ocf', provider: 'lab', type: 'Filesystem' },
      { directory: dirname(program) },
    );
    install(join(dirname(agent), 'Filesystem'));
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
});

test('programs are taken from the code of a script, not from its comments or variables', () => {
  const script = '#!/bin/sh\n# /usr/bin/old\nDAEMON=/usr/sbin/nginx\n${ROOT}/bin/tool\ncheck_binary /opt/db';
  expect(programsIn(script)).toEqual(['/usr/sbin/nginx', '/opt/db']);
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

  test('neither stay pending nor pass if the device is always busy, and are repeated soon', async () => {
    const { asked, after } = watched();
    const busy = { status: { isOk: false, isInterrupted: true } };
    expect([await after(busy), await after(busy), await after(busy)]).toEqual([undefined, undefined, 'busy']);
    expect(asked).toHaveLength(6);
    expect(await after({ now: 5000, status: { isOk: false } })).toBe('failed');
  });
});
