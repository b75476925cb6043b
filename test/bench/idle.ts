/**
 * What a node costs that has nothing to do but look after itself and its resources:
 * `npm run bench -- idle [--resources 100] [--agent ocf:heartbeat:Dummy] [--rounds 4] [--seconds 30] [--rest 15] [--heartbeat MS] [--suspect MS] [--alone] [--against FOLDER]`, root.
 *
 * Three machines made of namespaces with the built daemon, three with Pacemaker and Corosync beside them at the same time, so
 * that both meet the same hour. First with nothing configured, then with resources of one small agent, monitored every 10 s. It
 * counts the processor time of all processes of a machine, agents included, by the kernel's account, and the memory of the
 * cluster manager's own; each node gives a figure in each round. `--against`: the programs of another folder (a `dist/bin` kept from before a change) as one more cluster.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { median, sideBySide } from '../lab/figures.ts';
import { type Manager, managers, prepareForBoth, systole } from '../lab/managers.ts';
import { memoryMB, spentMs } from '../lab/spent.ts';
import { timingFlags, timingOf } from '../lab/timing.ts';
import { buildPrograms } from '../support/build.ts';

const nodes = ['n1', 'n2', 'n3'];
const monitorMs = 10_000;

interface Contender {
  readonly manager: Manager;
  readonly lab: Lab;
}

/** Of each node in each round. */
interface Costs {
  /** Of a core, in percent. */
  readonly shares: number[];
  readonly megabytes: number[];
}

/** In the order of the contenders. */
async function costs(contenders: readonly Contender[], rounds: number, seconds: number): Promise<readonly Costs[]> {
  const found = contenders.map((one) => ({ ...one, shares: [] as number[], megabytes: [] as number[] }));
  const look = ({ lab }: Contender) => nodes.map((node) => ({ ms: spentMs(lab.machine(node)), at: performance.now() }));
  for (let round = 0; round < rounds; round += 1) {
    const before = found.map(look);
    await sleep(seconds * 1000);
    for (const [index, one] of found.entries()) {
      for (const [node, { ms, at }] of look(one).entries()) {
        const was = before[index]?.[node] ?? { ms: 0, at: 0 };
        one.shares.push((100 * (ms - was.ms)) / (at - was.at));
      }
    }
    for (const { lab, manager, megabytes } of found) {
      megabytes.push(...nodes.map((node) => memoryMB(lab.machine(node), (command) => manager.processes.test(command))));
    }
  }
  return found;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      resources: { type: 'string', default: '100' },
      rounds: { type: 'string', default: '4' },
      seconds: { type: 'string', default: '30' },
      // What a start leaves to do: descriptions of agents, warming the policy engine, the first views. Compiling takes minutes.
      rest: { type: 'string', default: '15' },
      alone: { type: 'boolean', default: false },
      against: { type: 'string' },
      ...timingFlags,
      agent: { type: 'string', default: 'ocf:heartbeat:Dummy' },
    },
  });
  const resources = Number(values.resources);
  const contenders: Contender[] = [];
  try {
    const open = async (manager: Manager, programs: string): Promise<void> => {
      const lab = await Lab.open({
        nodes,
        programs,
        timing: timingOf(values),
        prepare: prepareForBoth,
        agents: ['/usr/lib/ocf'],
      });
      contenders.push({ manager, lab });
      await manager.start(lab);
    };
    const built = await buildPrograms();
    for (const manager of managers(values.alone)) await open(manager, built);
    if (values.against !== undefined) await open({ ...systole, name: values.against }, values.against);
    const compare = (what: string, unit: string, digits: number, found: readonly (readonly number[])[]): void => {
      const named = contenders.map(({ manager }, index) => [manager.name, found[index] ?? []] as const);
      console.log(`${what}, ${unit}: ${sideBySide(named, digits)}`);
    };
    const rounds = Number(values.rounds);
    console.log(`${os.cpus().length} cores; for each node, median (min–max) of ${rounds * nodes.length}`);
    const measure = async (what: string): Promise<readonly (readonly number[])[]> => {
      await sleep(Number(values.rest) * 1000);
      console.log(`load ${os.loadavg()[0]?.toFixed(1)}`);
      const found = await costs(contenders, rounds, Number(values.seconds));
      const [shares, megabytes] = [found.map((one) => one.shares), found.map((one) => one.megabytes)];
      compare(what, '% of a core', 2, shares);
      compare(`memory with ${what}`, 'MB', 0, megabytes);
      return shares;
    };
    const idle = await measure('nothing configured');
    if (resources > 0) {
      const lines = Array.from(
        { length: resources },
        (_, at) => `primitive r${at} ${values.agent} op monitor interval=10s`,
      );
      const text = `${lines.join('\n')}\nproperty stonith-enabled=false\n`;
      await Promise.all(contenders.map(({ manager, lab }) => manager.load(lab, text)));
      const busy = await measure(`${resources} resources`);
      const eachSecond = (resources / nodes.length / monitorMs) * 1000;
      const monitors = busy.map((all, index) =>
        all.map((share) => (10 * (share - median(idle[index] ?? []))) / eachSecond),
      );
      compare('a monitor, its agent included', 'ms', 1, monitors);
    }
  } finally {
    await Promise.all(contenders.map(({ lab }) => lab.close()));
  }
}
