/**
 * Measures what real services cost: systemd units with a floating IP address and an HTTP health check each.
 *
 *   npm run bench -- checked-services [--only idle,failover,polling,deploys] [--sizes 1,10,50] [--peers keepalived,pacemaker]
 *     [--release COMMIT] [--rounds 3] [--seconds 20] [--rest 20] [--profile lan] [--steps]
 *
 * `idle` gives the CPU time and memory of a whole node, and the CPU time of one check. Size 0 is an empty node. `failover`
 * gives the time to start all services on one node after fencing; keepalived takes no part, because it starts no services.
 * `polling` gives the outage after a kill while 100 clients poll the status, and `deploys` the time to deploy all services concurrently.
 * `--peers none` leaves out both peers, and `--release` adds an earlier commit. `--rest` is the pause before each idle
 * measurement, in seconds. `--steps` prints the surviving node's journal after each failover.
 *
 * Requires root, busybox, curl and the selected peers.
 */
import { parseArgs } from 'node:util';
import { chosen, positiveInteger } from '../lab/figures.ts';
import { buildVersion } from '../support/build.ts';
import { compareDeploys, compareWithPolling } from './checked-services/concurrency.ts';
import { type Contender, keepalived, pacemaker, systole } from './checked-services/contenders.ts';
import { compareFailovers } from './checked-services/failover.ts';
import { compareIdleNodes } from './checked-services/idle.ts';
import { maxServices } from './checked-services/units.ts';

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      sizes: { type: 'string', default: '1,10,50' },
      peers: { type: 'string' },
      release: { type: 'string' },
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '20' },
      rest: { type: 'string', default: '20' },
      profile: { type: 'string', default: 'lan' },
      steps: { type: 'boolean', default: false },
    },
  });
  const sizes = values.sizes.split(',').map(Number);
  if (!sizes.every((size) => Number.isInteger(size) && size >= 0 && size <= maxServices))
    throw new Error(`--sizes must be integers from 0 to ${maxServices}, not ${values.sizes}`);
  const settings = {
    sizes: sizes.toSorted((a, b) => a - b),
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: positiveInteger('--seconds', values.seconds),
    restS: positiveInteger('--rest', values.rest),
    showsSteps: values.steps,
  };
  const comparisons = chosen(
    { idle: compareIdleNodes, failover: compareFailovers, polling: compareWithPolling, deploys: compareDeploys },
    values.only,
  );
  const peers = values.peers === 'none' ? [] : chosen({ keepalived, pacemaker }, values.peers);
  const { debianPackage } = await buildVersion();
  const contenders: Contender[] = [systole('Systole', debianPackage, values.profile)];
  if (values.release !== undefined)
    contenders.push(systole(values.release, (await buildVersion(values.release)).debianPackage, values.profile));
  contenders.push(...peers.map(([, peer]) => peer(debianPackage)));
  console.log(`Median (range) of ${settings.rounds} rounds.`);
  for (const [, compare] of comparisons) await compare(contenders, debianPackage, settings);
}
