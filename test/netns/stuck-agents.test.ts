import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessEnded } from '@systole/kernel';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ProcessRunner, stuckRunsMax } from '../../packages/linux/src/processes/process-runner.ts';
import { perform } from '../../packages/ra/checks/perform.ts';
import { parseRules } from '../../packages/ra/agents/ipvs/checker/rules.ts';
import { describeLocated } from '../../packages/ra/src/installed.ts';
import { standardPlaces } from '../../packages/ra/src/places.ts';
import { until } from '../lab/command.ts';
import { makeHungStorage } from '../lab/hung-storage.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const agents = [join(root, 'test', 'netns', 'agents')];
const writer = `
primitive db ocf:trial:writer op monitor interval=1s timeout=2s op start timeout=3s op stop timeout=3s
location db-prefers-n1 db 50: n1
`;
const mount = (image: string): readonly string[] => ['sh', '-c', `mkdir /run/data && mount -o loop ${image} /run/data`];

function script(text: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'systole-stuck-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'script');
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return path;
}

describe('an agent in uninterruptible sleep', skipIf(notHere), () => {
  test('times out; the stop behind it fails, and the node is fenced before the service starts elsewhere', async () => {
    const fencing = 'primitive power stonith:fence_netns params socket=POWER\nproperty fencing-enabled=true\n';
    await using cluster = await openCluster(writer + fencing, { agents });
    await using storage = await makeHungStorage();
    const { lab } = cluster;
    expect(await cluster.runsOn('db')).toBe('n1');
    await lab.machine('n1').run(...mount(storage.image));
    const before = lab.log.length;

    await storage.freeze();
    const fenced = await lab.until('n1 is to be fenced', () =>
      lab.log.find(({ event }) => event === 'fencing.requested'),
    );
    expect(fenced.msg).toMatch(
      /the stop of db failed: .*an earlier monitor is still running; process \d+ cannot be killed/,
    );
    expect(lab.log.slice(before).filter(({ msg }) => msg.startsWith('start of db'))).toEqual([]);

    await storage.thaw(); // a namespace cannot be powered off before that
    await lab.until('db starts elsewhere', () =>
      lab.log.slice(before).find(({ msg }) => /^start of db on n. done/.test(msg)),
    );
  });

  test('blocks its resource until it has exited, also after a restart of the daemon and a cleanup', async () => {
    await using cluster = await openCluster(`${writer}property fencing-enabled=false`, { nodes: ['n1'], agents });
    await using storage = await makeHungStorage();
    const { lab } = cluster;
    const machine = lab.machine('n1');
    const failedStops = (): number => lab.log.filter(({ msg }) => msg.startsWith('stop of db on n1 failed')).length;
    await cluster.runsOn('db');
    await machine.run(...mount(storage.image));

    await storage.freeze();
    await lab.until('the stop fails', () => failedStops() > 0);
    const calls = await machine.run('cat', '/run/writer.calls');
    expect(calls).not.toContain('db stop');
    expect((await lab.trySystole('n1', ['status'])).stdout).toMatch(/process \d+ cannot be killed/);

    await lab.signalDaemon('n1', 'KILL');
    await lab.daemon('n1').ended;
    lab.restartDaemon('n1');
    await lab.settled(['n1']);
    await lab.trySystole('n1', ['resource', 'cleanup', 'db']);
    await lab.until('the next stop fails', () => failedStops() > 1);
    expect(await machine.run('cat', '/run/writer.calls')).toBe(calls);

    await storage.thaw();
    await lab.trySystole('n1', ['resource', 'cleanup', 'db']);
    await lab.until('db is monitored again', async () => (await machine.run('cat', '/run/writer.calls')) !== calls);
    expect(await cluster.runsOn('db')).toBe('n1');
  });

  test('that fences or sends an alert times out, and the next fencing level takes over', async () => {
    const configuration = `
primitive stuck stonith:fence_dummy params status_file=/run/data/power pcmk_host_list=n3 pcmk_reboot_timeout=3s
primitive power stonith:fence_netns params socket=POWER
fencing_topology n3: stuck power
alert stuck-alert /run/alert meta timeout=1s to { nobody }
primitive web ocf:systole:dummy
location web-prefers-n3 web 50: n3
property fencing-enabled=true
`;
    const prepare = `printf '#!/bin/sh\\ntouch /run/data/alert\\ntrue\\n' >/run/alert && chmod 755 /run/alert &&`;
    await using cluster = await openCluster(configuration, { prepare });
    await using storage = await makeHungStorage();
    const { lab } = cluster;
    expect(await cluster.runsOn('web')).toBe('n3');
    for (const node of ['n1', 'n2']) {
      await lab.machine(node).run(...mount(storage.image));
      await lab.machine(node).run('sh', '-c', 'chmod 777 /run/data && printf on >/run/data/power');
    }

    await storage.freeze();
    await lab.signalDaemon('n3', 'KILL');
    const fenced = await lab.until('n3 is fenced', () => lab.log.find(({ event }) => event === 'node.fenced'));
    expect(fenced.msg).toContain('power');
    expect(await cluster.runsOn('web', 'n1', 'n3')).toMatch(/n[12]/);
    await lab.until('the alert times out', () => lab.log.find(({ event }) => event === 'alert.failed'));
    await storage.thaw();
  });

  test.for([
    ['itself', 'echo >"$1"'],
    ['in a child', 'touch "$1"; true'],
    ['in a child with a session of its own', 'setsid -w touch "$1"; true'],
  ])('(%s) is reported at its deadline, and again when it has exited', async ([, text = '']) => {
    await using storage = await makeHungStorage();
    await storage.freeze();
    const ended = Promise.withResolvers<ProcessEnded>();
    const gone = Promise.withResolvers<string>();
    const runner = new ProcessRunner(ended.resolve);
    runner.gone = gone.resolve;

    runner.start(hanging('one', [script(text), join(storage.path, 'file')]));
    expect(await ended.promise).toMatchObject({ outcome: { type: 'timedOut' }, stuckPids: [expect.any(Number)] });

    await storage.thaw();
    expect(await gone.promise).toBe('one');
  });

  test('is not started again without limit', async () => {
    await using storage = await makeHungStorage();
    await storage.freeze();
    const results: ProcessEnded[] = [];
    const runner = new ProcessRunner((result) => void results.push(result));
    const argv = ['/usr/bin/touch', join(storage.path, 'file')];
    for (let run = 0; run < stuckRunsMax; run++) runner.start(hanging(`run ${run}`, argv));
    await until('all have timed out', () => results.length === stuckRunsMax);

    runner.start(hanging('one more', argv));
    expect((await until('it is refused', () => results[stuckRunsMax])).outcome).toMatchObject({ code: 'EBUSY' });
  });

  test('does not hang the shell that asks for its metadata', async () => {
    await using storage = await makeHungStorage();
    await storage.freeze();
    const located = { kind: 'ocf', path: script(`echo >${storage.path}/file`) } as const;
    const places = standardPlaces({ ra: '/opt/ra', stonith: '/opt/stonith' });
    const agent = { class: 'ocf', provider: 'trial', type: 'hangs' };
    expect(() => describeLocated(agent, located, places, 500)).toThrow(/ETIMEDOUT/);
  });

  test('that checks a real server fails the check, and is not started again before it has exited', async () => {
    await using storage = await makeHungStorage();
    const path = script(`echo >>"$0.runs"; touch ${storage.path}/file; true`);
    const check = parseRules(`-A -t 10.0.0.1:80\ncheck script run=${path} timeout=1s`).services[0]?.checks[0];
    if (check === undefined) throw new Error('the ruleset has a check');

    await storage.freeze();
    for (const _ of [1, 2]) expect(await perform(check, '10.0.0.2:80')).toMatchObject({ ok: false });
    expect(readFileSync(`${path}.runs`, 'utf8')).toBe('\n');

    await storage.thaw();
    await until('the check succeeds', async () => (await perform(check, '10.0.0.2:80')).ok);
  });
});

const hanging = (id: string, argv: readonly string[]) =>
  ({
    type: 'startProcess',
    id,
    argv,
    environment: {},
    stdin: '',
    timeoutMs: 1000,
    killAfterMs: 0,
    outputLimitBytes: 100,
  }) as const;
