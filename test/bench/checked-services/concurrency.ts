/** Measures whether unrelated work delays a failover or a deploy, on two machines with stateless services. The peers have neither. */
import { join } from 'node:path';
import process from 'node:process';
import { sleep, until } from '../../lab/command.ts';
import { sideBySide, spread } from '../../lab/figures.ts';
import type { Answer } from '../../lab/probe.ts';
import { SystemdCluster } from '../../lab/systemd-cluster.ts';
import type { Contender, Settings } from './contenders.ts';
import { installUnits, type Service, servicesUpTo } from './units.ts';

const pollingClients = 100;
const requestEveryMs = 5;
const recoveryMaxMs = 60_000;
const settleMs = 240_000;
/** A pause before each kill, for the work that follows the previous one. */
const quietMs = 2000;

type Trial = (cluster: SystemdCluster, services: readonly Service[]) => Promise<void>;

async function forEachSize(contenders: readonly Contender[], { sizes }: Settings, trial: Trial): Promise<void> {
  for (const { name, debianPackage, managerOf } of contenders.filter(({ isSystole }) => isSystole)) {
    await using cluster = await SystemdCluster.open(debianPackage);
    await installUnits(cluster, servicesUpTo(Math.max(...sizes)));
    const manager = managerOf(cluster, 'stateless');
    await manager.start();
    for (const size of sizes.filter((one) => one > 0)) {
      await manager.run(servicesUpTo(size), true);
      console.log(`${name} with ${size} services`);
      await trial(cluster, servicesUpTo(size));
    }
  }
}

/** Kills the server on the node with the address. Returns the milliseconds until the other node has answered. */
async function outageMs(cluster: SystemdCluster, { name, address, port }: Service): Promise<number> {
  const { lab } = cluster;
  const answers: Answer[] = [];
  const probe = [join(import.meta.dirname, '../../lab/probe.ts'), `http://${address}:${port}/`, `${requestEveryMs}`];
  await using _client = lab.client.startScoped([process.execPath, ...probe], (line) =>
    answers.push(JSON.parse(line) as Answer),
  );
  const holder = await until(`${name} answers`, () => answers.find(({ from }) => from !== undefined)?.from);
  await sleep(quietMs);
  await lab.machine(holder).run('systemctl', 'kill', '--signal=KILL', name);
  const isElsewhere = ({ from }: Answer): boolean => from !== undefined && from !== holder;
  const first = await until(`${name} has moved`, () => answers.find(isElsewhere), recoveryMaxMs);
  return first.answered - Math.max(...answers.filter(({ from }) => from === holder).map(({ answered }) => answered));
}

/** The clients poll the DC, which plans the failover. */
export const compareWithPolling = (contenders: readonly Contender[], _package: string, settings: Settings) =>
  forEachSize(contenders, settings, async (cluster, services) => {
    const { dc } = JSON.parse(await cluster.sh('n1', 'systole --json status')) as { readonly dc: string };
    const quiet: number[] = [];
    const polled: number[] = [];
    const responsesPerS: number[] = [];
    const whilePolling = async (service: Service): Promise<number> => {
      let responses = 0;
      const command = [process.execPath, join(import.meta.dirname, 'pollers.ts'), `${pollingClients}`];
      await using _pollers = cluster.lab.machine(dc).startScoped(command, () => (responses += 1));
      await until('the clients receive the status', () => responses >= pollingClients);
      const [before, begin] = [responses, performance.now()];
      const ms = await outageMs(cluster, service);
      responsesPerS.push((1000 * (responses - before)) / (performance.now() - begin));
      return ms;
    };
    const recover = async ({ name }: Service): Promise<void> => {
      await cluster.sh('n1', `systole --wait resource cleanup ${name}`);
      await cluster.lab.settled(cluster.nodes, settleMs);
    };
    for (let round = 0; round < settings.rounds; round++) {
      // The address moves with each kill, so the order alternates in order to measure both directions.
      const service = services[round % services.length] as Service;
      for (const isPolled of round % 2 === 0 ? [false, true] : [true, false]) {
        if (isPolled) polled.push(await whilePolling(service));
        else quiet.push(await outageMs(cluster, service));
        await recover(service);
      }
    }
    const outages = [['without clients', quiet] as const, [`${pollingClients} clients`, polled] as const];
    console.log(`  Outage after a server is killed, ms: ${sideBySide(outages)}`);
    console.log(`  Status responses per second: ${spread(responsesPerS)}`);
  });

export const compareDeploys = (contenders: readonly Contender[], _package: string, settings: Settings) =>
  forEachSize(contenders, settings, async (cluster, services) => {
    const deployS = async (selected: readonly Service[]): Promise<number> => {
      await cluster.lab.settled(cluster.nodes, settleMs);
      const begin = performance.now();
      await Promise.all(selected.map(({ name }) => cluster.sh('n1', `systole service deploy ${name}`)));
      return (performance.now() - begin) / 1000;
    };
    const one: number[] = [];
    const all: number[] = [];
    for (let round = 0; round < settings.rounds; round++) {
      one.push(await deployS(services.slice(0, 1)));
      all.push(await deployS(services));
    }
    const durations = [['one service', one] as const, ['all concurrently', all] as const];
    console.log(`  Deploy, s: ${sideBySide(durations, 1)}`);
  });
