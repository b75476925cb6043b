/** Rows about resource agents: their timeouts, their environment and their process attributes. */
import type { ObservedCluster, Variables } from './observed-cluster.ts';
import { app, device, lines, mask, noFencing, pick, type Row, standby, startsAndStops } from './row.ts';

export const timeouts: readonly Row[] = [
  {
    name: 'a start that hangs is killed with its children, and the service starts elsewhere',
    configuration: lines(noFencing, app('op start timeout=4s')),
    hooks: { 'app start n1': 'sleep 600' },
    initially: ['app n2'],
    running: ['app n2'],
    observe: async (cluster) => [
      startsAndStops(cluster),
      await cluster.shell('n1', 'pgrep -cfx "sleep 600" || true; crm_failcount -r app -N n1 -G'),
    ],
  },
  {
    name: 'a monitor that hangs gets a signal after the timeout in op_defaults',
    configuration: lines(noFencing, app('meta migration-threshold=1'), 'op_defaults timeout=4s'),
    fault: (cluster) => cluster.hook('app monitor n1', 'trap ": >/run/terminated; exit 0" TERM; sleep 600 & wait'),
    running: ['app n2'],
    observe: (cluster) => cluster.shell('n1', '[ -e /run/terminated ] && echo SIGTERM || echo SIGKILL'),
    deliberate: { pacemaker: 'SIGKILL', systole: 'SIGTERM', documented: 'Timeout', reported: 'SIGTERM before SIGKILL' },
  },
  {
    name: 'a stop that hangs gets the node fenced',
    configuration: lines(device('pdu'), app('op stop timeout=4s')),
    hooks: { 'app stop n1': 'sleep 600' },
    fault: standby,
    running: ['app n2'],
    fenced: ['n1'],
    observe: startsAndStops,
  },
  {
    name: 'start-delay postpones the first monitor, and the interval counts from the end of a monitor',
    configuration: lines(noFencing, app().replace('interval=2s', 'interval=3s start-delay=5s')),
    hooks: { 'app monitor': 'sleep 2' },
    running: ['app n1'],
    observe: async (cluster) => {
      const [start, first, second] = [
        await cluster.called('app start'),
        await cluster.called('app monitor'),
        await cluster.called('app monitor', 2),
      ];
      return { isDelayed: first.time - start.time > 4500, countsFromEnd: second.time - first.time > 4500 };
    },
  },
  {
    name: 'a stop waits for a running monitor',
    configuration: lines(noFencing, app()),
    fault: async (cluster) => {
      cluster.hook('app monitor n1', 'record app busy; sleep 6; record app done');
      await cluster.called('app busy');
      await standby(cluster);
    },
    running: ['app n2'],
    observe: (cluster) => cluster.names('app (done|stop)'),
  },
  {
    name: 'a degraded service is not restarted',
    configuration: lines(noFencing, app()),
    fault: async (cluster) => {
      cluster.hook('app monitor n1', 'exit 190');
      await cluster.calledAgain('app monitor', 3);
    },
    running: ['app n1'],
    observe: async (cluster) => [startsAndStops(cluster), await cluster.shell('n1', 'crm_failcount -r app -N n1 -G')],
  },
];

/**
 * An agent's OCF variables, without those that Pacemaker sets only sometimes. Instance numbers and the order of node lists
 * depend on which node joined first.
 */
function comparable(all: Variables): Variables {
  const variables = mask(
    pick({ OCF_RESKEY_CRM_meta_interval: '0', ...all }, /^OCF_(?!.*meta_(?:name|op_target_rc)$)/u),
    /_(?:crm_feature_set|on_node_uuid|clone)$/u,
  );
  const unordered = (list: string): string => list.replaceAll(/:\d+/gu, '').split(' ').toSorted().join(' ');
  return Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [name, name.includes('_notify_') ? unordered(value) : value]),
  );
}

/** The OCF variables of the first of each of these calls. */
const ocfVariables =
  (...calls: readonly string[]) =>
  async (cluster: ObservedCluster): Promise<unknown> => {
    const found = await Promise.all(calls.map((call) => cluster.called(call)));
    return Object.fromEntries(found.map(({ name, environment }) => [name, comparable(environment)]));
  };

const setParameter = (name: string) => (cluster: ObservedCluster) =>
  cluster.shell('n2', `crm_resource -r app -p ${name} -v new`);

export const environment: readonly Row[] = [
  {
    name: 'the OCF variables of a primitive',
    configuration: lines(
      noFencing,
      app(
        'params config="/etc/my app.conf" meta migration-threshold=3 owner=shop op start timeout=1min op stop timeout=40 on-fail=block',
      ),
    ).replace('interval=2s', 'interval=2s timeout=30s OCF_CHECK_LEVEL=10'),
    fault: standby,
    running: ['app n2'],
    observe: ocfVariables('app probe n1', 'app start n1', 'app monitor n1', 'app stop n1'),
  },
  {
    name: 'the variables that describe the cluster',
    configuration: lines(noFencing, app()),
    running: ['app n1'],
    observe: async (cluster) =>
      pick((await cluster.called('app start')).environment, /^(?:HA_(?:cluster|quorum)_type|HA_debug|LC_)/u),
  },
  {
    name: "the daemon's own settings, and the node ID",
    configuration: lines(noFencing, app()),
    running: ['app n1'],
    observe: async (cluster) => pick((await cluster.called('app start')).environment, /PCMK_mcp|on_node_uuid/u),
    deliberate: {
      pacemaker: { PCMK_mcp: 'true', OCF_RESKEY_CRM_meta_on_node_uuid: '1' },
      systole: { OCF_RESKEY_CRM_meta_on_node_uuid: 'n1' },
      documented: 'Environment',
      reported: 'no PCMK_* variables',
    },
  },
  {
    name: 'the working directory and umask',
    configuration: lines(noFencing, app()),
    hooks: { 'app start': 'echo "$PWD $(umask)" >/run/process' },
    running: ['app n1'],
    observe: (cluster) => cluster.shell('n1', 'cat /run/process'),
    deliberate: {
      pacemaker: '/var/lib/pacemaker/cores 0026',
      systole: '/ 0022',
      documented: 'Working directory and umask',
      reported: 'umask 022',
    },
  },
  {
    name: 'resource limits, priority and signals',
    configuration: lines(noFencing, app()),
    hooks: {
      'app start': `(grep -v core /proc/self/limits; cat /proc/self/oom_score_adj; grep -E '^(Uid|Gid|Sig(Blk|Ign)|NoNewPrivs)' /proc/self/status
        nice; readlink /proc/self/fd/0) >/run/process`,
    },
    running: ['app n1'],
    observe: (cluster) => cluster.shell('n1', 'cat /run/process'),
  },
  {
    name: 'a reloadable parameter is changed',
    configuration: lines(noFencing, app('params loglevel=old')),
    fault: setParameter('loglevel'),
    running: ['app n1'],
    observe: async (cluster) => [await ocfVariables('app reload-agent')(cluster), startsAndStops(cluster)],
  },
  {
    name: 'a changed parameter stops the service with the old value',
    configuration: lines(noFencing, app('params config=old')),
    fault: async (cluster) => {
      await setParameter('config')(cluster);
      await cluster.called('app start', 2);
    },
    running: ['app n1'],
    observe: (cluster) =>
      cluster.calls('app (start|stop)').map((call) => [call.name, call.environment['OCF_RESKEY_config']]),
  },
  {
    name: 'the variables of a live migration',
    configuration: lines(noFencing, app('meta allow-migrate=true')),
    fault: standby,
    running: ['app n2'],
    observe: ocfVariables('app migrate_to', 'app migrate_from', 'app stop'),
  },
  {
    name: 'the variables and notifications of a switchover',
    configuration: lines(
      noFencing,
      'primitive db ocf:parity:service op monitor interval=2s role=Promoted op monitor interval=3s role=Unpromoted',
      'clone replicas db meta promotable=true notify=true',
    ),
    hooks: { 'db start n1': 'crm_master -l reboot -v 100' },
    initially: ['db n1 promoted', 'db n2'],
    fault: (cluster) => cluster.shell('n2', 'crm_attribute -N n2 -l reboot -n master-db -v 1000'),
    running: ['db n1', 'db n2 promoted'],
    observe: async (cluster) => [
      await ocfVariables('db demote n1', 'db promote n2', 'db monitor n2')(cluster),
      comparable((await cluster.called('db notify n2', 7)).environment),
    ],
  },
];
