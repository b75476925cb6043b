/**
 * How CPU time and memory grow with the number of resources:
 * `npm run bench -- scale [--resources 100,1000,3000] [--changes 10] [--profile lan] [--alone] [--against FOLDER]`, as root.
 *
 * Each contender runs in turn on three machines made of namespaces. Only the cluster manager's own processes are counted, not its
 * agents. The member that is measured neither receives the command nor runs the changed resource. Its cost per change includes
 * deferred work such as garbage collection, and excludes what it uses when idle. `--against` adds the programs of another
 * `dist/bin` directory as a contender.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { sideBySide } from '../lab/figures.ts';
import { type Manager, managers, prepareForBoth, systole } from '../lab/managers.ts';
import { cpuMs, peakMB } from '../lab/spent.ts';
import { timingFlags, timingOf } from '../lab/timing.ts';
import { buildPrograms } from '../support/build.ts';

const nodes = ['n1', 'n2', 'n3'];

/** Longer than the daemon waits before it warms up the policy engine and returns memory. */
const deferredWorkMs = 11_000;
const idleSampleMs = 10_000;

interface Contender {
  readonly manager: Manager;
  readonly programs: string;
}

const measures = {
  memberChangeMs: 'one change, on a member, CPU ms',
  dcChangeMs: 'one change, on the DC, CPU ms',
  memberPeakMB: 'peak memory of a member, MB',
  dcPeakMB: 'peak memory of the DC, MB',
} as const;

type Figures = Readonly<Record<keyof typeof measures, number>>;

const configuration = (resources: number, changedOn: string): string =>
  [
    'property stonith-enabled=false',
    'op_defaults timeout=120s',
    'rsc_defaults resource-stickiness=100',
    ...Array.from(
      { length: resources },
      (_, index) => `primitive r${index} ocf:heartbeat:Dummy op monitor interval=1h`,
    ),
    `location changed r0 inf: ${changedOn}`,
  ].join('\n');

async function measure(lab: Lab, manager: Manager, resources: number, changes: number): Promise<Figures> {
  await manager.start(lab);
  const dc = await manager.dc(lab);
  const [member = '', client = ''] = nodes.filter((node) => node !== dc);
  await manager.load(lab, configuration(resources, client));
  await sleep(deferredWorkMs);

  const isManager = (command: string): boolean => manager.processes.test(command);
  const sample = (node: string) => ({ cpu: cpuMs(lab.machine(node), isManager), at: performance.now() });
  const samples = () => ({ dc: sample(dc), member: sample(member) });
  const start = samples();
  await sleep(idleSampleMs);
  const idle = samples();
  for (let change = 0; change < changes; change += 1) {
    await manager.setParameter(lab, client, { resource: 'r0', name: 'state', value: `/run/r0-${change}.state` });
  }
  await sleep(deferredWorkMs);
  const end = samples();
  const perChange = (role: 'dc' | 'member'): number => {
    const idleShare = (idle[role].cpu - start[role].cpu) / (idle[role].at - start[role].at);
    return (end[role].cpu - idle[role].cpu - idleShare * (end[role].at - idle[role].at)) / changes;
  };
  return {
    memberChangeMs: perChange('member'),
    dcChangeMs: perChange('dc'),
    memberPeakMB: peakMB(lab.machine(member), isManager),
    dcPeakMB: peakMB(lab.machine(dc), isManager),
  };
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      resources: { type: 'string', default: '100,1000,3000' },
      changes: { type: 'string', default: '10' },
      alone: { type: 'boolean', default: false },
      against: { type: 'string' },
      ...timingFlags,
    },
  });
  const built = await buildPrograms();
  const contenders: Contender[] = managers(values.alone).map((manager) => ({ manager, programs: built }));
  if (values.against !== undefined)
    contenders.push({ manager: { ...systole, name: values.against }, programs: values.against });

  let smallest: { readonly resources: number; readonly changeMs: number } | undefined;
  for (const resources of values.resources.split(',').map(Number)) {
    console.log(`${resources} resources; ${os.cpus().length} cores, load ${os.loadavg()[0]?.toFixed(1)}`);
    const results: (readonly [name: string, figures: Figures])[] = [];
    for (const { manager, programs } of contenders) {
      const timing = timingOf(values);
      const lab = await Lab.open({ nodes, programs, timing, prepare: prepareForBoth, agents: ['/usr/lib/ocf'] });
      try {
        results.push([manager.name, await measure(lab, manager, resources, Number(values.changes))]);
      } finally {
        await lab.close();
      }
    }
    for (const [key, title] of Object.entries(measures) as [keyof Figures, string][]) {
      console.log(`  ${title}: ${sideBySide(results.map(([name, figures]) => [name, [figures[key]]]))}`);
    }
    const changeMs = results[0]?.[1].memberChangeMs ?? Number.NaN;
    if (smallest === undefined) smallest = { resources, changeMs };
    else {
      const ratio = (changeMs / smallest.changeMs).toFixed(2);
      console.log(`  on a member, one change costs ${ratio} times as much as with ${smallest.resources} resources`);
    }
  }
}
