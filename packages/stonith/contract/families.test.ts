/**
 * Has the fencer on n1 reboot n2 through the installed, unmodified agents of each family, and checks everything that
 * happened to the simulated machines (`back-ends/`).
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { emptyCib } from '@systole/cib';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ownPlaces } from '../../../test/support/executor.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { withImpliedHost } from '../src/devices.ts';
import { RealFencers } from '../test/real-fencers.ts';
import { device, level } from '../test/virtual-fencers.ts';

const login = 'login=user passwd=secret';
const snmp = 'snmpget_path=DIR/snmp snmpset_path=DIR/snmp snmpwalk_path=DIR/snmp';

/** The parameters with which each agent reaches its back end. */
const access: Readonly<Record<string, string>> = {
  ipmilan: `${login} ipmitool_path=DIR/ipmitool`,
  redfish: `${login} ip=127.0.0.1 ssl_insecure=1`,
  apc_snmp: snmp,
  virsh: 'ip=127.0.0.1 username=root identity_file=DIR/key ssh_path=DIR/ssh',
  vmware_rest: `${login} ipaddr=127.0.0.1 ssl_insecure=1`,
  aws: 'region=test',
  azure_arm: 'msi=true resourceGroup=group subscriptionId=test',
  gce: 'zone=test project=test',
  ifmib: `${snmp} ip=127.0.0.13`,
  mpath: 'devices=DIR/disk mpathpersist_path=DIR/mpathpersist store_path=DIR',
};

interface Layout {
  /** Each is an agent's name and its parameters. */
  readonly devices: readonly string[];
  readonly isOneLevel?: true;
  readonly isOff?: true;
  /** The actions that the fencer passes to the agents, without queries. */
  readonly actions: string;
  /** What happens to n2. Nothing may happen to another machine. */
  readonly events: readonly string[];
  readonly outcome?: 'failed' | 'noDevice';
}

const split = { actions: 'off on', events: ['power off', 'power on'] };
const perNode = (text: string): readonly string[] => ['1', '2', '3'].map((number) => text.replaceAll('#', number));
const bmc = 'ipmilan ipaddr=127.0.0.# pcmk_host_list=n#';
const plugs = 'pcmk_host_map=n1:1;n2:2;n3:3';
const guests = String.raw`pcmk_host_map=n1:Web\ 1;n2:Web\ 2`;
const instances = 'pcmk_host_map=n1:i-1;n2:i-2';

const layouts: Readonly<Record<string, Layout>> = {
  'BMC: IPMI': { devices: perNode(bmc), ...split },
  'BMC: a TCP port in port': { devices: perNode(`${bmc} port=623`), ...split },
  'BMC: addresses in the host map': {
    devices: ['ipmilan port-as-ip=1 pcmk_host_map=n1:127.0.0.1;n2:127.0.0.2'],
    ...split,
  },
  'BMC: obsolete action=off': { devices: perNode(`${bmc} action=off`), actions: 'off', events: ['power off'] },
  'BMC: obsolete action=reboot': { devices: perNode(`${bmc} action=reboot`), ...split },
  'BMC: cycle': { devices: perNode(`${bmc} method=cycle`), actions: 'reboot', events: ['power cycle'] },
  'BMC: cycle of a machine that is off': {
    devices: perNode(`${bmc} method=cycle`),
    isOff: true,
    ...split,
    actions: 'reboot reboot off on',
  },
  'BMC: one address for all nodes': { devices: ['ipmilan ip=127.0.0.1'], actions: '', events: [], outcome: 'noDevice' },
  'BMC: Redfish': { devices: perNode('redfish systems-uri=/redfish/v1/Systems/n# pcmk_host_list=n#'), ...split },
  'PDU: outlets named after the nodes': { devices: ['apc_snmp ip=127.0.0.11'], ...split },
  'PDU: fixed ports with a status check': {
    devices: perNode('apc_snmp ip=127.0.0.11 port=# pcmk_host_list=n# pcmk_host_check=status'),
    ...split,
  },
  'PDU: two power supplies, of which one is left off': {
    devices: [`apc_snmp ip=127.0.0.11 ${plugs} pcmk_reboot_action=off`, `apc_snmp ip=127.0.0.12 ${plugs}`],
    isOneLevel: true,
    actions: 'off off on',
    events: ['power off', 'power2 off', 'power2 on'],
  },
  'hypervisor: the guest in port': {
    devices: perNode('virsh port=vm-n# pcmk_host_list=n# missing_as_off=1'),
    ...split,
  },
  'hypervisor: an unknown guest': {
    devices: ['virsh pcmk_host_list=n2 pcmk_reboot_retries=1'],
    actions: 'off',
    events: [],
    outcome: 'failed',
  },
  'hypervisor: guest names with spaces': { devices: [`vmware_rest ${guests} pcmk_host_check=dynamic-list`], ...split },
  'hypervisor: a TCP port beside the host map': { devices: [`vmware_rest ${guests} port=443`], ...split },
  'hypervisor: a TCP port beside one mapped guest': {
    devices: perNode('virsh port=22 pcmk_host_map=n#:vm-n#'),
    ...split,
  },
  'PDU: a TCP port for several nodes': { devices: ['apc_snmp ip=127.0.0.11 port=161 pcmk_host_list=n1,n2'], ...split },
  'cloud: AWS': { devices: [`aws ${instances}`], ...split },
  'cloud: AWS, left off': {
    devices: [`aws ${instances} pcmk_reboot_action=off`],
    actions: 'off',
    events: ['power off'],
  },
  'cloud: Azure': { devices: ['azure_arm'], ...split },
  'cloud: Google, without host lists': { devices: perNode('gce port=n#'), actions: 'reboot', events: ['power cycle'] },
  'network: Azure': {
    devices: ['azure_arm network-fencing=on'],
    actions: 'reboot',
    events: ['network off', 'power stopping'],
  },
  'network: Azure, where any value enables it': {
    devices: ['azure_arm network_fencing=off'],
    actions: 'reboot',
    events: ['network off', 'power stopping'],
  },
  'network: Azure, in a level with storage': {
    devices: ['azure_arm network-fencing=on', `mpath ${plugs}`],
    isOneLevel: true,
    actions: 'off off',
    events: ['network off', 'power stopping', 'storage off'],
  },
  'network: a switch port': { devices: [`ifmib ${plugs}`], actions: 'off', events: ['network off'] },
  'storage: keys in the host map': {
    devices: [`mpath ${plugs} pcmk_host_argument=key`],
    actions: 'off',
    events: ['storage off'],
  },
};

const required = needs('root', 'fence_dummy', 'ip', 'openssl');

describe('a reboot switches only its target', skipIf(required.unmet), () => {
  let directory = '';
  const path = (name: string): string => join(directory, name);
  const names = ['n1', 'n2', 'n3'];

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'systole-families-'));
    const link = (script: string, name: string): void =>
      symlinkSync(join(import.meta.dirname, 'back-ends', script), path(name));
    for (const agent of Object.keys(access)) link('agent.py', `fence_${agent}`);
    for (const tool of ['ipmitool', 'snmp', 'ssh', 'mpathpersist']) link('tools.py', tool);
    const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=device -keyout key -out cert';
    execFileSync('openssl', request.split(' '), { cwd: directory, stdio: 'ignore' });
    // fence_mpath checks only the file type. No device has this number.
    execFileSync('mknod', [path('disk'), 'b', '0', '0']);
    writeFileSync(path('mpath.devices'), `${path('disk')}\t1\n`);
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  function deviceOf(text: string, index: number): ReturnType<typeof device> {
    const [agent = '', ...own] = text.split(/(?<!\\) /);
    const pairs = ['power_wait=0', ...(access[agent]?.split(' ') ?? []), ...own].map(
      (word) => word.replace('DIR', directory).split('=') as [string, string],
    );
    const nodes = names.map((name) => ({ id: name, name, attributes: [], utilization: [] }));
    return withImpliedHost(device(`d${index}`, `fence_${agent}`, Object.fromEntries(pairs)), {
      ...emptyCib.configuration,
      nodes,
    });
  }

  test.for(Object.entries(layouts))('%s', async ([, layout]) => {
    writeFileSync(path('journal'), layout.isOff === true ? 'n2 power off\n' : '');
    const inherited = { JOURNAL: path('journal'), SERVER_CERT: path('cert'), SERVER_KEY: path('key') };
    const fencers = new RealFencers(['n1'], { ...ownPlaces(), fence: [directory], inherited });
    onTestFinished(() => fencers.close());
    const devices = layout.devices.map((text, index) => deviceOf(text, index));
    const nodes = names.map((name) => ({ id: name, name, attributes: {} }));
    fencers.giveAll({ type: 'membersChanged', members: ['n1'], isQuorate: true, nodes });
    fencers.giveAll({ type: 'cibAgreed' });
    fencers.devices(...devices);
    if (layout.isOneLevel === true)
      fencers.giveAll({ type: 'topologyChanged', levels: [level('n2', 1, ...devices.map(({ id }) => id))] });

    const { outcome, reason } = await fencers.fence('n1', { target: 'n2', action: 'reboot', timeoutMs: 30_000 });
    expect(outcome, reason).toBe(layout.outcome ?? 'ok');
    await expect.poll(() => fencers.assessment('n1')?.powerOns, { timeout: 30_000 }).toEqual([]);
    const actions = fencers.effects.flatMap(({ effect }) =>
      effect.type === 'startProcess' ? (/^action=(off|on|reboot)$/m.exec(effect.stdin)?.[1] ?? []) : [],
    );
    expect(readFileSync(path('journal'), 'utf8')).toBe(layout.events.map((event) => `n2 ${event}\n`).join(''));
    expect(actions.join(' ')).toBe(layout.actions);
  });
});
