/**
 * Compares idle nodes with stateless services. Each contender is a cluster of one machine, and all are measured at the same
 * time. The figures cover every process of a machine, including systemd and the servers, minus those of a machine on which
 * the same units run without a manager. The first contender also runs without services, because a daemon's idle cost falls
 * during its first minutes.
 */
import { readFileSync } from 'node:fs';
import os from 'node:os';
import process from 'node:process';
import { sleep } from '../../lab/command.ts';
import { median, sideBySide, spread } from '../../lab/figures.ts';
import type { Machine } from '../../lab/namespaces.ts';
import { cgroupMs, proportionalMB } from '../../lab/spent.ts';
import { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { type Contender, type Settings, systemdAlone, withoutServices } from './contenders.ts';
import { installUnits, type Service, servicesUpTo } from './units.ts';

/** Memory is the mean of several readings, so that short-lived processes count in proportion to their lifetime. */
const memoryReadings = 7;

interface Usage {
  /** The CPU time of the whole machine, and the part of it that the web servers used, in milliseconds per second. */
  readonly totalMs: number;
  readonly serversMs: number;
  /** Accepted TCP connections per second. Only the health checks connect. */
  readonly checks: number;
  readonly megabytes: number;
}

function acceptedConnections(machine: Machine): number {
  const [names = [], values = []] = readFileSync(`/proc/${machine.pid}/net/snmp`, 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('Tcp:'))
    .map((line) => line.split(' '));
  return Number(values[names.indexOf('PassiveOpens')]);
}

async function usageOf(machine: Machine, services: readonly Service[], seconds: number): Promise<Usage> {
  const counters = () => ({
    at: performance.now(),
    totalMs: cgroupMs(machine),
    serversMs: services.reduce((sum, { name }) => sum + cgroupMs(machine, `system.slice/${name}.service`), 0),
    checks: acceptedConnections(machine),
  });
  const before = counters();
  let megabytes = 0;
  for (let reading = 1; reading <= memoryReadings; reading++) {
    megabytes += proportionalMB(machine) / memoryReadings;
    await sleep(Math.max(0, before.at + (reading * seconds * 1000) / memoryReadings - performance.now()));
  }
  const after = counters();
  const rate = (name: keyof typeof after): number => (1000 * (after[name] - before[name])) / (after.at - before.at);
  return { totalMs: rate('totalMs'), serversMs: rate('serversMs'), checks: rate('checks'), megabytes };
}

export async function compareIdleNodes(
  contenders: readonly Contender[],
  debianPackage: string,
  { sizes, rounds, seconds, restS }: Settings,
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const open = async (contender: Contender) => {
    const cluster = stack.use(await SystemdCluster.open(contender.debianPackage, ['n1']));
    await installUnits(cluster, servicesUpTo(Math.max(...sizes)));
    return { manager: contender.managerOf(cluster, 'stateless'), machine: cluster.lab.machine('n1') };
  };
  const baseline = await open(systemdAlone(debianPackage));
  const sites: (typeof baseline)[] = [];
  for (const contender of [...contenders, ...contenders.slice(0, 1).map(withoutServices)])
    sites.push(await open(contender));
  await Promise.all(sites.map(({ manager }) => manager.start()));

  /** Returns each contender's usage in each round. */
  const measure = async (services: readonly Service[], hasChecks: boolean): Promise<readonly Usage[][]> => {
    await Promise.all([baseline, ...sites].map(({ manager }) => manager.run(services, hasChecks)));
    console.error(`  ${services.length} services are configured after ${Math.round(process.uptime())} s`);
    await sleep(restS * 1000);
    const samples = sites.map((): Usage[] => []);
    for (let round = 0; round < rounds; round++) {
      const [base, usages] = await Promise.all([
        usageOf(baseline.machine, services, seconds),
        Promise.all(sites.map(({ machine }) => usageOf(machine, services, seconds))),
      ]);
      for (const [index, usage] of usages.entries())
        samples[index]?.push({
          ...usage,
          totalMs: usage.totalMs - base.totalMs,
          megabytes: usage.megabytes - base.megabytes,
        });
    }
    return samples;
  };
  const print = (
    title: string,
    digits: number,
    samples: readonly Usage[][],
    figure: (usage: Usage, contender: number) => number,
  ): void => {
    const named = contenders.map(
      ({ name }, index) => [name, (samples[index] ?? []).map((usage) => figure(usage, index))] as const,
    );
    console.log(`  ${title}: ${sideBySide(named, digits)}`);
  };

  for (const size of sizes) {
    const services = servicesUpTo(size);
    const checked = await measure(services, true);
    console.log(`Idle node with ${size} services; load ${os.loadavg()[0]?.toFixed(1)}`);
    print('CPU, % of a core', 2, checked, ({ totalMs }) => totalMs / 10);
    print('Memory (PSS), MB', 1, checked, ({ megabytes }) => megabytes);
    if (size === 0) continue;
    const [own = [], empty = []] = [checked[0], checked.at(-1)];
    const added = own.map(({ totalMs }, round) => (totalMs - (empty[round]?.totalMs ?? Number.NaN)) / 10);
    console.log(`  CPU that the services add to an empty Systole node, % of a core: ${spread(added, 2)}`);
    print("The servers' part of the CPU, % of a core", 2, checked, ({ serversMs }) => serversMs / 10);
    print('Checks per second', 1, checked, ({ checks }) => checks);
    if (size !== sizes.at(-1)) continue;
    const unchecked = await measure(services, false);
    const withoutChecksMs = unchecked.map((usages) => median(usages.map(({ totalMs }) => totalMs)));
    print('CPU without the checks, % of a core', 2, unchecked, ({ totalMs }) => totalMs / 10);
    print(
      "CPU time per check, without the server's, ms",
      2,
      checked,
      ({ totalMs, serversMs, checks }, index) => (totalMs - serversMs - (withoutChecksMs[index] ?? 0)) / checks,
    );
  }
}
