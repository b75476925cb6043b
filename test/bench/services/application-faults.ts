/**
 * Measures how a pair of nodes handles the faults of a web application behind a floating address. The application is
 * checked every 5 s with a timeout of 5 s. Each contender has its own pair, and they run concurrently.
 */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Lab } from '../../lab/cluster.ts';
import { sleep, until } from '../../lab/command.ts';
import { spread } from '../../lab/figures.ts';
import { type Manager, managers, prepareForBoth, systole } from '../../lab/managers.ts';
import type { Answer } from '../../lab/probe.ts';
import { address, startProbe } from '../../netns/cluster.ts';
import { root } from '../../support/repository.ts';

const intervalMs = 5000;
/** A contender that has not recovered by then is not given that fault again. */
const recoveryMaxMs = 120_000;
const brokenMs = 30_000;
const warmUpMs = 60_000;
const briefFailureMs = 6000;
const longFailureMs = 600_000;
/** Enough to try each node once. */
const firstRoundMs = 60_000;
const probeEveryMs = 20;

interface Contender {
  readonly name: string;
  readonly manager: Manager;
  /** The end of the application's definition. */
  readonly settings: string;
  readonly programs: string;
}

interface Trial {
  readonly lab: Lab;
  readonly answers: readonly Answer[];
  /** Where the application runs. */
  readonly node: string;
}

/** Returns the time at which the signal was sent. */
async function signal({ lab, node }: Trial, name: string): Promise<number> {
  const script = `kill -${name} $(</run/flaky.pid); echo \${EPOCHREALTIME/[.,]/}`;
  return Math.ceil(Number(await lab.machine(node).run('bash', '-ec', script)) / 1000);
}

/** The milliseconds from `since` until a later request is answered, or infinity. */
async function recovery({ answers }: Trial, since: number, notFrom?: string): Promise<number> {
  while (Date.now() < since + recoveryMaxMs) {
    const first = answers.find(({ asked, from }) => asked > since && from !== undefined && from !== notFrom);
    if (first !== undefined) return first.answered - since;
    await sleep(200);
  }
  return Infinity;
}

/** For how long requests have failed since then. */
const failedMs = ({ answers }: Trial, since: number): number =>
  probeEveryMs * answers.filter(({ asked, from }) => asked > since && from === undefined).length;

type Fault = (trial: Trial) => Promise<number>;

/**
 * Each returns the outage in milliseconds. That of `cannot-start` is counted from the end of its cause, and that of
 * `check-fails-everywhere` from the end of its first minute.
 */
export const applicationFaults: Readonly<Record<string, Fault>> = {
  killed: async (trial) => recovery(trial, await signal(trial, 'KILL')),
  hang: async (trial) => recovery(trial, await signal(trial, 'USR1')),
  'spurious-check': async (trial) => {
    const since = Date.now();
    const file = await trial.lab.file('blip', '');
    await until('a check has failed', () => !existsSync(file), recoveryMaxMs);
    await sleep(intervalMs);
    const refused = trial.answers.find(({ asked, isRefused }) => asked > since && isRefused === true);
    return refused === undefined ? 0 : recovery(trial, refused.asked);
  },
  'crash-loop': async (trial) => {
    const file = await trial.lab.file(`dies-${trial.node}`, '');
    const outageMs = await recovery(trial, await signal(trial, 'KILL'), trial.node);
    await rm(file);
    return outageMs;
  },
  'cannot-start': async (trial) => {
    const file = await trial.lab.file('broken', '');
    await signal(trial, 'KILL');
    await sleep(brokenMs);
    await rm(file);
    return recovery(trial, Date.now());
  },
  'errors-on-one-node': async (trial) => {
    const file = await trial.lab.file(`errs-${trial.node}`, '');
    const outageMs = await recovery(trial, Date.now(), trial.node);
    await rm(file);
    return outageMs;
  },
  'brief-check-failure': async (trial) => {
    const warmUp = await trial.lab.file('warm-up', String(warmUpMs / 1000));
    await recovery(trial, await signal(trial, 'KILL'));
    await sleep(intervalMs * (1 + Math.random()));
    const since = Date.now();
    const file = await trial.lab.file('unhealthy', '');
    await sleep(briefFailureMs);
    await rm(file);
    await sleep(2 * intervalMs);
    await recovery(trial, Date.now());
    const outageMs = failedMs(trial, since);
    // The next fault must meet an application that starts quickly.
    await rm(warmUp);
    await recovery(trial, await signal(trial, 'KILL'));
    return outageMs;
  },
  'check-fails-everywhere': async (trial) => {
    const since = Date.now() + firstRoundMs;
    const file = await trial.lab.file('unhealthy', '');
    await sleep(longFailureMs);
    const outageMs = failedMs(trial, since);
    await rm(file);
    return outageMs;
  },
};

interface Comparison {
  readonly faults: readonly (readonly [string, Fault])[];
  readonly rounds: number;
  readonly programs: string;
  readonly isAlone: boolean;
  /** The programs of an earlier release to compare with. */
  readonly release: string | undefined;
}

export async function compareApplicationFaults(comparison: Comparison): Promise<void> {
  const { faults, programs, release, isAlone } = comparison;
  const healing = 'meta self-healing=true health-check=http://127.0.0.1:8080/health';
  const tuned = 'check=true meta migration-threshold=3 failure-timeout=60s';
  const contenders: readonly Contender[] = [
    { name: systole.name, manager: systole, settings: healing, programs },
    ...(release === undefined
      ? []
      : [{ name: 'earlier release', manager: systole, settings: healing, programs: release }]),
    ...managers(isAlone)
      .slice(1)
      .flatMap((manager) => [
        { name: manager.name, manager, settings: 'check=true', programs },
        { name: `${manager.name}, tuned`, manager, settings: tuned, programs },
      ]),
  ];
  const results = await Promise.all(contenders.map((one) => measure(one, comparison)));
  for (const [fault] of faults) {
    const cells = contenders.map(({ name }, index) => {
      const samples = results[index]?.get(fault) ?? [];
      return `${name} ${samples.includes(Infinity) ? `not within ${recoveryMaxMs / 1000} s` : spread(samples)}`;
    });
    console.log(`${fault}: ${cells.join('; ')}`);
  }
}

async function measure(
  contender: Contender,
  { faults, rounds }: Comparison,
): Promise<ReadonlyMap<string, readonly number[]>> {
  const { manager, settings, programs } = contender;
  const lab = await Lab.open({
    nodes: ['n1', 'n2'],
    quorum: { two_node: true },
    settings: { timing: { profile: 'wan' } },
    programs,
    agents: [join(root, 'test', 'netns', 'agents')],
    prepare: prepareForBoth,
  });
  try {
    await manager.start(lab);
    await manager.load(
      lab,
      `primitive address ${manager.addressAgent} params ip=${address} cidr_netmask=24 op monitor interval=60s
primitive app ocf:trial:flaky params faults=${lab.folder} ${settings} op start timeout=100s op monitor interval=${intervalMs}ms timeout=20s
group web address app
rsc_defaults resource-stickiness=100
property stonith-enabled=false
`,
    );
    const answers = await startProbe(lab, `http://${address}:8080/`, probeEveryMs);
    const results = new Map<string, readonly number[]>();
    for (const [name, fault] of faults) {
      const samples: number[] = [];
      while (samples.length < rounds && !samples.includes(Infinity)) {
        await (manager === systole
          ? lab.systole('n1', 'resource', 'cleanup', 'app')
          : lab.machine('n1').run('crm_resource', '--cleanup'));
        // The faults are spread evenly over the monitor interval. Random moments would decide a comparison of a few trials.
        await sleep(2000 + ((samples.length + 0.5) / rounds) * intervalMs);
        const node = await until('the application responds', () => answers.at(-1)?.from, recoveryMaxMs);
        samples.push(await fault({ lab, answers, node }));
        console.error(`${contender.name}, ${name}: ${samples.at(-1)}`);
      }
      results.set(name, samples);
    }
    return results;
  } finally {
    await lab.close();
  }
}
