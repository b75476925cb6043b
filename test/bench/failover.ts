/**
 * Measures the downtime after a machine failure, compared with Pacemaker: `npm run bench -- failover [--trials 10]
 * [--only crash,hang,partition] [--profile lan] [--heartbeat MS] [--suspect MS] [--agent ocf:heartbeat:IPaddr2]
 * [--nodes 3] [--services 0] [--unhealthy 0] [--alone] [--against FOLDER] [--steps]`, as root.
 *
 * Built daemons run in namespaces and fence through the lab's power switch. The measured service is an IP address that
 * a client pings every 5 ms. Downtime runs from the fault until another machine responds. `--steps` breaks it down into
 * phases. `--services` adds that many `ocf:heartbeat:Dummy` resources, which the cluster spreads over the nodes.
 * `--unhealthy` adds a contender with that many further services, whose health check has failed on every node.
 * `--against` adds the programs of another `dist/bin` directory as a contender.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import { chosen, sideBySide } from '../lab/figures.ts';
import { hasAddress, Pings } from '../lab/floating-address.ts';
import { type Manager, managers, prepareForBoth, systole } from '../lab/managers.ts';
import { stepsBetween } from '../lab/steps.ts';
import { timingFlags, timingOf } from '../lab/timing.ts';
import { buildPrograms } from '../support/build.ts';

const ADDRESS = '10.77.0.100';
const FENCED_MAX_MS = 60_000;
const UNHEALTHY_MAX_MS = 600_000;

const dummy = (index: number): string => `primitive r${index} ocf:heartbeat:Dummy op monitor interval=10s`;

const configuration = (lab: Lab, agent: string, services: number): string => `
primitive power stonith:fence_netns params socket=${lab.power.socketPath} pcmk_host_list="${lab.nodes.join(' ')}" op monitor interval=60s
primitive address ${agent} params ip=${ADDRESS} cidr_netmask=24 op monitor interval=10s timeout=20s
rsc_defaults resource-stickiness=100
property stonith-enabled=true stonith-action=off
${Array.from({ length: services }, (_, index) => dummy(index)).join('\n')}
`;

/** Self-healing keeps the last copy of each running. The short timeout only saves time until they have tried all nodes. */
const unhealthyServices = (count: number): string =>
  Array.from(
    { length: count },
    (_, index) =>
      `primitive unhealthy${index} ocf:heartbeat:Dummy meta self-healing=true health-check=false ` +
      'op start timeout=3s op monitor interval=30s',
  ).join('\n');

async function untilAllUnhealthy(lab: Lab, count: number): Promise<void> {
  const hasSettled = async (): Promise<boolean> => {
    const status = await lab.status(lab.nodes[0] ?? '');
    const unhealthy = status?.degraded?.filter(({ healthCheck }) => healthCheck === 'unhealthy');
    return status?.transition.state === 'idle' && unhealthy?.length === count;
  };
  await lab.until(`${count} services are running but unhealthy`, hasSettled, UNHEALTHY_MAX_MS, 2000);
}

/** Injects the fault, and returns the time at which it took effect. */
type Fault = (lab: Lab, node: string, manager: Manager) => Promise<number>;

const partition: Fault = (lab, node) => lab.network.cut(node).then(Date.now);

const faults: Readonly<Record<string, Fault>> = {
  crash: async (lab, node, manager) => {
    // Cut the cable first: the kernel keeps responding for a namespace for a while after its last process has exited.
    const at = await partition(lab, node, manager);
    await lab.powerOff(node);
    return at;
  },
  hang: (lab, node, { processes }) => lab.machine(node).run('pkill', '-STOP', '-f', processes.source).then(Date.now),
  partition,
};

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      trials: { type: 'string', default: '10' },
      only: { type: 'string' },
      ...timingFlags,
      agent: { type: 'string' },
      nodes: { type: 'string', default: '3' },
      services: { type: 'string', default: '0' },
      unhealthy: { type: 'string', default: '0' },
      alone: { type: 'boolean', default: false },
      against: { type: 'string' },
      steps: { type: 'boolean', default: false },
    },
  });
  const wanted = chosen(faults, values.only);
  const built = await buildPrograms();
  const measure = async (
    manager: Manager,
    fault: Fault,
    programs = built,
    unhealthy = 0,
  ): Promise<readonly number[]> => {
    const lab = await Lab.open({
      nodes: Array.from({ length: Number(values.nodes) }, (_, index) => `n${index + 1}`),
      programs,
      prepare: prepareForBoth,
      timing: timingOf(values),
    });
    try {
      await manager.start(lab);
      await manager.load(lab, configuration(lab, values.agent ?? manager.addressAgent, Number(values.services)));
      if (unhealthy > 0) await manager.load(lab, unhealthyServices(unhealthy));
      const pings = new Pings(lab, ADDRESS);
      const times: number[] = [];
      for (let trial = 0; trial < Number(values.trials); trial += 1) {
        if (unhealthy > 0) await untilAllUnhealthy(lab, unhealthy);
        await sleep(2000 + Math.random() * 500); // let the JIT warm up, and randomize the heartbeat phase
        await pings.answered(Date.now());
        const victim = await holder(lab);
        const since = await fault(lab, victim, manager);
        const back = await pings.answered(await takenOver(lab, victim));
        times.push(back - since);
        if (values.steps) console.log(stepsBetween(lab, since, back).join('\n'));
        if (trial + 1 < Number(values.trials)) await manager.bringBack(lab, victim);
      }
      return times;
    } finally {
      await lab.close();
    }
  };
  console.log(`${os.cpus().length} cores; milliseconds, median (min–max)`);
  for (const [name, fault] of wanted) {
    const found: [string, readonly number[]][] = [];
    for (const manager of managers(values.alone)) found.push([manager.name, await measure(manager, fault)]);
    const unhealthy = Number(values.unhealthy);
    if (unhealthy > 0) found.push([`with ${unhealthy} unhealthy`, await measure(systole, fault, built, unhealthy)]);
    if (values.against !== undefined) found.push([values.against, await measure(systole, fault, values.against)]);
    console.log(`${name}: ${sideBySide(found)}; load ${os.loadavg()[0]?.toFixed(1)}`);
  }
}

const holder = (lab: Lab): Promise<string> =>
  until('a node has the address', () => lab.nodes.find((node) => hasAddress(lab, node, ADDRESS)));

/**
 * Returns when another machine was seen with the address. Pings are not enough, because a hung machine responds until
 * it is off.
 */
async function takenOver(lab: Lab, victim: string): Promise<number> {
  const isElsewhere = (): boolean => lab.nodes.some((node) => node !== victim && hasAddress(lab, node, ADDRESS));
  await lab.until('another node has the address', isElsewhere, FENCED_MAX_MS, 3);
  return Date.now();
}
