/** A command fails if its request was not fulfilled, and leaves the services running where it can. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';
import { prepareRedis } from './redis.ts';

const options = { nodes: ['n1', 'n2'], quorum: { two_node: true } };
const agents = [join(import.meta.dirname, 'agents')];
const app = `
property fencing-enabled=false
primitive app ocf:trial:gated params folder=FOLDER op monitor interval=10s
location home app 100: n1
`;
const store = `
property fencing-enabled=false
primitive redis ocf:systole:redis op monitor interval=3s op monitor interval=2s role=Promoted
clone store redis meta promotable=true notify=true
primitive address ocf:systole:vip params ip=${address} nic=eth0 op monitor interval=10s
colocation address-with-primary inf: address store:Promoted
order promote-first Mandatory: store:promote address:start symmetrical=false
`;

const failure = (text: RegExp) => ({ code: 1, stderr: expect.stringMatching(text) as string });

test('further stop requests wait for the graceful shutdown', skipIf(notHere), async () => {
  await using cluster = await openCluster(app, { ...options, agents });
  const { lab } = cluster;
  expect(await cluster.runsOn('app')).toBe('n1');
  const [stopping, release] = [join(lab.folder, 'stopping'), join(lab.folder, 'release')];
  writeFileSync(join(lab.folder, 'app.stop.n1'), `touch ${stopping}; until [ -e ${release} ]; do sleep 0.1; done`);
  await lab.systole('n1', 'cluster', 'stop');
  await expect.poll(() => existsSync(stopping), { timeout: 30_000 }).toBe(true);

  await lab.signalDaemon('n1', 'SIGTERM');
  expect(await lab.systole('n1', 'status')).toContain('app');
  writeFileSync(release, '');
  expect(await lab.daemon('n1').ended).toMatchObject({ code: 0 });
  expect(await cluster.runsOn('app', 'n2')).toBe('n2');
});

test('the daemons remove a service for a restricted user, and store the outcome', skipIf(notHere), async () => {
  const acls = `primitive other ocf:systole:dummy
role owner write xpath:"//primitive[@id='app']" write xpath:"//rsc_location[@id='home']" read xpath:"//resources"
acl_target nobody owner
property enable-acl=true`;
  const settings = { api: { socket: '/run/systole/systole.sock', group: 'nogroup' } };
  await using cluster = await openCluster(app + acls, { ...options, agents, settings });
  const { lab } = cluster;
  const asNobody = ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups'];
  const post = ['curl', '-sS', '--unix-socket', settings.api.socket, '-H', 'content-type: application/json', '-d'];
  const start = (name: string) =>
    lab.machine('n1').run(
      ...asNobody,
      ...post,
      JSON.stringify({
        runId: `remove-${name}`,
        kind: 'service-remove',
        node: 'n1',
        command: '-',
        input: { name },
      }),
      'http://n1/v1/procedures/start',
    );
  await cluster.runsOn('app');
  expect(JSON.stringify(await start('other'))).toContain('nobody may not');
  await start('app');
  const outcomes = async (): Promise<string> =>
    JSON.stringify(
      await lab.machine('n2').run('curl', '-sS', '--unix-socket', settings.api.socket, 'http://n2/v1/procedures'),
    );
  await expect.poll(outcomes, { timeout: 60_000 }).toMatch(/service:app.*remove-app.*nobody.*succeeded/);
  expect(await lab.systole('n2', 'configure', 'show')).not.toContain('primitive app');
});

describe('a command fails', { ...skipIf(notHere), timeout: 400_000 }, () => {
  test('if a service cannot start elsewhere, or was killed', async () => {
    await using cluster = await openCluster(app, { ...options, agents });
    const { lab } = cluster;
    const shell = (node: string, line: string) => lab.trySystole(node, line.split(' '));
    expect(await cluster.runsOn('app')).toBe('n1');

    const broken = join(lab.folder, 'app.start.n2');
    writeFileSync(broken, 'exit 1');
    expect(await shell('n1', '--wait cluster stop')).toMatchObject(
      failure(/start of app on n2 failed.*app recovered\nThe daemon on n1 is still running/s),
    );
    expect(await cluster.runsOn('app')).toBe('n1');
    rmSync(broken);
    await lab.systole('n1', '--wait', 'resource', 'cleanup', 'app');

    for (const node of options.nodes)
      writeFileSync(join(lab.folder, `app.stop.${node}`), 'echo "ocf-exit-reason:forced stop: too slow" >&2');
    expect(await shell('n1', '--wait cluster stop')).toMatchObject(
      failure(/may have lost data: app on n1: forced stop.*n1 has left the cluster/s),
    );
    await lab.daemon('n1').ended;
    expect(await cluster.runsOn('app', 'n2')).toBe('n2');
    expect(await shell('n2', '--wait cluster stop')).toMatchObject(failure(/app on n2: forced stop/));
  });

  test('if a removed service was killed, or a restored one has no primary', async () => {
    await using cluster = await openCluster(app, { ...options, agents });
    const { lab } = cluster;
    const shell = (line: string) => lab.trySystole('n1', line.split(' '));
    await cluster.runsOn('app');
    const kills = join(lab.folder, 'app.stop.n1');
    writeFileSync(kills, 'echo "ocf-exit-reason:forced stop: too slow" >&2');
    expect(await shell('service remove app')).toMatchObject(failure(/may have lost data: app on n1/));
    expect(await lab.systole('n1', 'configure', 'show')).not.toContain('app');

    // This agent sets no promotion score.
    const clone = `primitive db ocf:trial:gated params folder=${lab.folder}\nclone dbs db meta promotable=true`;
    await lab.systole('n1', 'configure', 'load', 'update', await lab.file('db.crm', clone));
    const backup = join(lab.folder, 'cluster.backup');
    await lab.systole('n1', 'backup', backup);
    await lab.systole('n1', '--force', '--wait', 'configure', 'delete', 'dbs', 'db');
    expect(await shell(`--wait restore ${backup}`)).toMatchObject(failure(/db has no primary/));
  });

  test('if Redis refuses to stop, which then serves again', skipIf(needs('redis-server').unmet), async () => {
    await using cluster = await openCluster(store, { ...options, prepare: prepareRedis });
    const { lab } = cluster;
    const redis = async (...args: readonly string[]) =>
      (await lab.client.run('redis-cli', '-h', address, ...args)).trim();
    await cluster.runsOn('address');
    expect(await redis('SET', 'unsaved', '1')).toBe('OK');
    // No snapshot can replace a directory.
    for (const node of options.nodes)
      await lab.machine(node).run('sh', '-c', 'cd /var/lib/redis && rm -f dump.rdb && mkdir dump.rdb');
    for (const verb of ['restart', 'stop']) {
      expect(await lab.trySystole('n1', ['--wait', 'resource', verb, 'store'])).toMatchObject(
        failure(/refused to stop: .*rolled back, and .* recovered/),
      );
      expect(await redis('GET', 'unsaved')).toBe('1');
    }

    const refusals = async () =>
      (JSON.parse(await lab.systole('n1', '--json', 'status')) as StatusReport).failures
        .filter(({ operation }) => operation === 'stop')
        .reduce((sum, { count }) => sum + count, 0);
    const earlier = await refusals();
    // No command follows this request, and the configuration keeps asking for the stop.
    await lab.systole('n1', 'resource', 'stop', 'store');
    await expect.poll(refusals, { timeout: 120_000, interval: 1000 }).toBeGreaterThan(earlier);
    await cluster.runsOn('address');
    expect(await redis('GET', 'unsaved')).toBe('1');

    for (const node of options.nodes) await lab.machine(node).run('rmdir', '/var/lib/redis/dump.rdb');
    await lab.systole('n1', '--wait', 'resource', 'cleanup', 'store');
    await lab.systole('n1', '--wait', 'resource', 'start', 'store');
    await cluster.runsOn('address');
    expect(await redis('GET', 'unsaved')).toBe('1');
  });
});
