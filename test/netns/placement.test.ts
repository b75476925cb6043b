/** Layouts from published guides on real daemons, judged by the agents' state files on each machine. */
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const nodes = ['n1', 'n2'];

const primitive = (id: string): string =>
  `primitive ${id} ocf:systole:dummy params state=/run/${id}.state op monitor interval=1s`;

const configuration = `
primitive mirror ocf:systole:stateful params state=/run/mirror.state \\
  op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone mirrors mirror meta promotable=true
${['files', 'app', 'cron', 'locks', 'mount', 'web'].map(primitive).join('\n')}
group service files app
colocation service-with-primary inf: service mirrors:Promoted
colocation cron-with-primary inf: cron mirrors:Promoted
order primary-first Mandatory: mirrors:promote service:start
clone all-locks locks
clone mounts mount meta interleave=true
order locks-first Mandatory: all-locks mounts
colocation web-on-mount inf: web mounts
rsc_defaults resource-stickiness=INFINITY migration-threshold=1 self-healing=false
property fencing-enabled=false`;

describe('a service whose node has become useless', skipIf(notHere), () => {
  test('takes its primary along, and leaves a node that has lost a prerequisite of its file system', async () => {
    await using cluster = await openCluster(configuration, { nodes, quorum: { two_node: true } });
    const { lab } = cluster;
    const hostsOf = async (id: string): Promise<string> => {
      const found = nodes.map((node) => lab.machine(node).run('sh', '-c', `[ ! -e /run/${id}.state ] || echo ${node}`));
      return (await Promise.all(found)).join('').trim();
    };
    const crash = (id: string, node: string): Promise<string> => lab.machine(node).run('rm', `/run/${id}.state`);

    const first = await cluster.runsOn('app');
    await crash('files', first);
    const second = await cluster.runsOn('app', 'n1', first);
    expect(await Promise.all(['files', 'app', 'cron'].map(hostsOf))).toEqual([second, second, second]);
    expect(await lab.machine(second).run('cat', '/run/mirror.state')).toMatch(/^promoted/iu);

    const home = await cluster.runsOn('web');
    await crash('locks', home);
    const refuge = await cluster.runsOn('web', 'n1', home);
    expect(await Promise.all(['mount', 'web'].map(hostsOf))).toEqual([refuge, refuge]);
  });
});
