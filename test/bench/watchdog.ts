/**
 * Measures the failover of a service that needs fencing, in a cluster from `cluster init --watchdog`: three machines with
 * systemd and a simulated watchdog, and a client that requests a page from nginx every 10 ms.
 *
 *   npm run bench -- watchdog [--trials N] [--only shortest,virtual]
 *
 * Requires root and nginx.
 */
import { parseArgs } from 'node:util';
import { until } from '../lab/command.ts';
import { chosen, spread } from '../lab/figures.ts';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { longestOutage } from '../lab/outage.ts';
import { buildDebianPackage } from '../support/build.ts';
import { Site } from './hot-standby/managers.ts';

/** The grace period that gives the shortest timeouts, and the one that `cluster init` chooses on a virtual machine. */
const platforms = { shortest: '0', virtual: '15s' };

async function measure(debianPackage: string, grace: string, trials: number): Promise<readonly number[]> {
  await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2', 'n3']);
  const site = new Site(machines);
  await site.onAll('hostname >/var/www/html/index.html');
  const created = await site.sh('n1', `systole cluster init --name web --watchdog --fencing-grace ${grace}`);
  for (const node of ['n2', 'n3']) await site.sh(node, /systole cluster join \S+/u.exec(created)?.[0] ?? 'false');
  await site.sh('n1', 'systole service add web --unit nginx --ip 10.77.0.100 --check http://localhost/ --no-data');
  const outages: number[] = [];
  while (outages.length < trials) {
    await site.lab.settled(site.lab.nodes);
    const holder = await site.answeringNode();
    const since = Date.now();
    await site.lab.powerOff(holder);
    const hasMoved = (): boolean => site.answersSince(since).some(({ from }) => from !== undefined && from !== holder);
    await until('another node answers', hasMoved, 120_000);
    outages.push((longestOutage(site.answersSince(since - 1000), since)?.durationMs ?? 0) / 1000);
    await site.lab.switchOn(holder);
  }
  return outages;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { trials: { type: 'string', default: '1' }, only: { type: 'string' } },
  });
  const trials = Number(values.trials);
  if (!Number.isInteger(trials) || trials < 1)
    throw new Error(`--trials must be a positive integer, not ${values.trials}`);
  const debianPackage = await buildDebianPackage();
  for (const [name, grace] of chosen(platforms, values.only))
    console.log(
      `Power cut with the ${name} timeouts, outage in s: ${spread(await measure(debianPackage, grace, trials), 1)}`,
    );
}
