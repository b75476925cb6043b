/**
 * Measures what each timing profile tolerates without evicting a live node: `npm run bench -- tolerance [--profiles
 * lan,fast] [--only busy,loss,pause-100,…] [--seconds 30]`, as root.
 *
 * Each case gets a new cluster of three built daemons, because nodes adapt their timeouts to what they have observed. A
 * pause imitates a live migration or snapshot of a virtual machine, and each node is paused once.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { withBusyLoops } from '../lab/busy-loops.ts';
import { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { chosen } from '../lab/figures.ts';
import { systole } from '../lab/managers.ts';
import { buildPrograms } from '../support/build.ts';

const nodes = ['n1', 'n2', 'n3'];
/** How long to wait until the daemons no longer report the stalls of their startup. */
const restMs = 10_000;

type Strain = (lab: Lab, forMs: number) => Promise<void>;

const pause =
  (ms: number): Strain =>
  async (lab) => {
    for (const node of nodes) {
      const pid = await lab.daemonPid(node);
      await lab.machine(node).run('sh', '-c', `kill -STOP ${pid}; sleep ${ms / 1000}; kill -CONT ${pid}`);
      await sleep(1000);
    }
  };

const strains: Readonly<Record<string, Strain>> = {
  busy: (_lab, forMs) => withBusyLoops(32 * os.availableParallelism(), forMs),
  loss: (lab, forMs) => lab.network.lose(0.2).then(() => sleep(forMs)),
  ...Object.fromEntries([100, 200, 280, 400].map((ms) => [`pause-${ms}`, pause(ms)])),
};

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      profiles: { type: 'string', default: 'lan,fast' },
      only: { type: 'string' },
      seconds: { type: 'string', default: '30' },
    },
  });
  const programs = await buildPrograms();
  for (const [name, strain] of chosen(strains, values.only)) {
    for (const profile of values.profiles.split(',')) {
      const lab = await Lab.open({ nodes, programs, timing: { profile } });
      try {
        await systole.start(lab);
        await sleep(restMs);
        await strain(lab, Number(values.seconds) * 1000);
        await sleep(1000);
        const isExpelled = lab.log.some(({ event }) => event === 'node.lost');
        console.log(`${name}, ${profile}: ${isExpelled ? 'a node was evicted' : 'no node was evicted'}`);
      } finally {
        await lab.close();
      }
    }
  }
}
