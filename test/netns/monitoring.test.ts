/**
 * Unmodified tools for Pacemaker work with Systole: the Prometheus exporter, and scripts that rely on exit statuses.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { type Finished, until } from '../lab/command.ts';
import { labPrograms } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const exporter = '/usr/bin/ha_cluster_exporter';
const reason =
  notHere ?? (existsSync(exporter) ? undefined : `no ${exporter}: apt install prometheus-hacluster-exporter`);

const helpers = join(root, 'packages', 'ra', 'helpers');

const configuration = `
primitive dummy ocf:systole:dummy op monitor interval=10s
primitive late ocf:systole:dummy op monitor interval=10s
group pair dummy late
primitive st ocf:systole:stateful op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone sts st meta promotable=true
location not-here dummy -inf: n3
property stonith-enabled=false
`;

test(
  'ha_cluster_exporter finds nodes, resources, votes and links',
  { ...skipIf(reason), timeout: 300_000 },
  async () => {
    await using cluster = await openCluster(configuration);
    const machine = cluster.lab.machine('n1');
    await cluster.lab.settled(['n1', 'n2', 'n3']);
    const said: string[] = [];
    const running = machine.start(
      [
        exporter,
        `--crm-mon-path=${join(helpers, 'crm_mon')}`,
        `--cibadmin-path=${join(helpers, 'cibadmin')}`,
        `--corosync-cfgtoolpath-path=${join(helpers, 'corosync-cfgtool')}`,
        `--corosync-quorumtool-path=${join(helpers, 'corosync-quorumtool')}`,
      ],
      (line) => said.push(line),
    );
    const ask = ['perl', '-MIO::Socket::INET', '-e', askForMetrics];
    const metrics = await until('the exporter answers', async () => {
      const { stdout } = await machine.tryRun(ask);
      return stdout.includes('ha_cluster_scrape_success') ? stdout : undefined;
    });
    await machine.run('pkill', '-x', 'ha_cluster_expo');
    await running.ended;

    expect(said.join('\n')).not.toMatch(/error while|could not parse/u);
    expect(metrics).toContain('ha_cluster_scrape_success{collector="pacemaker"} 1');
    expect(metrics).toContain('ha_cluster_scrape_success{collector="corosync"} 1');
    for (const node of ['n1', 'n2', 'n3']) {
      expect(metrics).toContain(`ha_cluster_pacemaker_nodes{node="${node}",status="online",type="member"} 1`);
    }
    expect(metrics).toMatch(
      /pacemaker_resources\{agent="ocf:systole:dummy",clone="",group="pair",.*resource="late",.*status="active"\} 1/u,
    );
    expect(metrics).toMatch(/pacemaker_resources\{.*clone="sts",.*role="promoted",status="active"\} 1/u);
    expect(metrics).toMatch(
      /pacemaker_location_constraints\{constraint="not-here",node="n3",resource="dummy",role=""\} -Inf/u,
    );
    expect(metrics).toContain('ha_cluster_pacemaker_stonith_enabled 0');
    expect(metrics).toMatch(/pacemaker_config_last_change 1\.\d+e\+09/u);
    expect(metrics).toContain('ha_cluster_corosync_quorate 1');
    expect(metrics).toContain('ha_cluster_corosync_quorum_votes{type="quorum"} 2');
    expect(metrics).toMatch(/corosync_member_votes\{local="true",node="n1",node_id="\d+"\} 1/u);
  },
);

test('scripts restart resources, wait and check', { ...skipIf(notHere), timeout: 300_000 }, async () => {
  await using cluster = await openCluster(configuration);
  const { lab } = cluster;
  await lab.settled(['n1', 'n2', 'n3']);
  const path = `${helpers}:${labPrograms()}:${process.env['PATH'] ?? ''}`;
  const call = (line: string): Promise<Finished> =>
    lab.machine('n1').tryRun(line.split(' '), { environment: { ...process.env, PATH: path }, timeoutMs: 60_000 });
  const operations = async (): Promise<string> =>
    (await call('crm_resource -O -r dummy')).stdout.replaceAll(/^(?!.*dummy_start).*\n/gmu, '');

  const before = await operations();
  expect(before).toContain('dummy_start_0');
  expect(await call('crm_resource --restart -r pair -T 40')).toMatchObject({ code: 0, stderr: '' });
  expect(await operations()).not.toBe(before);
  expect((await lab.status('n1'))?.resources.find(({ rsc }) => rsc === 'dummy')?.role).toBe('Started');
  expect(await call('crm_resource -m -g target-role -r pair')).toMatchObject({ code: 0, stdout: '' });

  expect(await call('crm_resource --wait')).toMatchObject({ code: 0 });
  const { stdout: dc } = await call('crmadmin -qD');
  expect((await call(`crmadmin -qS ${dc.trim()}`)).stdout).toBe('S_IDLE\n');
  expect(await call('crm_verify -L')).toMatchObject({ code: 0, stdout: '', stderr: '' });
  expect(await call('crm_verify -x /nowhere')).toMatchObject({ code: 1 });
  expect((await call('corosync-cfgtool -s')).stdout).toMatch(/addr\t= 10\.77\.0\.1\n[^]*connected\n[^]*connected/u);
});

const askForMetrics = `
  my $s = IO::Socket::INET->new("127.0.0.1:9664") or exit 1;
  print $s "GET /metrics HTTP/1.0\\r\\n\\r\\n"; print while <$s>;`;
