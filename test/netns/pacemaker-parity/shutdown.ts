/** Rows about nodes that leave: graceful shutdown, loss of quorum, and failures without fencing. */
import { app, cableCut, device, lines, noFencing, powerLoss, type Row, startsAndStops } from './row.ts';

export const shutdown: readonly Row[] = [
  {
    name: 'a graceful shutdown moves the service without fencing',
    configuration: lines(device('pdu'), app()),
    hooks: { 'app stop': 'sleep 5' },
    fault: (cluster) => cluster.stopNodes('n1'),
    running: ['app n2'],
    observe: startsAndStops,
  },
  {
    name: 'a stop that fails during a shutdown gets the node fenced',
    configuration: lines(device('pdu'), app()),
    hooks: { 'app stop n1': 'exit 1' },
    fault: (cluster) =>
      cluster.stopNodes('n1').catch((error: unknown) => {
        if (cluster.lab.machine('n1').isOn) throw error;
      }),
    running: ['app n2'],
    fenced: ['n1'],
    observe: startsAndStops,
  },
  {
    name: 'shutdown-lock keeps the service for the node',
    configuration: lines(device('pdu'), app(), 'property shutdown-lock=true'),
    fault: async (cluster) => {
      await cluster.stopNodes('n1');
      await cluster.startNode('n1');
    },
    running: ['app n1'],
    observe: startsAndStops,
  },
  {
    name: 'a copy that was started by hand while the manager was stopped is found',
    configuration: lines(device('pdu'), app()),
    fault: async (cluster) => {
      await cluster.stopNodes('n2');
      await cluster.shell('n2', 'mkdir /run/services/app');
      await cluster.startNode('n2');
    },
    running: ['app n1'],
  },
  {
    name: 'all nodes shut down at the same time',
    nodes: 3,
    configuration: lines(device('pdu'), app()),
    hooks: { 'app stop': 'sleep 3' },
    fault: (cluster) => cluster.stopNodes('n1', 'n2', 'n3'),
    running: [],
    observe: startsAndStops,
  },
  {
    name: "a restart in maintenance mode leaves a service running that writes to its agent's output",
    configuration: lines(device('pdu'), app()),
    hooks: { 'app start': `nohup sh -c 'while :; do echo tick; echo tock >&2; sleep 0.5; done' ticker &` },
    fault: async (cluster) => {
      await cluster.shell('n2', 'crm_attribute -n maintenance-mode -v true; crm_resource --wait');
      await cluster.stopNodes('n1');
      await cluster.startNode('n1');
      await cluster.shell('n2', 'crm_attribute -n maintenance-mode -v false');
      await cluster.calledAgain('app monitor', 2);
    },
    running: ['app n1'],
    observe: async (cluster) => [
      startsAndStops(cluster),
      await cluster.shell('n1', 'pgrep -f "ticker$" >/dev/null && echo alive || echo dead'),
    ],
    deliberate: {
      pacemaker: [['app start n1'], 'dead'],
      systole: [['app start n1'], 'alive'],
      documented: "A service that writes to its agent's output",
      reported: 'output stays open',
    },
  },
  {
    name: 'a node without quorum stops its service',
    nodes: 3,
    configuration: lines(noFencing, app('op stop timeout=5s'), 'location then-n2 app 20: n2'),
    fault: cableCut,
    running: ['app n2'],
  },
  {
    name: 'a pair without fencing fails over',
    configuration: lines(`${noFencing} no-quorum-policy=ignore`, app('op stop timeout=100s')),
    fault: powerLoss,
    running: ['app n2'],
  },
  {
    name: 'three nodes without fencing fail over',
    nodes: 3,
    configuration: lines(noFencing, app('op stop timeout=30s'), 'location then-n2 app 20: n2'),
    fault: powerLoss,
    running: ['app n2'],
    observe: (cluster) => {
      const outageMs =
        (cluster.calls('app start').at(-1)?.time ?? 0) - (cluster.calls(String.raw`app \w+ n1`).at(-1)?.time ?? 0);
      return outageMs > 30_000 ? 'after the stop timeout' : 'immediately';
    },
    deliberate: {
      pacemaker: 'immediately',
      systole: 'after the stop timeout',
      documented: 'Failover with fencing disabled',
      reported: 'Pacemaker does not wait',
    },
  },
];
