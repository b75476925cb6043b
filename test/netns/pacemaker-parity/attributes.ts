/** Rows about node attributes: dampening, lifetimes, and the agents that set them. */
import type { ObservedCluster } from './observed-cluster.ts';
import { app, crash, lines, noFencing, type Row, startsAndStops } from './row.ts';

const gateway = (dampen: string): string =>
  lines(
    noFencing,
    app(),
    `primitive ping ocf:pacemaker:ping params host_list=10.77.0.250 dampen=${dampen} attempts=1 timeout=1 op monitor interval=2s timeout=60s`,
    'clone connectivity ping',
    'location needs-gateway app rule -inf: defined pingd and pingd lte 0',
  );

const needsLink = lines(noFencing, app(), 'location needs-link app rule -inf: link eq down');
const stored = (name: string): string => `crm_attribute -N n1 -l reboot -n ${name} -G -q -d unset`;

/** Pacemaker writes all pending values once it has elected the node that writes attributes, so wait until it has. */
async function writerElected(cluster: ObservedCluster): Promise<void> {
  await cluster.shell('n1', 'attrd_updater -n ready -U 1');
  await cluster.until('an attribute is stored', async () => (await cluster.shell('n1', stored('ready'))) === '1');
  await cluster.calledAgain('app monitor', 2);
}

export const attributes: readonly Row[] = [
  {
    name: 'a lost gateway moves the service although dampen exceeds the monitor interval',
    configuration: gateway('7s'),
    fault: (cluster) => cluster.lab.network.block('n1', 'client'),
    running: ['app n2'],
    observe: startsAndStops,
  },
  {
    name: 'a gateway outage shorter than dampen stops nothing',
    configuration: gateway('15s'),
    fault: async (cluster) => {
      await cluster.until('pingd is stored', async () => (await cluster.shell('n1', stored('pingd'))) === '1');
      await cluster.lab.network.block('n1', 'client');
      await cluster.calledAgain('app monitor', 3);
      await cluster.lab.network.unblock();
      await cluster.calledAgain('app monitor', 9);
    },
    running: ['app n1'],
    observe: startsAndStops,
  },
  {
    name: 'a query returns a dampened value before the CIB has it, and a refresh writes it',
    configuration: needsLink,
    running: ['app n1'],
    observe: async (cluster) => {
      await writerElected(cluster);
      await cluster.shell('n1', 'attrd_updater -n link -B up -d 600; attrd_updater --refresh');
      await cluster.until('link is stored', async () => (await cluster.shell('n1', stored('link'))) === 'up');
      await cluster.calledAgain('app monitor', 1);
      await cluster.shell('n1', 'attrd_updater -n link -U down -d 600');
      await cluster.calledAgain('app monitor', 2);
      const answers = await cluster.shell('n1', `attrd_updater -n link -Q || echo failed; ${stored('link')}`);
      await cluster.shell('n1', 'attrd_updater --refresh');
      await cluster.called('app start n2');
      return answers;
    },
  },
  {
    name: 'the dampening of an attribute applies to later updates',
    configuration: lines(noFencing, app()),
    fault: async (cluster) => {
      await writerElected(cluster);
      await cluster.shell('n1', 'attrd_updater -n link -B up -d 600');
      await cluster.calledAgain('app monitor', 1);
      await cluster.shell('n1', 'attrd_updater -n link -U down');
      await cluster.calledAgain('app monitor', 3);
    },
    running: ['app n1'],
    observe: (cluster) => cluster.shell('n1', stored('link')),
    deliberate: {
      pacemaker: 'unset',
      systole: 'down',
      documented: '`attrd_updater --delay`',
      reported: 'applies a delay only',
    },
  },
  {
    name: 'a private attribute can be queried from another node',
    configuration: needsLink,
    fault: async (cluster) => {
      await cluster.shell('n1', 'attrd_updater -n lsn -U 42 --private');
      await cluster.calledAgain('app monitor', 2);
    },
    running: ['app n1'],
    observe: (cluster) => cluster.shell('n2', `attrd_updater -n lsn -Q -N n1; ${stored('lsn')}`),
    deliberate: {
      pacemaker: 'name="lsn" host="n1" value="42"\nunset',
      systole: 'name="lsn" host="n1" value="42"\n42',
      documented: '`attrd_updater --private`',
      reported: 'stores private attributes',
    },
  },
  {
    name: 'a restart clears transient attributes and keeps permanent ones',
    configuration: needsLink,
    fault: async (cluster) => {
      await cluster.shell('n1', 'crm_attribute -N n1 -n rack -v 7; attrd_updater -n link -U down');
      await cluster.called('app start n2');
      await cluster.stopNodes('n1');
      await cluster.startNode('n1');
    },
    running: ['app n1'],
    observe: (cluster) => cluster.shell('n2', `crm_attribute -N n1 -n rack -G -q; ${stored('link')}`),
  },
  {
    name: 'a red health attribute evacuates the node',
    configuration: lines(`${noFencing} node-health-strategy=migrate-on-red`, app()),
    fault: (cluster) => cluster.shell('n1', 'attrd_updater -n "#health-disk" -U red -d 2s'),
    running: ['app n2'],
    observe: startsAndStops,
  },
  {
    name: 'the fail count moves the service, which returns after failure-timeout',
    configuration: lines(noFencing, app('meta migration-threshold=1 failure-timeout=8s')),
    fault: async (cluster) => {
      await crash(cluster);
      await cluster.called('app start n2');
    },
    running: ['app n1'],
    observe: async (cluster) => [startsAndStops(cluster), await cluster.shell('n2', 'crm_failcount -r app -N n1 -G')],
  },
];
