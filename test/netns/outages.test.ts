import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';
import { recordOutageAlerts } from './outage-alerts.ts';

const configuration = `
primitive db ocf:trial:writer op monitor interval=1s timeout=5s on-fail=ignore
primitive web ocf:trial:writer op monitor interval=1s timeout=5s
primitive spare ocf:trial:writer meta target-role=Stopped
property fencing-enabled=false
`;

describe('a service that runs nowhere', skipIf(notHere), () => {
  test('is reported once, and again when it is back, also where on-fail=ignore hides it from the policy engine', async () => {
    const agents = [join(root, 'test', 'netns', 'agents')];
    await using cluster = await openCluster(configuration, { nodes: ['n1'], agents });
    const { lab } = cluster;
    const machine = lab.machine('n1');
    await cluster.runsOn('db');
    const received = await recordOutageAlerts(lab);
    const alerts = async (count: number): Promise<readonly string[]> =>
      lab.until(`${count} alerts have come`, async () => {
        const lines = await received();
        return lines.length >= count ? lines : undefined;
      });
    const status = async (): Promise<string> => (await lab.trySystole('n1', ['status'])).stdout;

    await machine.run('rm', '/run/writer.web', '/run/writer.db'); // web is recovered, which is no outage
    expect(await alerts(1)).toEqual(['db 7']);
    expect(await status()).toMatch(/DOWN +db is not working.* on n1.*not restarted, because of on-fail=ignore/su);

    await machine.run('touch', '/run/writer.db');
    expect(await alerts(2)).toEqual(['db 7', 'db 0']);
    expect(await status()).not.toContain('db is not working');

    await lab.systole('n1', '--force', 'resource', 'ban', 'web', 'n1');
    await alerts(3);
    await lab.systole('n1', 'resource', 'clear', 'web');
    expect(await alerts(4)).toEqual(['db 7', 'db 0', 'web 7', 'web 0']);
  });
});
