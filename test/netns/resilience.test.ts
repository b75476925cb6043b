import { describe, expect, test } from 'vitest';
import { notHere, openCluster } from './cluster.ts';

const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_host_list="n1 n2"
primitive web ocf:systole:dummy op monitor interval=1s
location web-prefers-n1 web 50: n1
property fencing-enabled=true
`;

describe.skipIf(notHere !== undefined)('the resilience analysis', () => {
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
});
