/** Edits and restarts of a hot standby on real daemons, while a client opens 100 connections a second. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { labPrograms } from '../lab/programs.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { address, notHere, openCluster } from './cluster.ts';

const configuration = `
primitive app ocf:trial:flaky params faults=FOLDER meta health-check=http://127.0.0.1:8080/health standby-check="test ! -e FOLDER/invalid" op monitor interval=2s
clone web app meta hot-standby=true allow-duplicates=true
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 meta allow-duplicates=true resource-stickiness=100 op monitor interval=10s
colocation address-with-web 1000: address web
`;
const nodes = ['n1', 'n2', 'n3'];

describe('a rolling restart', skipIf(notHere, needs('python3').unmet), () => {
  test('good and bad edits and restarts each cost at most one request', async () => {
    await using cluster = await openCluster(configuration, {
      settings: { initial_self_healing: true, timing: { profile: 'wan' } },
      agents: [join(root, 'test', 'netns', 'agents')],
    });
    const { lab } = cluster;
    const answers = await cluster.probe();
    await lab.settled(nodes);
    await lab.file('warm-up', '1');
    const pids = () => Promise.all(nodes.map((node) => lab.machine(node).run('cat', '/run/flaky.pid')));

    /** Returns the number of instances that were restarted. */
    async function withoutOutage(change: () => Promise<unknown>): Promise<number> {
      const [before, since] = [await pids(), answers.length];
      await change();
      const during = answers.slice(since);
      expect(during.length).toBeGreaterThan(0);
      expect(during.filter(({ from }) => from === undefined).length).toBeLessThanOrEqual(1);
      return (await pids()).filter((pid, index) => pid !== before[index]).length;
    }
    const edit = (value: string) => ['--wait=120', 'resource', 'param', 'app', 'set', 'faults', value];

    expect(await withoutOutage(() => lab.systole('n1', ...edit(`${lab.folder}/.`)))).toBe(3);
    const undone = await withoutOutage(async () => {
      const { code, stderr } = await lab.trySystole('n1', edit('/missing'));
      expect(stderr).toContain('not applied everywhere');
      expect(code).not.toBe(0);
      const { stdout } = await lab.trySystole('n2', ['status']);
      expect(stdout).toMatch(/the change of web has stalled: applied on n\d, pending on[^]*systole configure undo/u);
      await lab.systole('n1', '--wait=120', 'configure', 'undo');
    });
    expect(undone).toBe(1);
    expect(await withoutOutage(() => lab.systole('n2', 'resource', 'restart', 'web'))).toBe(3);

    /** Restarts the service while a fault is installed, and returns the number of instances that it has reached. */
    async function stalling(fault: string, cause: RegExp): Promise<number> {
      await lab.file(fault, '');
      const count = await withoutOutage(async () => {
        const { code, stderr } = await lab.trySystole('n1', ['resource', 'restart', 'web']);
        expect([code, stderr]).toEqual([1, expect.stringMatching(cause)]);
      });
      await rm(join(lab.folder, fault));
      return count;
    }
    const holder = await cluster.runsOn('address');
    expect(await stalling('invalid', /the standby check of web fails on n\d/u)).toBe(0);
    expect(await stalling('local', /web is unreachable on n\d: it listens on 127\.0\.0\.1:8080/u)).toBe(1);
    expect(await cluster.runsOn('address')).toBe(holder);
    expect(await withoutOutage(() => lab.systole('n2', 'service', 'deploy', 'web', '--min-uptime=1s'))).toBe(3);

    // This is how `pcs --wait` waits.
    const path = `${join(root, 'packages', 'ra', 'helpers')}:${labPrograms()}:${process.env['PATH'] ?? ''}`;
    const shell = (script: string) =>
      lab
        .machine('n1')
        .tryRun(['sh', '-c', script], { environment: { ...process.env, PATH: path }, timeoutMs: 180_000 });
    await lab.file('local', '');
    await withoutOutage(async () => {
      const script = `crm_resource -r app -p faults -v ${lab.folder}/./.; crm_resource --wait; echo $?; crm_resource --wait; echo $?`;
      const { stdout, stderr } = await shell(script);
      expect(stdout).toMatch(/\b1\n0\n$/u);
      expect(stderr).toContain('warning: the rolling restart of web has not reached');
    });
    await rm(join(lab.folder, 'local'));
    await lab.systole('n1', '--wait=120', 'configure', 'undo');

    // The only instance restarts in place, and is tested too.
    const last = await cluster.runsOn('address');
    for (const node of nodes.filter((one) => one !== last))
      await lab.systole('n1', '--wait=60', 'node', 'standby', node);
    await lab.file('invalid', '');
    const pid = await lab.machine(last).run('cat', '/run/flaky.pid');
    const warned = await lab.trySystole('n1', ['resource', 'restart', 'web']);
    expect([warned.code, warned.stderr]).toEqual([0, expect.stringMatching(/warning: .*check/u)]);
    expect(await lab.machine(last).run('cat', '/run/flaky.pid')).not.toBe(pid);
    await rm(join(lab.folder, 'invalid'));
    await lab.file('local', '');
    const { code, stderr } = await shell('crm_resource --restart -r web');
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining('the restart has finished, but clients cannot connect'),
    ]);
  }, 900_000);
});
