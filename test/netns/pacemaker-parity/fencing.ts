/** Rows about fencing: device parameters, delays, retries and topology. */
import type { ObservedCluster } from './observed-cluster.ts';
import { app, cableCut, crash, device, lines, pick, powerLoss, type Row, standby } from './row.ts';

const switching = String.raw`\w+ (off|on|reboot)`;
const both = 'pcmk_host_list="n1 n2"';

/** Each call that switches power, with its parameters. Agents treat `port` as another name for `plug`. */
const received = (cluster: ObservedCluster): readonly unknown[] =>
  cluster.calls(switching).map(({ name, input: { port, plug = port, ...others } }) => ({ name, plug, ...others }));

/** n1 loses power, is fenced with these devices, and its service is recovered. */
const failover = (name: string, ...devices: readonly string[]): Row => ({
  name,
  configuration: lines(app(), ...devices),
  fault: powerLoss,
  running: ['app n2'],
  fenced: ['n1'],
  observe: received,
});

/** The two nodes lose contact, and n1 must win the fence race. */
const splitBrain = (name: string, ...configuration: readonly string[]): Row => ({
  name,
  configuration: lines(...configuration),
  fault: cableCut,
  running: ['app n1'],
  fenced: ['n2'],
  observe: received,
});

export const fenceParameters: readonly Row[] = [
  failover('the agent receives its parameters and the target', device('pdu', `${both} password="a b=c#d"`)),
  failover('pcmk_host_map translates the node name', device('pdu', 'pcmk_host_map="n1:vm-1;n2:vm-2"')),
  failover('pcmk_host_map with two outlets for a node', device('pdu', 'pcmk_host_map="n1:11,21;n2:12,22"')),
  failover(
    'a fixed port is not overridden',
    device('one', 'pcmk_host_list=n1 port=vm-1'),
    device('two', 'pcmk_host_list=n2 port=vm-2'),
  ),
  failover('pcmk_host_argument names another parameter', device('pdu', `${both} pcmk_host_argument=uuid`)),
  failover('a device without a host list is asked for its outlets', device('pdu', '')),
  failover('pcmk_host_check=status', device('pdu', 'pcmk_host_check=status')),
  failover('stonith-action=off', device('pdu', both), 'property stonith-action=off'),
  failover('pcmk_reboot_action=off', device('pdu', `${both} pcmk_reboot_action=off`)),
  failover('the obsolete parameter action=off', device('pdu', `${both} action=off`)),
  failover('a disabled device is not used', device('old', `${both} meta target-role=Stopped`), device('pdu', both)),
  {
    ...failover('a reboot through IPMI', device('bmc', 'pcmk_host_list=n1', 'fence_ipmilan')),
    observe: async (cluster) => {
      await cluster.called('bmc (on|reboot)');
      return cluster.names(switching);
    },
    deliberate: {
      pacemaker: ['bmc reboot n2'],
      systole: ['bmc off n2', 'bmc on n2'],
      documented: 'A reboot',
      reported: 'runs off and then on',
    },
  },
  {
    ...failover('the environment of a fence agent', device('pdu', both)),
    observe: async (cluster) => [
      pick((await cluster.called(switching)).environment, /^(?:OCF_RES|CRM_|PCMK_service)/u),
      (await cluster.called('pdu monitor')).input,
    ],
  },
  splitBrain(
    'pcmk_delay_base for one node decides a split brain',
    app(),
    device('pdu', `${both} pcmk_delay_base="n1:15s;n2:0s"`),
  ),
  splitBrain(
    'priority-fencing-delay protects the active node',
    app('meta priority=10'),
    device('pdu', both),
    'property priority-fencing-delay=15s',
  ),
  { ...failover('a failed stop', device('pdu', both)), hooks: { 'app stop n1': 'exit 1' }, fault: standby },
  { ...failover('on-fail=fence', device('pdu', both), 'op_defaults on-fail=fence'), fault: crash },
  {
    ...failover('stonith_admin --fence', device('pdu', both)),
    fault: (cluster) => cluster.shell('n2', 'stonith_admin --fence n1'),
  },
  {
    ...failover('the terminate attribute', device('pdu', both)),
    fault: (cluster) => cluster.shell('n2', 'crm_attribute -N n1 -l reboot -n terminate -v true'),
  },
  {
    name: 'recovery waits for a manual confirmation if the device fails',
    configuration: lines(app(), device('pdu', both)),
    hooks: { 'pdu reboot': 'exit 1', 'pdu off': 'exit 1' },
    fault: async (cluster) => {
      await powerLoss(cluster);
      await cluster.called(switching, 3);
    },
    running: [],
    observe: async (cluster) => {
      await cluster.shell('n2', 'stonith_admin --confirm n1');
      return (await cluster.called('app start', 2)).name;
    },
  },
  {
    name: 'nodes are unfenced before the service starts',
    configuration: lines(app(), device('san', `${both} meta provides=unfencing`)),
    running: ['app n1'],
    observe: (cluster) => [
      ...new Set(
        cluster
          .calls('san on|app start')
          .filter(({ input }) => input['nodename'] !== 'n2')
          .map(({ name }) => name.slice(0, -3)),
      ),
    ],
  },
];

const failing = (name: string, script = 'exit 1'): Record<string, string> => ({
  [`${name} reboot`]: script,
  [`${name} off`]: script,
});
const twoLevels = (parameters = ''): string =>
  lines(device('bmc', `${both} ${parameters}`), device('pdu', both), 'fencing_topology n1: bmc pdu');

export const topology: readonly Row[] = [
  { ...failover('the second level follows a failed first level', twoLevels()), hooks: failing('bmc') },
  { ...failover('pcmk_reboot_retries', twoLevels('pcmk_reboot_retries=4')), hooks: failing('bmc') },
  {
    ...failover('pcmk_reboot_timeout ends a hung agent', twoLevels('pcmk_reboot_timeout=4s')),
    hooks: failing('bmc', 'sleep 600'),
  },
  {
    ...failover('stonith-timeout ends a hung agent', twoLevels(), 'property stonith-timeout=5s'),
    hooks: failing('bmc', 'sleep 600'),
  },
  {
    ...failover(
      'pcmk_reboot_timeout may exceed stonith-timeout',
      twoLevels('pcmk_reboot_timeout=60s'),
      'property stonith-timeout=3s',
    ),
    hooks: failing('bmc', 'sleep 9'),
  },
  {
    ...failover(
      'both power supplies are off before either is on',
      device('left', both),
      device('right', both),
      'fencing_topology n1: left,right',
    ),
    observe: async (cluster) => {
      await cluster.called('(left|right) on', 2);
      // Systole switches the outlets back on concurrently, so either may be first.
      const calls = received(cluster);
      return { off: calls.slice(0, 2), on: new Set(calls.slice(2)) };
    },
  },
  {
    ...failover(
      'a level fails if one of its devices does',
      device('left', both),
      device('right', both),
      device('bmc', both),
      'fencing_topology n1: left,right bmc',
    ),
    hooks: failing('right'),
    observe: async (cluster) => {
      await cluster.calledAgain('app monitor', 2);
      return cluster.names('(left|bmc) (off|on|reboot)').toSorted();
    },
    deliberate: {
      pacemaker: ['bmc reboot n2', 'left off n2'],
      systole: ['bmc reboot n2', 'left off n2', 'left on n2'],
      documented: 'A level that fails after one of its devices has switched off',
      reported: 'is switched on again',
    },
  },
  {
    ...failover(
      'fence_kdump comes before the power switch',
      device('kdump', both, 'fence_kdump'),
      device('pdu', both),
      'fencing_topology pattern:n.* kdump pdu',
    ),
    hooks: failing('kdump'),
  },
];
