/**
 * How long a service is away after its machine has failed, beside Pacemaker:
 * `npm run bench -- failover [--trials 10] [--only crash,hang,partition] [--profile lan] [--heartbeat MS] [--suspect MS] [--agent ocf:heartbeat:IPaddr2] [--alone] [--steps]`, root.
 *
 * Three built daemons in namespaces, fencing by the lab's power switch, an address as the service, a client that asks for it every
 * 5 ms. The time counts from the fault until another machine answers. `--steps`: what that time is made of.
 */
import { readFileSync } from 'node:fs';
import os from 'node:os';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import { chosen, sideBySide } from '../lab/figures.ts';
import { type Manager, managers, prepareForBoth } from '../lab/managers.ts';
import { stepsBetween } from '../lab/steps.ts';
import { timingFlags, timingOf } from '../lab/timing.ts';
import { buildPrograms } from '../support/build.ts';

const NODES = ['n1', 'n2', 'n3'];
const ADDRESS = '10.77.0.100';
const FENCED_MAX_MS = 60_000;

const configuration = (socket: string, agent: string): string => `
primitive power stonith:fence_netns params socket=${socket} pcmk_host_list="${NODES.join(' ')}" op monitor interval=60s
primitive address ${agent} params ip=${ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=10s timeout=20s meta resource-stickiness=100
property stonith-enabled=true stonith-action=off
`;

/** Answers with when it took effect. */
type Fault = (lab: Lab, node: string, manager: Manager) => Promise<number>;

const partition: Fault = (lab, node) => lab.network.cut(node).then(Date.now);

const faults: Readonly<Record<string, Fault>> = {
  crash: async (lab, node, manager) => {
    // The cable first: a namespace's kernel goes on answering for a while after its last process is gone.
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
      alone: { type: 'boolean', default: false },
      steps: { type: 'boolean', default: false },
    },
  });
  const wanted = chosen(faults, values.only);
  const programs = await buildPrograms();
  const measure = async (manager: Manager, fault: Fault): Promise<readonly number[]> => {
    const lab = await Lab.open({
      nodes: NODES,
      programs,
      prepare: prepareForBoth,
      timing: timingOf(values),
    });
    try {
      await manager.start(lab);
      await manager.load(lab, configuration(lab.power.socketPath, values.agent ?? manager.addressAgent));
      const pings = new Pings(lab);
      const times: number[] = [];
      for (let trial = 0; trial < Number(values.trials); trial += 1) {
        await sleep(2000 + Math.random() * 500); // engines have warmed up, and heartbeats have no fixed phase
        await pings.answered(Date.now());
        const victim = await holder(lab);
        const since = await fault(lab, victim, manager);
        const back = await pings.answered(await takenOver(lab, victim));
        times.push(back - since);
        if (values.steps) console.log(stepsBetween(lab, since, back).join('\n'));
        await manager.bringBack(lab, victim);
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
    console.log(`${name}: ${sideBySide(found)}; load ${os.loadavg()[0]?.toFixed(1)}`);
  }
}

/** By the routes of its kernel: to start a program in each machine would disturb what is measured. */
function hasAddress(lab: Lab, node: string): boolean {
  return readFileSync(`/proc/${lab.machine(node).pid}/net/fib_trie`, 'latin1').includes(`${ADDRESS}\n`);
}

const holder = (lab: Lab): Promise<string> =>
  until('a node has the address', () => NODES.find((node) => hasAddress(lab, node)));

/** When another machine was seen to have the address: until it is off, one that hangs answers too. */
async function takenOver(lab: Lab, victim: string): Promise<number> {
  const isElsewhere = (): boolean => NODES.some((node) => node !== victim && hasAddress(lab, node));
  await lab.until('another node has the address', isElsewhere, FENCED_MAX_MS, 3);
  return Date.now();
}

/** A client in the lab that asks for the address every 5 ms. */
class Pings {
  readonly #seen: number[] = [];

  constructor(lab: Lab) {
    lab.client.start(['ping', '-D', '-n', '-i', '0.005', '-W', '1', ADDRESS], (line) => {
      const at = /^\[(\d+\.\d+)\] \d+ bytes from/u.exec(line)?.[1];
      if (at !== undefined) this.#seen.push(Number(at) * 1000);
    });
  }

  /** When the first answer from `since` on came. */
  async answered(since: number): Promise<number> {
    return Math.round(await until('the address answers', () => this.#seen.find((at) => at >= since), 60_000, 5));
  }
}
