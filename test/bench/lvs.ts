/**
 * Measures the downtime of a load balancer pair when the active director is put in standby or loses power. Compares
 * Systole with keepalived, on the same machines with their own kernels.
 *
 *   npm run bench -- lvs [METHOD] [TRIALS] [FILTER] METHOD: dr (default), nat, tun; FILTER: a regular expression
 *   for the contender's name
 *
 * Requires root, User-Mode Linux and keepalived. The programs are built first, because starting a daemon from source
 * takes over a minute on such a kernel.
 */
import { directorTrial, openConnections, type TrialOptions, type TrialResult } from '../lab/director-trial.ts';
import { methods } from '../lab/director-pair.ts';
import { buildPrograms } from '../support/build.ts';
import { median } from '../lab/figures.ts';

function rows(name: string, { takeovers }: TrialResult): readonly Readonly<Record<string, string | number>>[] {
  return (['standby', 'power'] as const).map((fault) => {
    const all = takeovers.filter((one) => one.fault === fault);
    const outages = all.map(({ outageMs }) => outageMs);
    return {
      directors: name,
      fault,
      trials: all.length,
      'outage ms (median)': median(outages),
      'outage ms (all)': outages.join(' '),
      'requests lost (median)': median(all.map(({ requestsLost }) => requestsLost)),
      [`of ${openConnections} connections alive`]: all.map(({ connectionsAlive }) => connectionsAlive).join(' '),
    };
  });
}

export async function run([wanted = 'dr', trials = '3', who = '']: readonly string[]): Promise<void> {
  const method = methods.find((one) => one === wanted);
  if (method === undefined) throw new Error(`${wanted} is not one of ${methods.join(', ')}`);
  const programs = await buildPrograms();
  const contenders: readonly (readonly [string, Omit<TrialOptions, 'method' | 'trials'>])[] = [
    ['systole unfenced, profile fast', { manager: 'systole', programs, isUnfenced: true, timing: { profile: 'fast' } }],
    ['systole unfenced, profile lan (its default)', { manager: 'systole', programs, isUnfenced: true }],
    ['systole fenced, profile lan (its default)', { manager: 'systole', programs }],
    ['keepalived, advert_int 1 (its default)', { manager: 'keepalived' }],
    ['keepalived, advert_int 0.1', { manager: 'keepalived', advertiseEvery: '0.1' }],
  ];
  const table: object[] = [];
  for (const [name, options] of contenders) {
    if (!new RegExp(who, 'u').test(name) || (options.isUnfenced === true && method !== 'dr')) continue;
    process.stdout.write(`${name}\n`);
    const onStep = (text: string): void => void process.stdout.write(`  ${text}\n`);
    table.push(...rows(name, await directorTrial({ method, trials: Number(trials), onStep, ...options })));
  }
  console.table(table);
}
