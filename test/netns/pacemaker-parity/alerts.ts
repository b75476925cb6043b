/** Rows about alert agents: which events they get, on which nodes, and with which variables. */
import type { ObservedCluster, Variables } from './observed-cluster.ts';
import { app, crash, device, lines, mask, noFencing, pick, powerLoss, type Row } from './row.ts';

const alert = (selection: string): string =>
  `alert log /run/parity/alert attributes team=ops meta timestamp-format="%Y" select ${selection} to /var/log/alerts`;

const isCancellation = (variables: Variables): boolean => variables['CRM_alert_status'] === '1';

/**
 * The alerts so far, in a fixed order, once `app` has been monitored for long enough that no more are due. The deliberate
 * differences are left out, and have rows of their own.
 */
async function delivered(cluster: ObservedCluster): Promise<unknown> {
  await cluster.called('alert');
  await cluster.calledAgain('app monitor', 2);
  const key = ({ name, CRM_alert_task, CRM_alert_rc, CRM_alert_attribute_value }: Record<string, string>): string =>
    [name, CRM_alert_task, CRM_alert_rc, CRM_alert_attribute_value].join(' ');
  return cluster
    .calls('alert')
    .filter(({ environment }) => !isCancellation(environment))
    .map(({ name, environment }) => {
      const kind = environment['CRM_alert_kind'];
      const variables = mask(
        pick(environment, /^(?:CRM_alert_|team$)/u),
        /_(?:epoch|usec|sequence|version|exec_time|nodeid)$/u,
      );
      const described = { ...variables, CRM_alert_desc: variables['CRM_alert_desc']?.toLowerCase() ?? '' };
      return {
        name: kind === 'attribute' ? kind : name,
        ...(kind === 'fencing' ? mask(described, /_(?:desc|task)$/u) : described),
      };
    })
    .toSorted((a, b) => key(a).localeCompare(key(b)));
}

export const alerts: readonly Row[] = [
  {
    name: 'a failed monitor and the recovery',
    configuration: lines(noFencing, app('meta migration-threshold=1'), alert('resources')),
    fault: crash,
    running: ['app n2'],
    observe: delivered,
  },
  {
    name: 'a lost node',
    configuration: lines(device('pdu'), app(), alert('nodes')),
    fault: powerLoss,
    running: ['app n2'],
    fenced: ['n1'],
    observe: delivered,
  },
  {
    name: 'a fenced node',
    configuration: lines(device('pdu'), app(), alert('fencing')),
    fault: powerLoss,
    running: ['app n2'],
    fenced: ['n1'],
    observe: delivered,
  },
  {
    name: 'a selected attribute',
    configuration: lines(noFencing, app(), alert('attributes { link }')),
    fault: (cluster) => cluster.shell('n1', 'attrd_updater -n other -U 1; attrd_updater -n link -U down'),
    running: ['app n1'],
    observe: delivered,
  },
  {
    name: 'the user of an alert agent',
    configuration: lines(noFencing, app(), alert('resources')),
    fault: crash,
    running: ['app n1'],
    observe: async (cluster) => (await cluster.called('alert')).input,
  },
  {
    name: 'deprecated variables, descriptions and cancelled monitors',
    configuration: lines(noFencing, app('meta migration-threshold=1'), alert('resources')),
    fault: crash,
    running: ['app n2'],
    observe: async (cluster) => [
      pick((await cluster.called('alert')).environment, /_desc$/u),
      cluster.calls('alert').some(({ environment }) => isCancellation(environment)),
    ],
    deliberate: {
      pacemaker: [{ CRM_alert_desc: 'ok', CRM_notify_desc: 'ok' }, true],
      systole: [{ CRM_alert_desc: 'OK' }, false],
      documented: 'Alert variables',
      reported: 'no CRM_notify_*',
    },
  },
  {
    name: 'an alert agent that hangs does not delay recovery',
    configuration: lines(noFencing, app('meta migration-threshold=1'), alert('resources')),
    hooks: { 'alert resource': 'sleep 600' },
    fault: crash,
    running: ['app n2'],
  },
];
