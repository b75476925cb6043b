/** A stack file and the API on real daemons, which plan every change themselves. */
import type { ServiceMatch } from '@systole/api';
import { expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const socket = '/run/systole/systole.sock';
const poll = { timeout: 120_000, interval: 1000 };
const entry = (commands: string, more = {}) => ({ commands, check: 'true', 'no-data': true, ...more });

test(
  'a stack file and the API change services, also while a node is down, which is checked when it returns',
  { ...skipIf(notHere, needs('curl').unmet), timeout: 600_000 },
  async () => {
    const settings = { api: { socket }, timing: { profile: 'wan' } };
    await using cluster = await openCluster('property fencing-enabled=false', { settings });
    const { lab } = cluster;
    const apply = (services: object, ...options: readonly string[]) =>
      lab.trySystole('n1', ['apply', '-', ...options], JSON.stringify({ services }));
    const post = (definition: object) =>
      lab
        .machine('n2')
        .run(
          'curl',
          '-sS',
          '--unix-socket',
          socket,
          'http://localhost/v1/services/definition',
          '-d',
          JSON.stringify({ name: 'mail', definition }),
        );
    const outcomeOf = async (text: string) => {
      const { runId } = JSON.parse(text) as ServiceMatch;
      const listed = await lab
        .machine('n1')
        .run('curl', '-sS', '--unix-socket', socket, 'http://localhost/v1/procedures');
      return (JSON.parse(listed) as { outcomes: { runId: string }[] }).outcomes.find((one) => one.runId === runId);
    };

    const stack = { queue: entry('sleep 1001'), shop: entry('sleep 1002', { needs: 'queue' }) };
    expect(await apply(stack)).toMatchObject({ code: 0, stdout: 'Applied: queue (added), shop (added)\n' });
    expect(await apply(stack)).toMatchObject({ code: 0, stdout: 'the cluster matches the file\n' });

    const added = await post(entry('sleep 1003'));
    expect(JSON.parse(added)).toMatchObject({ action: 'added', runId: expect.any(String) });
    await expect.poll(() => outcomeOf(added), poll).toMatchObject({ result: 'succeeded' });
    expect(JSON.parse(await post(entry('/run/missing')))).toMatchObject({ error: { code: 'refused' } });

    const { ended } = lab.daemon('n3');
    await lab.signalDaemon('n3', 'TERM');
    await ended;
    await lab.settled(['n1', 'n2'], 90_000);
    for (const node of ['n1', 'n2']) await lab.machine(node).run('ln', '-s', '/bin/sh', '/run/worker');
    expect(
      await apply({ ...stack, shop: entry('/run/worker -c "sleep 1004"', { needs: 'queue' }) }, '--prune'),
    ).toMatchObject({
      code: 0,
      stdout: 'Applied: shop (changed), mail (removed)\n',
      stderr: expect.stringContaining('shop: warning: n3 is offline, and will be checked when it returns'),
    });
    // A missing program is reported when a failover depends on that node.
    const listed = JSON.parse(await lab.systole('n1', '--json', 'service', 'list')) as {
      service: string;
      activeNode: string;
    }[];
    const isOnFirst = listed.some(({ service, activeNode }) => service === 'shop' && activeNode === 'n1');
    await lab.systole('n1', '--force', 'resource', 'ban', 'shop', isOnFirst ? 'n2' : 'n1');
    lab.restartDaemon('n3');
    await lab.settled(['n1', 'n2', 'n3'], 90_000);
    await expect
      .poll(async () => (await lab.trySystole('n1', ['resilience'])).stdout, poll)
      .toMatch(/n3.*\/run\/worker|\/run\/worker.*n3/);
  },
);

const units = String.raw`
cd /etc/systemd/system
for name in idle enabled wanted running; do
  printf '%s\n' [Service] 'ExecStart=sleep infinity' [Install] WantedBy=multi-user.target >$name.service
done
systemctl daemon-reload`;

test(
  'a unit becomes a service while a node is down, unless that node could start a second copy',
  { ...skipIf(notHere, needs('/lib/systemd/systemd').unmet), timeout: 500_000 },
  async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2']);
    await cluster.onAll(units);
    await cluster.form();
    await cluster.configure('property fencing-enabled=false');
    const published = async (): Promise<string> =>
      (await cluster.trySh('n1', "systole node status-attr n2 show '#units-in-use'")).stdout;
    const countOf = async (): Promise<number> => (await published()).split(' ').length;
    await expect.poll(countOf, poll).toBeGreaterThan(20);
    const before = await countOf();
    await cluster.sh(
      'n2',
      'systemctl enable enabled; systemctl add-wants enabled.service wanted.service; systemctl start running',
    );
    await expect.poll(countOf, poll).toBeGreaterThanOrEqual(before + 3);
    await cluster.sh('n2', 'systole --force cluster stop');

    for (const unit of ['enabled', 'wanted', 'running'])
      expect((await cluster.trySh('n1', `systole service add ${unit} --unit ${unit} --no-data`)).stdout).toContain(
        `may start a second copy of ${unit}.service at boot; the unit was enabled`,
      );
    expect(await cluster.sh('n1', 'systole service add idle --unit idle --no-data')).toContain(
      'n2 is offline, and will be checked when it returns',
    );
    await cluster.sh('n2', 'systole cluster start');
    await cluster.hasJoined('n2');
    await expect.poll(() => cluster.sh('n1', 'systole service list || true'), poll).toMatch(/idle +healthy/);
    expect((await cluster.trySh('n2', 'systemctl is-active idle')).stdout.trim()).toBe('inactive');
  },
);
