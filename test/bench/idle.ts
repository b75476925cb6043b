/**
 * Measures the CPU time and memory of an idle node: `npm run bench -- idle [--resources 100] [--agent
 * ocf:heartbeat:Dummy] [--rounds 4] [--seconds 30] [--rest 15] [--heartbeat MS] [--suspect MS] [--alone] [--against
 * FOLDER]`, as root.
 *
 * Three namespace machines run the built daemon while three others run Pacemaker and Corosync, so both see the same
 * host load. The first measurement has no resources; the second has resources with a small agent, monitored every 10 s.
 * CPU time is the kernel's total for all processes of a machine, including agents. Memory covers only the cluster
 * manager's own processes. Each node yields one sample per round. `--against` adds the programs of another `dist/bin`
 * directory as a contender.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { median, sideBySide } from '../lab/figures.ts';
import { type Manager, managers, systole } from '../lab/managers.ts';
import { missingPacemaker, preparePacemaker } from '../lab/pacemaker.ts';
import { memoryMB, spentMs } from '../lab/spent.ts';
import { timingFlags, timingOf } from '../lab/timing.ts';
import { buildPrograms } from '../support/build.ts';

const nodes = ['n1', 'n2', 'n3'];
const monitorMs = 10_000;

interface Contender {
  readonly manager: Manager;
  readonly lab: Lab;
}

/** One sample per node and round. */
interface Costs {
  /** CPU usage in percent of one core. */
  readonly shares: number[];
  readonly megabytes: number[];
}

/** Returns the costs in the order of the contenders. */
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
      // Seconds to wait for startup work: agent metadata, policy engine warm-up and the first views. JIT compilation
      // continues for minutes.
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
        // Without the lab's agents: their mount would count as separate storage, for which the daemon starts a thread.
        prepare: missingPacemaker === undefined ? preparePacemaker() : '',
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
