/**
 * Compares how long the services take to start on one node. Each contender is a pair of machines with an instant fence
 * device. The machine with all services loses power, and a client waits until the other has answered at every address. The
 * reference is one `systemctl start` of the same units, which adds no addresses. The contenders take turns.
 */
import os from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { sleep, until } from '../../lab/command.ts';
import { sideBySide } from '../../lab/figures.ts';
import { PowerSwitch } from '../../lab/power-switch.ts';
import { processesOfMachine, sendSignal } from '../../lab/processes.ts';
import { cgroupMs } from '../../lab/spent.ts';
import { SystemdCluster } from '../../lab/systemd-cluster.ts';
import type { SystemdMachine } from '../../lab/systemd-machine.ts';
import type { Contender, Settings } from './contenders.ts';
import { installUnits, namesOf, type Service, servicesUpTo } from './units.ts';

const recoveryMaxMs = 240_000;
/** A pause before each trial, for the work that follows a change of the configuration or the membership. */
const quietMs = 3000;

interface Trial {
  /** The milliseconds until all services have answered: from the power cut, and from the fencing confirmation. */
  readonly outageMs?: number;
  readonly startMs: number;
  /** The node's CPU time during `startMs`. */
  readonly cpuMs: number;
}

interface Site {
  readonly name: string;
  readonly prepare: (services: readonly Service[]) => Promise<void>;
  readonly trial: (services: readonly Service[]) => Promise<Trial>;
}

interface Moment {
  readonly at: number;
  readonly cpuMs: number;
}

const momentOf = ({ lab }: SystemdCluster, node: string): Moment => ({
  at: Date.now(),
  cpuMs: cgroupMs(lab.machine(node)),
});

/** Starts the client, runs `act`, and returns the moment at which the node has answered at all URLs. */
async function answered(
  cluster: SystemdCluster,
  node: string,
  urls: readonly string[],
  act: () => Promise<unknown>,
): Promise<Moment> {
  let isReady = false;
  let moment: Moment | undefined;
  const command = [process.execPath, join(import.meta.dirname, 'client.ts'), node, ...urls];
  await using _client = cluster.lab.client.startScoped(command, (line) => {
    if (line === 'ready') isReady = true;
    else moment = { ...momentOf(cluster, node), at: Number(line) };
  });
  await until('the client is ready', () => isReady);
  await sleep(quietMs);
  await act();
  return await until(`${node} answers for all services`, () => moment, recoveryMaxMs);
}

function plainStart(cluster: SystemdCluster): Site {
  const systemctl = (verb: string, services: readonly Service[]): Promise<string> =>
    cluster.lab.machine('n1').run('systemctl', verb, ...namesOf(services));
  return {
    name: 'systemctl start',
    prepare: () => Promise.resolve(),
    trial: async (services) => {
      const urls = services.map(({ port }) => `http://${cluster.lab.address('n1')}:${port}/`);
      let start = momentOf(cluster, 'n1');
      const end = await answered(cluster, 'n1', urls, () => {
        start = momentOf(cluster, 'n1');
        return systemctl('start', services);
      });
      await systemctl('stop', services);
      return { startMs: end.at - start.at, cpuMs: end.cpuMs - start.cpuMs };
    },
  };
}

async function fencedPair(
  stack: AsyncDisposableStack,
  cluster: SystemdCluster,
  { name, managerOf }: Contender,
  showsSteps: boolean,
): Promise<Site> {
  const { lab } = cluster;
  const manager = managerOf(cluster, 'no-data');
  const { fencing } = manager;
  if (fencing === undefined) throw new Error(`${name} does not fence`);
  let [active, standby] = ['n1', 'n2'];
  let fenced: Moment | undefined;
  /** Fencing is confirmed when the switch first reports that the machine is off, whatever the command. */
  const isOn = (node: string): boolean => {
    if (!lab.machine(node).isOn) fenced ??= momentOf(cluster, standby);
    return lab.machine(node).isOn;
  };
  // The machines cannot reach the socket of the lab's own switch.
  const power = new PowerSwitch(join(cluster.machines.shared, 'power.sock'), {
    off: async (node) => {
      await lab.powerOff(node);
      isOn(node);
    },
    on: (node) => lab.switchOn(node),
    isOn,
    has: (node) => lab.machines.has(node),
  });
  await power.open();
  stack.defer(() => power.close());
  await manager.start();
  await fencing.load(`primitive power stonith:fence_netns params socket=${power.socketPath} pcmk_host_list="n1 n2" op monitor interval=60s
property stonith-enabled=true stonith-action=off`);
  const bringBack = async (): Promise<void> => {
    if (lab.machine(standby).isOn) return;
    await lab.switchOn(standby);
    await (lab.machine(standby) as SystemdMachine).hasBooted();
    await fencing.rejoin(standby, active);
  };
  return {
    name,
    prepare: async (services) => {
      await bringBack();
      await fencing.setStandby(standby, true);
      await manager.run(services, true);
      await fencing.setStandby(standby, false);
    },
    trial: async (services) => {
      await bringBack();
      const urls = services.map(({ address, port }) => `http://${address}:${port}/`);
      let cutAt = 0;
      const end = await answered(cluster, standby, urls, () => {
        [fenced, cutAt] = [undefined, Date.now()];
        // Otherwise one process could notice the death of another, and leave the cluster gracefully.
        for (const pid of processesOfMachine(lab.machine(active).pid)) sendSignal(pid, 'SIGSTOP');
        return lab.powerOff(active);
      });
      if (fenced === undefined) throw new Error(`${name} started the services without fencing ${active}`);
      [active, standby] = [standby, active];
      if (showsSteps) {
        console.error(`${name}: power cut at ${cutAt / 1000}, fencing at ${fenced.at / 1000}, end at ${end.at / 1000}`);
        console.error(await cluster.sh(active, `journalctl -q -o short-unix --since @${Math.floor(cutAt / 1000)}`));
      }
      return { outageMs: end.at - cutAt, startMs: end.at - fenced.at, cpuMs: end.cpuMs - fenced.cpuMs };
    },
  };
}

export async function compareFailovers(
  contenders: readonly Contender[],
  debianPackage: string,
  { sizes, rounds, showsSteps }: Settings,
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const open = async (installed: string, nodes: readonly string[]): Promise<SystemdCluster> => {
    const cluster = stack.use(await SystemdCluster.open(installed, nodes, { firmwareS: 0 }));
    await installUnits(cluster, servicesUpTo(Math.max(...sizes)));
    return cluster;
  };
  const sites: Site[] = [];
  for (const one of contenders.filter(({ fences }) => fences))
    sites.push(await fencedPair(stack, await open(one.debianPackage, ['n1', 'n2']), one, showsSteps));
  sites.push(plainStart(await open(debianPackage, ['n1'])));

  for (const size of sizes.filter((one) => one > 0)) {
    const services = servicesUpTo(size);
    const results = sites.map((site) => ({ site, trials: [] as Trial[] }));
    await Promise.all(sites.map((site) => site.prepare(services)));
    for (let round = 0; round < rounds; round++) {
      for (const { site, trials } of results) {
        trials.push(await site.trial(services));
        console.error(`  ${site.name}: ${trials.at(-1)?.startMs} ms, load ${os.loadavg()[0]?.toFixed(1)}`);
      }
    }
    const print = (title: string, figure: keyof Trial): void => {
      const named = results.map(({ site, trials }) => [site.name, trials.flatMap((one) => one[figure] ?? [])] as const);
      console.log(`  ${title}: ${sideBySide(named.filter(([, figures]) => figures.length > 0))}`);
    };
    console.log(`Failover of ${size} services`);
    print('From the power cut, ms', 'outageMs');
    print('From fencing, ms', 'startMs');
    print("The node's CPU time from fencing, ms", 'cpuMs');
  }
}
