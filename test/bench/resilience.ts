/**
 * The cost of the resilience analysis in a large cluster: `npm run bench -- resilience [--nodes 32] [--resources 1000]`.
 *
 * The CIB is synthetic: half of the resources are in groups of four, and a tenth are colocated and ordered in pairs. The monitor
 * and the query process are the daemon's own, and this process stands in for its main thread.
 */
import { readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import process from 'node:process';
import { parseArgs } from 'node:util';
import type { StatusReport } from '@systole/api';
import { diff } from '@systole/cib';
import { instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';
import { standardPlaces } from '@systole/ra';
import { ResilienceMonitor } from '@systole/status/resilience-monitor';
import { Answers } from '../../packages/daemon/src/host/answers/answers.ts';
import { cluster, edited, factsOf, fence, present } from '../../packages/status/test/resilience-support.ts';

function statements(resources: number): readonly string[] {
  const range = (from: number, to: number, step: number): readonly number[] =>
    Array.from({ length: Math.floor((to - from) / step) }, (_, index) => from + index * step);
  const half = Math.floor(resources / 2);
  return [
    fence,
    'rsc_defaults resource-stickiness=100',
    ...range(0, resources, 1).map((at) => `primitive r${at} ocf:heartbeat:Dummy op monitor interval=10s`),
    ...range(0, half, 4).map((at) => `group g${at} r${at} r${at + 1} r${at + 2} r${at + 3}`),
    ...range(half, resources, 10).flatMap((at) => [
      `colocation c${at} inf: r${at} r${at + 1}`,
      `order o${at} r${at + 1} r${at}`,
    ]),
  ];
}

/** The CPU time and peak memory of this process's only child. */
function queryProcess(): { readonly cpuMs: number; readonly peakMB: number } {
  const pid = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').trim();
  if (pid === '') return { cpuMs: 0, peakMB: 0 };
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ').slice(11, 13) ?? [];
  const peakKB = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  return { cpuMs: 10 * (Number(user) + Number(system)), peakMB: Math.round(Number(peakKB) / 1024) };
}

async function measure(title: string, work: () => Promise<string>): Promise<void> {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  await new Promise((resolve) => setTimeout(resolve, 10));
  const [begin, own, child] = [performance.now(), process.threadCpuUsage(), queryProcess()];
  const result = await work();
  const { user, system } = process.threadCpuUsage(own);
  const tookMs = Math.round(performance.now() - begin);
  await new Promise((resolve) => setTimeout(resolve, 10));
  delay.disable();
  const { cpuMs, peakMB } = queryProcess();
  console.log(`${title}: ${result}`);
  console.log(
    `  ${tookMs} ms; main thread ${Math.round((user + system) / 1000)} ms CPU, longest pause ${Math.round(delay.max / 1e6)} ms`,
  );
  console.log(`  query process ${cpuMs - child.cpuMs} ms CPU, peak ${peakMB} MB`);
}

export async function run(args: readonly string[]): Promise<void> {
  const options = { nodes: { type: 'string', default: '32' }, resources: { type: 'string', default: '1000' } } as const;
  const { values } = parseArgs({ args: [...args], options });
  const names = Array.from({ length: Number(values.nodes) }, (_, index) => `n${index + 1}`);
  const cib = cluster(statements(Number(values.resources)), names);
  const report = { ...factsOf(cib).report, quorate: true, transition: { state: 'idle' } } as StatusReport;
  const node = {
    self: 'n1',
    cib,
    controller: { state: { isSettled: true, members: [] } },
    network: { links: [{ id: 0 }] },
    quorumSettings: {},
    messagingStatus: () => ({ peers: [] }),
  } as unknown as ClusterNode;
  const answers = new Answers(standardPlaces({ ra: 'packages/ra', stonith: 'packages/stonith' }));
  const monitor = new ResilienceMonitor({
    sources: {
      node,
      predict: (query, given, when) => answers.ask(query, given, when, ''),
      now: () => instant(Math.round(performance.now())),
      wall: () => present.now,
      timeZone: present.timeZone,
      isQuorum: (members) => 2 * members.length > names.length,
    },
    report: () => Promise.resolve(report),
  });
  const preview = (line: string): (() => Promise<string>) => {
    const change = diff(cib, edited(cib, [line], names));
    return async () => {
      const { lowered, unchecked = [] } = await monitor.preview({ change });
      return `${lowered.length} warnings, ${unchecked.length} nodes unchecked`;
    };
  };
  try {
    await measure('first status', async () => (await monitor.current('background')).summary);
    await measure('status during the analysis', async () => (await monitor.current('background')).summary);
    await measure('rest of the analysis', async () => (await monitor.current('wait')).summary);
    await measure('status afterwards', async () => (await monitor.current('background')).summary);
    await measure('preview of a standby', preview('node standby n2'));
    const last = Number(values.resources) - 1;
    await measure('preview of a pin', preview(`configure location pin r${last} rule -inf: #uname ne ${names.at(-1)}`));
  } finally {
    answers.close();
  }
}
