/**
 * Plants one weak point at a time. `status` must name it on every node, forget it once it is fixed, and be right about what
 * happens when n1 then loses power.
 */
import { mkdir, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { startArbiter } from '../lab/arbiter.ts';
import type { Lab } from '../lab/cluster.ts';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { Machine } from '../lab/namespaces.ts';
import { Network } from '../lab/network.ts';
import { labProgram } from '../lab/programs.ts';
import { armWatchdog, makeWatchdog, watchdogDevice } from '../lab/watchdog.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { type ClusterOptions, notHere, openCluster } from './cluster.ts';

/** Each machine has its own copies of these, under /run. */
const [agentPath, serverPath, pduPath] = ['/run/ocf/resource.d/lab/server', '/run/bin/server', '/run/ocf/fence_pdu'];

const serverAgent = `#!/bin/sh
state=/run/$OCF_RESOURCE_INSTANCE.state
case $1 in
meta-data) echo '<resource-agent name="server"><parameters/><actions/></resource-agent>' ;;
stop) rm -f "$state" ;;
start) [ -x ${serverPath} ] || exit 5; touch "$state" ;;
monitor) [ -x ${serverPath} ] || exit 5; [ -e "$state" ] || exit 7 ;;
esac
`;

/** A power switch with a password, whose list action reports the outlets in a shared file. */
const pduAgent = (lab: Lab): string => `#!/bin/sh
input=$(cat)
case "$* $input" in
*metadata*) ${root}/packages/stonith/agents/fence_netns -o metadata | sed 's,<actions>,&<action name="list"/>,'; exit ;;
esac
echo "$input" | grep -qx "password=$(cat ${lab.folder}/password)" && [ ! -e /run/no-route ] || { echo 'login failed' >&2; exit 1; }
echo "$input" | grep -qx action=list && exec cat ${lab.folder}/outlets
{ echo "$input" | grep -v ^password=; echo socket=${lab.power.socketPath}; } | ${root}/packages/stonith/agents/fence_netns
`;

const device = (parameters: string): string =>
  `primitive power stonith:fence_pdu params password=secret pcmk_reboot_action=off ${parameters} op monitor interval=1s`;
const delay = 'pcmk_delay_base="n2:5s"';
const services = `
primitive data ocf:systole:dummy
primitive web ocf:lab:server
group site data web
location home site 50: n1
property fencing-enabled=true
`;

type Step = string | ((lab: Lab) => Promise<unknown>);

interface WeakPoint {
  readonly name: string;
  readonly nodes: 2 | 3;
  readonly fencing?: string;
  readonly more?: string;
  readonly options?: ClusterOptions;
  /** A string is a command, run on n1. */
  readonly plant: readonly Step[];
  /** What the last command must print before it acts. */
  readonly warning?: RegExp;
  readonly line: RegExp;
  readonly fix: readonly Step[];
  /** The weak point does not make the loss of n1 fatal. */
  readonly isSurvived?: true;
}

const on = (node: string, script: string) => (lab: Lab) => lab.machine(node).run('sh', '-ec', script);
const write = (name: string, text: string) => (lab: Lab) => lab.file(name, text);
const unfenceable = /loss of n1[^\n]*: n1 cannot be fenced/;
const stranded = /loss of n1: [^\n]*web[^\n]* could not be recovered/;
const noQuorum = /loss of n1[^\n]*: n2 would have no quorum/;

const arbiter = new Machine('arbiter');
const withArbiter: ClusterOptions = {
  quorum: { device: { arbiter: ['10.77.0.240'] } },
  beforeDaemons: (lab) => startArbiter(lab, arbiter, '10.77.0.240'),
};
const withWatchdogs: ClusterOptions = {
  prepare: makeWatchdog(3),
  settings: { watchdog: watchdogDevice, watchdog_timeout: 3 },
  wire: (machine, lab) => armWatchdog(machine, 3, () => void lab().powerOff(machine.name)),
};
const watchdogFencing = 'property fencing-watchdog-timeout=8s';

let second: Network | undefined;
const withSecondNetwork: ClusterOptions = {
  beforeDaemons: async (lab) => {
    second = new Network('eth1', lab.network);
    for (const [index, machine] of [...lab.machines.values()].entries())
      await second.connect(machine, `10.8.0.${index + 1}/24`);
  },
};
const addLink = 'net link add n1=10.8.0.1 n2=10.8.0.2 n3=10.8.0.3 port=5406';

const restart = (node: string, edit: string) => async (lab: Lab) => {
  await lab.systole(node, '--wait', 'cluster', 'stop');
  await on(node, `sed -i '${edit}' ${join(lab.folder, node, 'systole.yaml')}`)(lab);
  lab.restartDaemon(node);
  await lab.settled(lab.nodes);
};

const weakPoints: readonly WeakPoint[] = [
  {
    name: 'a host list without n1',
    nodes: 3,
    fencing: device('pcmk_host_list=n1,n2,n3'),
    plant: ['resource param power set pcmk_host_list n2,n3'],
    warning: unfenceable,
    line: /n1 cannot be fenced.*\n.*add n1 to its pcmk_host_list/,
    fix: ['resource param power set pcmk_host_list n1,n2,n3'],
  },
  {
    name: 'a host map with a wrong port',
    nodes: 3,
    plant: ['resource param power set pcmk_host_map n1:n9;n2:n2;n3:n3'],
    line: /n1 cannot be fenced.*power does not know it.*\n.*pcmk_host_map/,
    fix: ['resource param power set pcmk_host_map n1:n1;n2:n2;n3:n3'],
  },
  {
    name: 'a dynamic list without n1',
    nodes: 3,
    plant: [write('outlets', 'n2\nn3\n'), 'resource param power set pcmk_list_retries 1'],
    line: /n1 cannot be fenced.*power does not know it/,
    fix: [write('outlets', 'n1\nn2\nn3\n'), 'resource param power set pcmk_list_retries 2'],
  },
  {
    name: 'a level with a device for other nodes',
    nodes: 3,
    more: 'primitive pdu stonith:fence_pdu params password=secret pcmk_host_list=n2',
    plant: ['configure fencing_topology n1: power,pdu'],
    warning: unfenceable,
    line: /level uses pdu.*\n.*use a device of n1 in its level/,
    fix: [
      'resource param pdu set pcmk_host_list n1',
      'configure delete fencing_topology',
      'resource param pdu set pcmk_host_list n2',
    ],
  },
  {
    name: 'a stopped fence device',
    nodes: 3,
    plant: ['resource stop power'],
    warning: unfenceable,
    line: /power is stopped.*\n.*systole resource start power/,
    fix: ['resource start power'],
  },
  {
    name: 'a fence device that is banned from the other node',
    nodes: 2,
    plant: ['resource ban power n2'],
    warning: unfenceable,
    line: /power is banned from n2/,
    fix: ['resource clear power'],
  },
  {
    name: 'a changed password of the fence device',
    nodes: 3,
    plant: [write('password', 'other')],
    line: /power has failed on.*\n.*resource cleanup power/,
    fix: [write('password', 'secret'), 'resource cleanup power'],
  },
  {
    name: 'a fence device that the other node cannot reach',
    nodes: 2,
    more: 'location power-home power 50: n2',
    plant: [on('n2', 'touch /run/no-route')],
    line: /n1 cannot be fenced.*power has failed on n2/,
    fix: [on('n2', 'rm /run/no-route'), 'resource cleanup power'],
  },
  {
    name: 'a fence agent that was removed',
    nodes: 2,
    more: 'location power-home power 50: n1',
    plant: [on('n2', `mv ${pduPath} /run/aside`)],
    line: /fence_pdu is not installed on n2/,
    fix: [on('n2', `mv /run/aside ${pduPath}`)],
  },
  {
    name: 'disabled fencing',
    nodes: 3,
    plant: ['--force configure property fencing-enabled=false'],
    warning: /fencing is disabled/,
    line: /but fencing is disabled.*\n.*fencing-enabled=true/,
    fix: ['configure property fencing-enabled=true'],
    isSurvived: true,
  },
  {
    name: 'a node without a watchdog',
    nodes: 3,
    fencing: watchdogFencing,
    options: withWatchdogs,
    plant: [restart('n1', 's/^  "watchdog/#&/')],
    line: /n1 cannot be fenced.*has no watchdog/,
    fix: [restart('n1', 's/^#//'), 'stonith verify'],
  },
  {
    name: 'a watchdog that is too slow',
    nodes: 3,
    fencing: watchdogFencing,
    options: withWatchdogs,
    plant: ['--force configure property fencing-watchdog-timeout=2s'],
    warning: unfenceable,
    line: /cannot be fenced.*its timeout is 3 s/,
    fix: [`configure ${watchdogFencing}`],
  },
  {
    name: 'the other node in standby',
    nodes: 2,
    plant: ['node standby n2'],
    warning: stranded,
    line: /n2 is in standby\).*\n.*systole node online n2/,
    fix: ['node online n2'],
  },
  {
    name: 'the other node in maintenance',
    nodes: 2,
    plant: ['node maintenance n2'],
    warning: stranded,
    line: /could not be recovered.*\n.*systole node ready n2/,
    fix: ['node ready n2'],
  },
  {
    name: 'a resource that is not managed',
    nodes: 2,
    plant: ['resource unmanage site'],
    warning: stranded,
    line: /could not be recovered.*\n.*systole resource manage site/,
    fix: ['resource manage site'],
  },
  {
    name: 'a ban of a group',
    nodes: 2,
    plant: ['resource ban site n2'],
    warning: stranded,
    line: /cli-ban-site-on-n2.*\n.*systole resource clear site/,
    fix: ['resource clear site'],
  },
  {
    name: 'a fail count at the threshold',
    nodes: 2,
    more: 'rsc_defaults migration-threshold=2',
    plant: ['resource failcount web set n2 2'],
    line: /fail count on n2 is 2.*\n.*systole resource cleanup web/,
    fix: ['resource cleanup web'],
  },
  {
    name: 'too little capacity',
    nodes: 2,
    more: 'property placement-strategy=utilization',
    plant: [
      'node utilization n1 set cpu 4',
      'node utilization n2 set cpu 4',
      'resource utilization web set cpu 2',
      'node utilization n2 set cpu 1',
    ],
    warning: stranded,
    line: /not enough free capacity on n2.*\n.*add capacity/,
    fix: ['node utilization n2 set cpu 4'],
  },
  {
    name: 'an anti-colocation that leaves no room',
    nodes: 2,
    more: 'primitive batch ocf:systole:dummy\nlocation batch-home batch 50: n2',
    plant: ['configure colocation apart -inf: site batch'],
    warning: stranded,
    line: /colocation apart.*\n.*constraint apart/,
    fix: ['configure delete apart'],
  },
  {
    name: 'an agent that was removed after the probe',
    nodes: 2,
    plant: [on('n2', `mv ${agentPath} /run/aside`)],
    line: /ocf:lab:server is not installed on n2/,
    fix: [on('n2', `mv /run/aside ${agentPath}`)],
  },
  {
    name: 'a program that was removed after the probe',
    nodes: 2,
    plant: [on('n2', `mv ${serverPath} /run/aside`)],
    line: /\/run\/bin\/server is not installed on n2/,
    fix: [on('n2', `mv /run/aside ${serverPath}`)],
  },
  {
    name: 'a program that the probe misses',
    nodes: 2,
    plant: [on('n2', `mv ${serverPath} /run/aside`), 'resource refresh web n2'],
    line: /not installed on n2/,
    fix: [on('n2', `mv /run/aside ${serverPath}`), 'resource refresh web n2'],
  },
  {
    name: 'two nodes without two-node mode',
    nodes: 2,
    plant: ['quorum set two_node off'],
    warning: noQuorum,
    line: /no quorum.*\n.*two_node auto/,
    fix: ['quorum set two_node auto'],
  },
  {
    name: 'two-node mode without a fencing delay',
    nodes: 2,
    plant: ['resource param power delete pcmk_delay_base'],
    warning: /fence each other at the same time/,
    line: /but in a split brain.*\n.*pcmk_delay_base/,
    fix: ['resource param power set pcmk_delay_base n2:5s'],
    isSurvived: true,
  },
  {
    name: 'an unreachable arbiter',
    nodes: 2,
    options: withArbiter,
    plant: [(lab) => lab.network.cut('arbiter')],
    line: /no quorum without the vote of the arbiter.*\n.*make the arbiter reachable/,
    fix: [(lab) => lab.network.mend('arbiter')],
  },
  {
    name: 'an arbiter that only n1 reaches',
    nodes: 2,
    options: withArbiter,
    plant: [(lab) => lab.network.block('n2', 'arbiter')],
    line: /loss of n1: n2 would have no quorum.*\n.*usable from n2/,
    fix: [(lab) => lab.network.unblock()],
  },
  {
    name: 'a removed arbiter',
    nodes: 2,
    options: withArbiter,
    plant: ['quorum device remove'],
    warning: noQuorum,
    line: noQuorum,
    fix: ['quorum device add arbiter 10.77.0.240'],
  },
  {
    name: 'an unreadable witness disk',
    nodes: 2,
    options: {
      quorum: { device: { disk: '../witness' } },
      beforeDaemons: async (lab) => truncate(await lab.file('witness', ''), 4 << 20),
    },
    plant: [(lab) => truncate(join(lab.folder, 'witness'), 0)],
    line: /without the vote of the disk witness/,
    fix: [(lab) => truncate(join(lab.folder, 'witness'), 4 << 20), makeWitness],
  },
  {
    name: 'a link that is down between two other nodes',
    nodes: 3,
    options: withSecondNetwork,
    plant: [async () => second?.block('n2', 'n3')],
    line: /but link 1 is down between n2 and n3.*\n.*repair link 1/,
    fix: [async () => second?.unblock()],
    isSurvived: true,
  },
  {
    name: 'an offline node',
    nodes: 3,
    plant: [(lab) => lab.systole('n3', '--wait', 'cluster', 'stop')],
    line: /no quorum, because n3 is offline.*\n.*bring n3 back online/,
    fix: [async (lab) => lab.restartDaemon('n3')],
  },
  {
    name: 'a node without a vote',
    nodes: 3,
    options: { quorum: {} },
    plant: ['quorum votes n3=0'],
    warning: /loss of n1: n2, n3 would have no quorum/,
    line: /n3 has 0 votes.*\n.*systole quorum votes n3=1/,
    fix: ['quorum votes n3=1'],
  },
  {
    name: 'several at once',
    nodes: 2,
    more: 'primitive mail ocf:systole:dummy\nlocation mail-home mail 50: n1',
    plant: ['resource ban mail n2', on('n2', `mv ${agentPath} /run/aside`), 'resource stop power'],
    line: /^(?=.*resource start power)(?=.*resource clear mail)(?=.*install ocf:lab:server on n2)/s,
    fix: ['resource clear mail', on('n2', `mv /run/aside ${agentPath}`), 'resource start power'],
  },
];

function makeWitness(lab: Lab): Promise<string> {
  return lab
    .machine('n1')
    .run(labProgram('systoled'), '--config', join(lab.folder, 'n1/systole.yaml'), '--make-witness');
}

async function install(lab: Lab): Promise<void> {
  await lab.file('password', 'secret');
  await lab.file('outlets', 'n1\nn2\nn3\n');
  for (const { pid } of lab.machines.values()) {
    for (const [path, text] of [
      [agentPath, serverAgent],
      [serverPath, '#!/bin/sh\n'],
      [pduPath, pduAgent(lab)],
    ] as const) {
      const target = `/proc/${pid}/root${path}`;
      await mkdir(dirname(target), { recursive: true });
      await writeFile(target, text, { mode: 0o755 });
    }
  }
}

/** Returns what the last command printed on standard error. */
async function perform(lab: Lab, steps: readonly Step[]): Promise<string> {
  let warnings = '';
  for (const step of steps) {
    if (typeof step !== 'string') await step(lab);
    else {
      const { code, stderr } = await lab.trySystole('n1', ['--wait', ...step.split(' ')]);
      expect(code, `${step}: ${stderr}`).toBe(0);
      warnings = stderr;
    }
  }
  return warnings;
}

async function untilStatus(lab: Lab, nodes: readonly string[], expected: RegExp): Promise<void> {
  for (const node of nodes) {
    const status = async (): Promise<string> => (await lab.trySystole(node, ['status'])).stdout;
    await expect.poll(status, { timeout: 20_000, interval: 500 }).toMatch(expected);
  }
}

/** Waits until the cluster has done all that it can about the loss of n1. */
async function isRecovered(lab: Lab): Promise<boolean> {
  const { resources } = await lab.until(
    'the loss of n1 is handled',
    async () => {
      const report = await lab.ask<StatusReport>('n2', 'GET', '/v1/status');
      const lost = report.nodes.find(({ name }) => name === 'n1');
      const isBlocked = report.fencing.some(({ state }) => state === 'failed');
      const isDone = lost?.unclean !== true && report.transition.state === 'idle';
      return lost?.state === 'offline' && (report.quorum.state === 'lost' || isBlocked || isDone) ? report : undefined;
    },
    60_000,
  );
  return resources.some(({ id, role, nodes }) => id === 'web' && role === 'Started' && !nodes.includes('n1'));
}

describe('status names', skipIf(notHere), () => {
  test.for(weakPoints)(
    '$name',
    async ({ nodes: count, fencing, more = '', options, plant, warning, line, fix, isSurvived = false }) => {
      const nodes = ['n1', 'n2', 'n3'].slice(0, count);
      await using cluster = await openCluster(
        [fencing ?? device(count === 2 ? delay : ''), services, more].join('\n'),
        {
          nodes,
          agents: ['/run/ocf'],
          quorum: { two_node: 'auto' },
          ...options,
          beforeDaemons: async (lab) => {
            await install(lab);
            await options?.beforeDaemons?.(lab);
          },
        },
      );
      await using _arbiter = { [Symbol.asyncDispose]: () => arbiter.powerOff() };
      const { lab } = cluster;
      await cluster.runsOn('web');
      if (options === withSecondNetwork) await perform(lab, [addLink]);
      if (fix.includes(makeWitness)) await makeWitness(lab);
      const healthy = /^Survives the loss of any one node\.$/m;
      await untilStatus(lab, ['n1'], healthy);

      const warnings = await perform(lab, plant);
      expect(warnings).toMatch(warning ?? /^/);
      await untilStatus(lab, ['n1', 'n2'], line);
      await perform(lab, fix);
      await untilStatus(lab, ['n1'], healthy);

      await cluster.runsOn('web', 'n1', 'n2');
      await perform(lab, plant);
      await untilStatus(lab, ['n1'], line);
      await lab.powerOff('n1');
      expect(await isRecovered(lab)).toBe(isSurvived);
    },
  );
});

describe('on machines with systemd', skipIf(notHere, needs('/lib/systemd/systemd').unmet), () => {
  test(
    'status names missing and enabled units, and cluster start explains a failure',
    { timeout: 240_000 },
    async () => {
      await using machines = await openInstalledMachines(await buildDebianPackage(), ['n1', 'n2']);
      const sh = async (node: string, script: string): Promise<string> => (await machines.sh(node, script)).stdout;
      const statusShows = async (expected: RegExp): Promise<void> => {
        await expect.poll(() => sh('n1', 'systole status'), { timeout: 20_000, interval: 500 }).toMatch(expected);
      };
      const unit = '/etc/systemd/system/app.service';
      const installUnit = `cp /usr/bin/sleep /usr/local/bin/app
      printf '[Service]\\nExecStart=/usr/local/bin/app 1d\\n[Install]\\nWantedBy=multi-user.target\\n' >${unit}
      systemctl daemon-reload`;

      expect(await sh('n1', 'systole cluster start')).toContain('run systole cluster init');
      await sh('n1', 'systemctl stop systoled');
      const printed = await sh('n1', 'systole cluster init --name demo --address 10.77.0.1 --nodes n1,n2 --two-node');
      await sh('n2', `systole cluster join ${/systole1\.\S+/.exec(printed)?.[0]} --address 10.77.0.2`);
      await sh('n1', 'cp /etc/systole/systole.yaml /run/good.yaml; echo "timing: fast" >>/etc/systole/systole.yaml');
      expect(await sh('n1', 'systole cluster start')).toMatch(/failed to start:\n.*timing/);
      await expect
        .poll(() => sh('n1', 'systemctl show --value -p ActiveState systoled'), { timeout: 20_000 })
        .toBe('failed\n');
      await sh('n1', 'cp /run/good.yaml /etc/systole/systole.yaml');
      expect(await sh('n1', 'systemctl start systoled')).toContain('failed'); // the start limit
      for (const node of ['n1', 'n2'])
        expect(
          await machines.sh(node, `ln -s /usr/bin/true /usr/sbin/fence_true; ${installUnit}; systole cluster start`),
        ).toMatchObject({ code: 0 });
      await sh(
        'n1',
        `systole cluster enable; systole cluster wait_for_startup
      printf '%s\\n' 'primitive app systemd:app meta prevent-external-start=false' 'location home app 50: n1' \\
        'primitive power stonith:fence_true params pcmk_host_list=n1,n2 pcmk_delay_base=n1:15s' |
        systole --wait --force configure load update -`,
      );

      const healthy = /^Survives the loss of any one node\.$/m;
      await statusShows(/the daemon is not enabled at boot on n2/);
      for (const [plant, line, fix] of [
        [
          'systole cluster enable; systemctl enable app',
          /app.service is enabled at boot on n2/,
          'systemctl disable app',
        ],
        ['rm /usr/local/bin/app', /loss of n1: .*\/usr\/local\/bin\/app is not installed on n2/, installUnit],
        [
          `rm ${unit}; systemctl mask app`,
          /loss of n1: .*app.service is masked on n2/,
          `systemctl unmask app; ${installUnit}`,
        ],
        [`rm ${unit}`, /loss of n1: .*app.service is not installed on n2/, installUnit],
      ] as const) {
        await sh('n2', plant);
        await statusShows(line);
        await sh('n2', fix);
        await statusShows(healthy);
      }
    },
  );
});
