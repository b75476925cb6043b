/**
 * What a node costs that has nothing to do but look after itself and its resources:
 * `npm run bench -- idle [--resources 100] [--agent ocf:heartbeat:Dummy] [--rounds 4] [--seconds 30] [--alone] [--against FOLDER]`, root.
 *
 * Three machines made of namespaces with the built daemon, three with Pacemaker and Corosync beside them at the same time, so
 * that both meet the same hour. First with nothing configured, then with resources of one small agent, monitored every 10 s. It
 * counts the processor time of all processes of a machine, agents included, by the kernel's account, and the memory of the
 * cluster manager's own. `--against`: the programs
 * of another folder (a `dist/bin` kept from before a change) as one more cluster.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { median, sideBySide } from '../lab/figures.ts';
import { type Manager, managers, prepareForBoth, systole } from '../lab/managers.ts';
import { memoryMB, spentMs } from '../lab/spent.ts';
import { buildPrograms } from '../support/build.ts';

const nodes = ['n1', 'n2', 'n3'];
const monitorMs = 10_000;
/** What a start leaves to do: descriptions of agents, warming the policy engine, the first views. */
const restMs = 15_000;

interface Contender {
  readonly manager: Manager;
  readonly lab: Lab;
}

/** The share of a core of each node in each round, in percent, by contender. */
async function shares(
  contenders: readonly Contender[],
  rounds: number,
  seconds: number,
): Promise<ReadonlyMap<Contender, readonly number[]>> {
  const found = new Map<Contender, number[]>(contenders.map((one) => [one, []]));
  for (let round = 0; round < rounds; round += 1) {
    const look = () =>
      contenders.map(({ lab }) => nodes.map((node) => ({ ms: spentMs(lab.machine(node)), at: performance.now() })));
    const before = look();
    await sleep(seconds * 1000);
    for (const [index, after] of look().entries()) {
      for (const [node, { ms, at }] of after.entries()) {
        const was = before[index]?.[node] ?? { ms: 0, at: 0 };
        found.get(contenders[index] as Contender)?.push((100 * (ms - was.ms)) / (at - was.at));
      }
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
      alone: { type: 'boolean', default: false },
      against: { type: 'string' },
      agent: { type: 'string', default: 'ocf:heartbeat:Dummy' },
    },
  });
  const resources = Number(values.resources);
  const contenders: Contender[] = [];
  try {
    const open = async (manager: Manager, programs: string): Promise<void> => {
      const lab = await Lab.open({ nodes, programs, prepare: prepareForBoth, agents: ['/usr/lib/ocf'] });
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
    const compareMemory = (what: string): void => {
      const found = contenders.map(({ lab, manager }) =>
        nodes.map((node) => memoryMB(lab.machine(node), (command) => manager.processes.test(command))),
      );
      compare(what, 'MB', 0, found);
    };
    console.log(`${os.cpus().length} cores; for each node, median (min–max)`);
    const measure = async (): Promise<readonly (readonly number[])[]> => {
      await sleep(restMs);
      console.log(`load ${os.loadavg()[0]?.toFixed(1)}`);
      return [...(await shares(contenders, Number(values.rounds), Number(values.seconds))).values()];
    };
    const idle = await measure();
    compare('nothing configured', '% of a core', 2, idle);
    compareMemory('memory');
    if (resources > 0) {
      const lines = Array.from(
        { length: resources },
        (_, at) => `primitive r${at} ${values.agent} op monitor interval=10s`,
      );
      const text = `${lines.join('\n')}\nproperty stonith-enabled=false\n`;
      await Promise.all(contenders.map(({ manager, lab }) => manager.load(lab, text)));
      const busy = await measure();
      compare(`${resources} resources`, '% of a core', 2, busy);
      const eachSecond = (resources / nodes.length / monitorMs) * 1000;
      const monitors = busy.map((all, index) =>
        all.map((share) => (10 * (share - median(idle[index] ?? []))) / eachSecond),
      );
      compare('a monitor, its agent included', 'ms', 1, monitors);
      compareMemory(`memory with ${resources} resources`);
    }
  } finally {
    await Promise.all(contenders.map(({ lab }) => lab.close()));
  }
}
