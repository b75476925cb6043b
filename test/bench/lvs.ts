/**
 * Measures a client's outage when the active director of a load balancer pair is put in standby or loses power. Compares
 * `examples/lvs-pair` with keepalived, on the same machines with their own kernels.
 *
 *   npm run bench -- lvs [--trials N] [--only fast,lan,fenced,keepalived] [--method dr|nat|tun] [--steps]
 *
 * Requires root, User-Mode Linux, keepalived, ipmi_sim and fence_ipmilan. The programs are built first, because starting a
 * daemon from source takes over a minute on such a kernel.
 */
import { parseArgs } from 'node:util';
import { methods } from '../lab/director-pair.ts';
import { directorTrial, openConnections, type TrialOptions, type TrialResult } from '../lab/director-trial.ts';
import { chosen, median, spread } from '../lab/figures.ts';
import { buildPrograms } from '../support/build.ts';

const contenders: Readonly<Record<string, Omit<TrialOptions, 'method'> & { readonly title: string }>> = {
  keepalived: { title: 'keepalived with advert_int 0.1', manager: 'keepalived', advertiseEvery: '0.1' },
  fast: {
    title: 'Systole without fencing, profile fast',
    manager: 'systole',
    fencing: 'none',
    timing: { profile: 'fast' },
  },
  lan: { title: 'Systole without fencing, profile lan', manager: 'systole', fencing: 'none' },
  fenced: { title: 'Systole with fence_ipmilan, profile lan', manager: 'systole', fencing: 'ipmi' },
};

type Fault = TrialResult['takeovers'][number]['fault'];

const outagesOf = ({ takeovers }: TrialResult, fault: Fault): readonly number[] =>
  takeovers.filter((one) => one.fault === fault).map(({ outageMs }) => outageMs);

function summary(result: TrialResult, fault: Fault, peer: TrialResult | undefined): string {
  const all = result.takeovers.filter((one) => one.fault === fault);
  const peerMs = peer === undefined ? 0 : median(outagesOf(peer, fault));
  const ratio = peerMs === 0 ? '' : `, ${(median(outagesOf(result, fault)) / peerMs).toFixed(2)} times keepalived's`;
  const requests = spread(all.map(({ requestsLost }) => requestsLost));
  return `outage ${spread(outagesOf(result, fault))} ms${ratio}; requests lost ${requests}`;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      trials: { type: 'string', default: '3' },
      only: { type: 'string' },
      method: { type: 'string', default: 'dr' },
      steps: { type: 'boolean', default: false },
    },
  });
  const trials = Number(values.trials);
  if (!Number.isInteger(trials) || trials < 1)
    throw new Error(`--trials must be a positive integer, not ${values.trials}`);
  const method = methods.find((one) => one === values.method);
  if (method === undefined) throw new Error(`--method must be one of ${methods.join(', ')}, not ${values.method}`);
  const selected = chosen(contenders, values.only).filter(([, { fencing }]) => fencing !== 'none' || method === 'dr');
  const programs = process.env['LAB_PROGRAMS'] ?? (await buildPrograms());
  console.log(
    `Median (range) of ${trials} trials, with a request every 10 ms and ${openConnections} open connections.`,
  );
  let peer: TrialResult | undefined;
  for (const [, { title, ...options }] of selected) {
    console.log(title);
    const onStep = (text: string): void => void (values.steps && console.log(`  ${text}`));
    const result = await directorTrial({ ...options, method, trials, programs, isBenchmark: true, onStep });
    for (const { fault, steps } of result.takeovers) if (steps.length > 0) onStep([fault, ...steps].join('\n'));
    console.log(`  planned move: ${summary(result, 'standby', peer)}`);
    console.log(`  power cut: ${summary(result, 'power', peer)}`);
    console.log(
      `  connections that survived all of them: ${result.takeovers.at(-1)?.connectionsAlive} of ${openConnections}`,
    );
    if (options.manager === 'keepalived') peer = result;
  }
}
