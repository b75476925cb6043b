import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_host_list="n1 n2"
primitive web ocf:systole:dummy op monitor interval=1s
location web-prefers-n1 web 50: n1
property fencing-enabled=true
`;

describe('the resilience analysis', skipIf(notHere), () => {
  test('names each weak point, and warns before a command creates one', async () => {
    await using cluster = await openCluster(configuration);
    const { lab } = cluster;
    const run = (...words: string[]) => lab.trySystole('n1', ['--wait', ...words]);
    await cluster.runsOn('web');
    expect(await lab.systole('n1', 'status')).toMatch(/Would not survive the loss of n3: n3 cannot be fenced/);
    expect(await lab.systole('n1', 'resilience')).toMatch(/node n3 +NO +n3 cannot be fenced/);

    await run('resource', 'param', 'power', 'set', 'pcmk_host_list', 'n1 n2 n3');
    expect(await lab.systole('n1', 'status')).toContain('Survives the loss of any one node.');

    expect((await run('node', 'standby', 'n2')).stderr).not.toContain('would not survive');
    expect((await run('node', 'standby', 'n3')).stderr).toMatch(/would not survive the loss of n1: web could not be/);
    expect(JSON.parse(await lab.systole('n1', '--json', 'status'))).toMatchObject({
      resilience: { state: 'degraded', fix: 'take n2 out of standby: systole node online n2' },
    });

    await run('node', 'online', 'n2');
    const stop = await lab.trySystole('n3', ['--wait', 'cluster', 'stop']);
    expect(stop.stderr).toMatch(/would not survive the loss of n1: n2 would have no quorum/);
    await lab.until('the table shows the missing vote', async () =>
      (await lab.systole('n1', 'resilience')).includes('bring n3 back online'),
    );
  });

  test('asks each fence device about each node, and counts one that has recovered from an outage', async () => {
    await using cluster = await openCluster(configuration.replace('"n1 n2"', '"n1 n2 n3"'));
    const { lab } = cluster;
    await cluster.runsOn('web');
    const set = (name: string, value: string) =>
      lab.trySystole('n1', ['--wait', 'resource', 'param', 'power', 'set', name, value]);
    const resilience = () => lab.systole('n2', 'resilience');
    await set('pcmk_host_map', 'n3:no-such-plug');
    expect(await lab.systole('n2', 'status')).not.toContain('Survives');
    expect(await resilience()).toMatch(/n3 cannot be fenced.*power does not know it/);

    const socket = (await lab.systole('n1', 'resource', 'param', 'power', 'show', 'socket')).trim();
    await set('pcmk_host_map', 'n3:n3');
    await set('socket', `${socket}.link`);
    await lab.until('the device has failed', async () =>
      (await resilience()).includes('power has failed on n1, n2, n3'),
    );
    await lab.machine('n1').run('ln', '-s', socket, `${socket}.link`);
    await expect.poll(resilience, { timeout: 90_000, interval: 1000 }).toMatch(/node n3 +yes/);
  });

  test('names a standby whose check fails, warns before a move to it, and moves nothing by itself', async () => {
    await using cluster = await openCluster(configuration.replace('"n1 n2"', '"n1 n2 n3"'));
    const { lab } = cluster;
    await cluster.runsOn('web');
    const check = 'test ! -e /run/broken || { echo syntax error in line 7; false; }';
    for (const node of ['n1', 'n2', 'n3']) await lab.machine(node).run('sh', '-c', 'echo good >/run/web.conf');
    await lab.systole('n1', 'resource', 'meta', 'web', 'set', 'standby-check', check);
    await lab.systole('n1', '--wait', 'resource', 'meta', 'web', 'set', 'standby-files', '/run/web.conf');
    expect(await lab.systole('n2', 'resilience')).toContain('Survives the loss of any one node.');

    await lab.machine('n2').run('touch', '/run/broken');
    await lab.machine('n3').run('sh', '-c', 'echo stale >/run/web.conf');
    const failure = 'the standby check of web fails on n2: exit status 1: "syntax error in line 7"';
    const published = 'the standby check of web fails on n2: exit status 1 (output: systole service logs web)';
    const moveTo = async (node: string) =>
      (await lab.trySystole('n1', ['--dry-run', 'resource', 'move', 'web', node])).stderr;
    expect(await moveTo('n2')).toContain(`warning: web would move to n2, but ${published}`);
    expect(await lab.systole('n1', 'service', 'logs', 'web')).toContain('syntax error in line 7');
    expect(await moveTo('n3')).toContain('warning: web would move to n3, but /run/web.conf on n3 differs from n1');
    const standby = await lab.trySystole('n1', ['--dry-run', 'node', 'standby', 'n1', 'reboot']);
    expect(standby.stderr).toContain('warning: web would move to n');
    const status = await lab.systole('n3', 'status');
    expect(status).toContain(`Survives the loss of any one node, but ${failure}`);
    // A deployment may still be on its way.
    expect(status).not.toContain('/run/web.conf');
    expect(await lab.systole('n3', 'resilience')).toContain('Note: /run/web.conf on n3 differs from n1');

    await lab.machine('n3').run('touch', '/run/broken');
    expect(await lab.systole('n1', 'resilience')).toContain(
      'Would not survive the loss of n1: web could not be recovered',
    );
    expect(await cluster.runsOn('web')).toBe('n1');
    await lab.systole('n1', '--wait', 'resource', 'meta', 'web', 'delete', 'standby-check');
    expect(await lab.systole('n1', 'resilience')).toContain(
      'Probably survives the loss of any one node, but /run/web.conf on n3 differs from n1.',
    );
  });
});
