/**
 * Measures the tutorial's cluster beside keepalived and Pacemaker, on three machines with systemd and nginx. A client opens 100
 * connections a second, and a request fails after 250 ms. nginx takes 60 s to start in the case `killed`. Pacemaker takes part only
 * in the power cuts.
 *
 *   npm run bench -- hot-standby [--trials N] [--only power,power-fast,move,deploy,bad-deploy,killed]
 *     [--contenders systole,keepalived,pacemaker] [--release COMMIT,…] [--steps]
 *
 * `--release` adds earlier commits. The contenders take turns, so all see the same host load. `--steps` prints the
 * machines' journals and the failed requests of each trial.
 *
 * Requires root, nginx and the selected peers.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { sleep, until } from '../lab/command.ts';
import { chosen, positiveInteger, sideBySide } from '../lab/figures.ts';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { longestOutage } from '../lab/outage.ts';
import type { Answer } from '../lab/probe.ts';
import { buildVersion, type Version } from '../support/build.ts';
import { keepalived, type Manager, type OperatedManager, pacemaker, Site, systole } from './hot-standby/managers.ts';

interface Case<M> {
  readonly title: string;
  /** Whether the figure is the number of failed requests, instead of the outage. */
  readonly countsRequests?: true;
  readonly prepare?: (site: Site, manager: M) => Promise<unknown>;
  readonly fault: (site: Site, manager: M, holder: string) => Promise<unknown>;
  readonly repair?: (site: Site, manager: M, holder: string) => Promise<unknown>;
  readonly conclude?: (site: Site, manager: M) => Promise<unknown>;
}

const powerCut: Pick<Case<Manager>, 'fault' | 'repair'> = {
  fault: (site, _manager, holder) => site.cutPower(holder),
  repair: async ({ lab }, manager, holder) => {
    await lab.switchOn(holder);
    await manager.booted(holder);
  },
};

const dropIn = '/etc/systemd/system/nginx.service.d/warm-up.conf';
const warmedUp = '/run/warmed-up';
const badRelease = '/etc/nginx/conf.d/release.conf';

const powerCuts: Readonly<Record<string, Case<Manager>>> = {
  power: { title: 'Power cut, with default timers', ...powerCut },
  'power-fast': {
    title: 'Power cut, with profile fast, advert_int 0.1 and token 300',
    prepare: (_site, manager) => manager.tune(true),
    ...powerCut,
    conclude: (_site, manager) => manager.tune(false),
  },
};

const operations: Readonly<Record<string, Case<OperatedManager>>> = {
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

interface Contender<M> {
  readonly name: string;
  readonly site: Site;
  readonly manager: M;
}

const isOperated = (contender: Contender<Manager>): contender is Contender<OperatedManager> =>
  'deploy' in contender.manager;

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

async function trial<M extends Manager>(
  { site, manager }: Contender<M>,
  one: Case<M>,
  showsSteps: boolean,
): Promise<number> {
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

async function compare<M extends Manager>(
  contenders: readonly Contender<M>[],
  one: Case<M>,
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

type ManagerOf = (site: Site, checkout: string) => Manager;

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      trials: { type: 'string', default: '3' },
      only: { type: 'string' },
      contenders: { type: 'string' },
      release: { type: 'string' },
      steps: { type: 'boolean', default: false },
    },
  });
  const trials = positiveInteger('--trials', values.trials);
  const selected = chosen({ ...powerCuts, ...operations }, values.only);
  const managers = chosen<ManagerOf>({ systole, keepalived, pacemaker }, values.contenders).filter(
    ([name]) => name !== 'pacemaker' || selected.some(([one]) => one in powerCuts),
  );
  await using stack = new AsyncDisposableStack();
  const contenders: Contender<Manager>[] = [];
  const add = async (name: string, version: Version, managerOf: ManagerOf): Promise<void> => {
    const site = new Site(stack.use(await openInstalledMachines(version.debianPackage, ['n1', 'n2', 'n3'])));
    const manager = managerOf(site, version.checkout);
    await manager.install();
    contenders.push({ name, site, manager });
  };
  for (const [name, managerOf] of managers) await add(name, await buildVersion(), managerOf);
  for (const commit of values.release?.split(',') ?? []) await add(commit, await buildVersion(commit), systole);
  console.log(`Median (range) of ${trials} trials.`);
  for (const [name, one] of selected) {
    const cut = powerCuts[name];
    if (cut === undefined) await compare(contenders.filter(isOperated), one, trials, values.steps);
    else await compare(contenders, cut, trials, values.steps);
  }
}
