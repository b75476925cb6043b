/**
 * Measures the failover of a service that needs fencing, in a cluster from `cluster init --watchdog`, and under Pacemaker with sbd
 * and the same watchdog timeout: three machines with systemd and a simulated watchdog, and a client that requests a page from nginx
 * every 10 ms.
 *
 *   npm run bench -- watchdog [--trials N] [--only shortest,virtual] [--contenders systole,pacemaker]
 *
 * Requires root and nginx, and for Pacemaker also sbd.
 */
import { parseArgs } from 'node:util';
import { until } from '../lab/command.ts';
import { chosen, positiveInteger, sideBySide } from '../lab/figures.ts';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { longestOutage } from '../lab/outage.ts';
import { makeWatchdog, watchdogDevice } from '../lab/watchdog.ts';
import { buildVersion } from '../support/build.ts';
import { address, Site } from './hot-standby/managers.ts';
import { ipAddress, SystemdPacemaker } from './pacemaker/systemd-pacemaker.ts';

/** A grace period, and the watchdog timeout that Systole derives from it. */
interface Timeouts {
  readonly grace: string;
  readonly watchdogS: number;
}

/** The shortest timeouts, and those that `cluster init` chooses on a virtual machine. */
const platforms: Readonly<Record<string, Timeouts>> = {
  shortest: { grace: '0', watchdogS: 5 },
  virtual: { grace: '15s', watchdogS: 15 },
};

/** Sets up the service. The result powers a node on, and waits until it could take over. */
type Contender = (site: Site, timeouts: Timeouts) => Promise<(node: string) => Promise<unknown>>;

const systole: Contender = async (site, { grace, watchdogS }) => {
  const { lab } = site;
  const created = await site.sh('n1', `systole cluster init --name web --watchdog --fencing-grace ${grace}`);
  for (const node of ['n2', 'n3']) await site.sh(node, /systole cluster join \S+/u.exec(created)?.[0] ?? 'false');
  const timeoutS = Number(await site.sh('n1', 'cat /sys/dev/char/0:0/timeout'));
  if (timeoutS !== watchdogS) throw new Error(`Systole's watchdog timeout is ${timeoutS} s, not ${watchdogS} s`);
  await site.sh('n1', `systole service add web --unit nginx --ip ${address} --check http://localhost/ --no-data`);
  await lab.settled(lab.nodes);
  return (node) => lab.switchOn(node).then(() => lab.settled(lab.nodes));
};

const pacemaker: Contender = async (site, { watchdogS }) => {
  const cluster = new SystemdPacemaker(site.machines, {
    timeoutS: watchdogS,
    attach: (node) => site.sh(node, `${makeWatchdog(watchdogS)} true`).then(() => watchdogDevice),
  });
  await cluster.start();
  await cluster.load(`${ipAddress('address', address)}
primitive server systemd:nginx op start timeout=100s op stop timeout=100s op monitor interval=5s timeout=100s
group web address server meta resource-stickiness=100`);
  return (node) => cluster.rejoin(node);
};

async function measure(contender: Contender, timeouts: Timeouts, trials: number): Promise<readonly number[]> {
  await using machines = await openInstalledMachines((await buildVersion()).debianPackage, ['n1', 'n2', 'n3']);
  const site = new Site(machines);
  await site.onAll('hostname >/var/www/html/index.html');
  const bringBack = await contender(site, timeouts);
  await using _client = site.startClient();
  const outages: number[] = [];
  while (outages.length < trials) {
    const holder = await site.answeringNode();
    const since = Date.now();
    await site.cutPower(holder);
    const hasMoved = (): boolean => site.answersSince(since).some(({ from }) => from !== undefined && from !== holder);
    await until('another node answers', hasMoved, 120_000);
    outages.push((longestOutage(site.answersSince(since - 1000), since)?.durationMs ?? 0) / 1000);
    if (outages.length < trials) await bringBack(holder);
  }
  return outages;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { trials: { type: 'string', default: '1' }, only: { type: 'string' }, contenders: { type: 'string' } },
  });
  const trials = positiveInteger('--trials', values.trials);
  const contenders = chosen({ systole, pacemaker }, values.contenders);
  for (const [platform, timeouts] of chosen(platforms, values.only)) {
    const found: [string, readonly number[]][] = [];
    for (const [name, contender] of contenders) found.push([name, await measure(contender, timeouts, trials)]);
    console.log(`Power cut with the ${platform} timeouts, outage in s: ${sideBySide(found, 1)}`);
  }
}
