/**
 * Measures the tutorial's cluster beside keepalived, on three machines with systemd and nginx. A client opens 100
 * connections a second, and a request fails after 250 ms. nginx takes 60 s to start in the case `killed`.
 *
 *   npm run bench -- hot-standby [--trials N] [--only power,power-fast,move,deploy,bad-deploy,killed]
 *
 * Requires root, nginx and keepalived.
 */
import { parseArgs } from 'node:util';
import { sleep, until } from '../lab/command.ts';
import { chosen, sideBySide } from '../lab/figures.ts';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { missingKeepalived } from '../lab/keepalived-pair.ts';
import { longestOutage } from '../lab/outage.ts';
import { processesOfMachine, sendSignal } from '../lab/processes.ts';
import { buildDebianPackage } from '../support/build.ts';
import { keepalived, type Manager, Site, systole } from './hot-standby/managers.ts';

interface Case {
  readonly title: string;
  /** Whether the figure is the number of failed requests, instead of the outage. */
  readonly countsRequests?: true;
  readonly prepare?: (site: Site, manager: Manager) => Promise<unknown>;
  readonly fault: (site: Site, manager: Manager, holder: string) => Promise<unknown>;
  readonly repair?: (site: Site, manager: Manager, holder: string) => Promise<unknown>;
  readonly conclude?: (site: Site, manager: Manager) => Promise<unknown>;
}

const powerCut: Pick<Case, 'fault' | 'repair'> = {
  // Otherwise keepalived could notice the death of its parent, and hand over gracefully.
  fault: async ({ lab }, _manager, holder) => {
    for (const pid of processesOfMachine(lab.machine(holder).pid)) sendSignal(pid, 'SIGSTOP');
    await lab.powerOff(holder);
  },
  repair: async ({ lab }, manager, holder) => {
    await lab.switchOn(holder);
    await manager.booted(holder);
  },
};

const dropIn = '/etc/systemd/system/nginx.service.d/warm-up.conf';
const badRelease = '/etc/nginx/conf.d/release.conf';

const cases: Readonly<Record<string, Case>> = {
  power: { title: 'Power cut, with default timers', ...powerCut },
  'power-fast': {
    title: 'Power cut, with profile fast and advert_int 0.1',
    prepare: (_site, manager) => manager.tune(true),
    ...powerCut,
    conclude: (_site, manager) => manager.tune(false),
  },
  move: { title: 'Planned move', countsRequests: true, fault: (_site, manager, holder) => manager.moveFrom(holder) },
  deploy: { title: 'Deploy of a good release', countsRequests: true, fault: (_site, manager) => manager.deploy() },
  'bad-deploy': {
    title: 'Deploy of a bad release',
    countsRequests: true,
    fault: async (site, manager) => {
      await site.onAll(`echo typo >${badRelease}`);
      if (await manager.deploy()) throw new Error('the bad release was deployed');
    },
    repair: async (site, manager) => {
      await site.onAll(`rm ${badRelease}`);
      await manager.deploy();
    },
  },
  killed: {
    title: 'nginx is killed, and takes 60 s to start',
    prepare: (site) =>
      site.onAll(`mkdir -p "$(dirname ${dropIn})"
        printf '[Service]\\nExecStartPre=sleep 60\\n' >${dropIn}
        systemctl daemon-reload`),
    fault: (site, _manager, holder) => site.sh(holder, 'systemctl kill --signal=KILL nginx'),
    repair: (_site, manager, holder) => manager.restart(holder),
  },
};

/** A pause around each trial, so that the announcements of one move do not overlap the next. */
const quietMs = 2000;

async function trial(site: Site, manager: Manager, one: Case): Promise<number> {
  await manager.ready();
  await sleep(quietMs);
  const holder = await site.answeringNode();
  const since = Date.now();
  await one.fault(site, manager, holder);
  const ended = Date.now();
  await until(
    'the service answers',
    () => site.answersSince(ended + 300).some(({ from }) => from !== undefined),
    120_000,
  );
  await sleep(quietMs);
  const answers = site.answersSince(since - quietMs);
  const failed = answers.filter(({ asked, from }) => asked >= since && from === undefined);
  await one.repair?.(site, manager, holder);
  return one.countsRequests === true ? failed.length : (longestOutage(answers, since)?.durationMs ?? 0);
}

async function measure(
  debianPackage: string,
  managerOf: (site: Site) => Manager,
  selected: readonly Case[],
  trials: number,
): Promise<readonly (readonly number[])[]> {
  await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2', 'n3']);
  const site = new Site(machines);
  const manager = managerOf(site);
  await manager.install();
  const results: number[][] = [];
  for (const one of selected) {
    const figures: number[] = [];
    await one.prepare?.(site, manager);
    while (figures.length < trials) figures.push(await trial(site, manager, one));
    await one.conclude?.(site, manager);
    console.error(`${managerOf.name}: ${one.title}: ${figures.join(', ')}`);
    results.push(figures);
  }
  return results;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { trials: { type: 'string', default: '3' }, only: { type: 'string' } },
  });
  const trials = Number(values.trials);
  if (!Number.isInteger(trials) || trials < 1)
    throw new Error(`--trials must be a positive integer, not ${values.trials}`);
  if (missingKeepalived !== undefined) throw new Error(missingKeepalived);
  const selected = chosen(cases, values.only).map(([, one]) => one);
  const debianPackage = await buildDebianPackage();
  const own = await measure(debianPackage, systole, selected, trials);
  const peer = await measure(debianPackage, keepalived, selected, trials);
  console.log(`Median (range) of ${trials} trials.`);
  for (const [index, { title, countsRequests }] of selected.entries()) {
    const figures = sideBySide([
      ['Systole', own[index] ?? []],
      ['keepalived', peer[index] ?? []],
    ]);
    console.log(`${title}, ${countsRequests === true ? 'failed requests' : 'outage in ms'}: ${figures}`);
  }
}
