/**
 * Measures the tutorial's cluster beside keepalived, on three machines with systemd and nginx. A client opens 100
 * connections a second, and a request fails after 250 ms. nginx takes 60 s to start in the case `killed`.
 *
 *   npm run bench -- hot-standby [--trials N] [--only power,power-fast,move,deploy,bad-deploy,killed]
 *     [--release COMMIT,…] [--steps]
 *
 * `--release` adds earlier commits. The contenders take turns, so all see the same host load. `--steps` prints the
 * machines' journals and the failed requests of each trial.
 *
 * Requires root, nginx and keepalived.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { sleep, until } from '../lab/command.ts';
import { chosen, positiveInteger, sideBySide } from '../lab/figures.ts';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { missingKeepalived } from '../lab/keepalived-pair.ts';
import { longestOutage } from '../lab/outage.ts';
import type { Answer } from '../lab/probe.ts';
import { processesOfMachine, sendSignal } from '../lab/processes.ts';
import { buildVersion, type Version } from '../support/build.ts';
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
const warmedUp = '/run/warmed-up';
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
  deploy: {
    title: 'Deploy of a good release',
    countsRequests: true,
    fault: (_site, manager, holder) => manager.deploy(holder),
  },
  'bad-deploy': {
    title: 'Deploy of a bad release',
    countsRequests: true,
    fault: async (site, manager, holder) => {
      await site.onAll(`echo typo >${badRelease}`);
      if (await manager.deploy(holder)) throw new Error('the bad release was deployed');
    },
    repair: async (site, manager, holder) => {
      await site.onAll(`rm ${badRelease}`);
      await manager.deploy(holder);
    },
  },
  killed: {
    title: 'nginx is killed, and takes 60 s to start',
    prepare: (site) =>
      site.onAll(`mkdir -p "$(dirname ${dropIn})"
        printf '[Service]\\nExecStartPre=-timeout 60 sh -c "until [ -e ${warmedUp} ]; do sleep 1; done"\\n' >${dropIn}
        systemctl daemon-reload`),
    fault: (site, _manager, holder) => site.sh(holder, 'systemctl kill --signal=KILL nginx'),
    // The outage is over, so the next trial need not wait for the rest of the warm-up.
    repair: async (site, manager, holder) => {
      await Promise.all([manager.restart(holder), site.until(holder, `touch ${warmedUp}; systemctl is-active nginx`)]);
      await site.sh(holder, `rm ${warmedUp}`);
    },
    conclude: (site) => site.onAll(`rm ${dropIn}; systemctl daemon-reload`),
  },
};

/** A pause around each trial, so that the announcements of one move do not overlap the next. */
const quietMs = 2000;

interface Contender {
  readonly name: string;
  readonly site: Site;
  readonly manager: Manager;
}

async function printSteps(site: Site, since: number, failed: readonly Answer[]): Promise<void> {
  const lines = [
    `${(since / 1000).toFixed(3)} the trial begins`,
    ...failed.map(
      ({ asked, answered, isRefused }) =>
        `${(asked / 1000).toFixed(3)} a request ${isRefused === true ? 'is refused' : 'fails'} after ${answered - asked} ms`,
    ),
  ];
  for (const node of site.lab.nodes.filter((one) => site.lab.machine(one).isOn))
    lines.push(
      ...(await site.sh(node, `journalctl -q -o short-unix --since @${Math.floor(since / 1000)}`)).split('\n'),
    );
  console.error(lines.toSorted().join('\n'));
}

async function trial({ site, manager }: Contender, one: Case, showsSteps: boolean): Promise<number> {
  await manager.ready();
  await using _client = site.startClient();
  await site.answeringNode();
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
  if (showsSteps) await printSteps(site, since, failed);
  await one.repair?.(site, manager, holder);
  return one.countsRequests === true ? failed.length : (longestOutage(answers, since)?.durationMs ?? 0);
}

async function compare(
  contenders: readonly Contender[],
  one: Case,
  trials: number,
  showsSteps: boolean,
): Promise<void> {
  const results = contenders.map((contender) => ({ contender, figures: [] as number[] }));
  for (const { site, manager } of contenders) await one.prepare?.(site, manager);
  for (let round = 0; round < trials; round++) {
    for (const { contender, figures } of results) {
      figures.push(await trial(contender, one, showsSteps));
      console.error(`  ${contender.name}: ${figures.at(-1)}, load ${os.loadavg()[0]?.toFixed(1)}`);
    }
  }
  for (const { site, manager } of contenders) await one.conclude?.(site, manager);
  const sides = sideBySide(results.map(({ contender, figures }) => [contender.name, figures]));
  console.log(`${one.title}, ${one.countsRequests === true ? 'failed requests' : 'outage in ms'}: ${sides}`);
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      trials: { type: 'string', default: '3' },
      only: { type: 'string' },
      release: { type: 'string' },
      steps: { type: 'boolean', default: false },
    },
  });
  const trials = positiveInteger('--trials', values.trials);
  if (missingKeepalived !== undefined) throw new Error(missingKeepalived);
  const selected = chosen(cases, values.only);
  await using stack = new AsyncDisposableStack();
  const contenders: Contender[] = [];
  const add = async (name: string, version: Version, managerOf: typeof systole): Promise<void> => {
    const site = new Site(stack.use(await openInstalledMachines(version.debianPackage, ['n1', 'n2', 'n3'])));
    const manager = managerOf(site, version.checkout);
    await manager.install();
    contenders.push({ name, site, manager });
  };
  const current = await buildVersion();
  await add('Systole', current, systole);
  await add('keepalived', current, keepalived);
  for (const commit of values.release?.split(',') ?? []) await add(commit, await buildVersion(commit), systole);
  console.log(`Median (range) of ${trials} trials.`);
  for (const [, one] of selected) await compare(contenders, one, trials, values.steps);
}
