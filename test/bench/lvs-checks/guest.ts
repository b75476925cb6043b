/** The guest's part of the `lvs-checks` benchmark. This process is all the real servers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { run, sleep, until } from '../../lab/command.ts';
import { root } from '../../support/repository.ts';

export interface Layout {
  /** Each has ten real servers. */
  readonly services: number;
  /** Whether all services use the same ten hosts. */
  readonly isShared: boolean;
  readonly everyS: number;
  /** How often one host dies and returns. */
  readonly deaths: number;
}

export interface Figures {
  readonly cpuPercent: number;
  readonly requestsPerS: number;
  readonly fromFirstMs: readonly number[];
  readonly fromLastMs: readonly number[];
}

const [warmUpMs, windowMs] = [8000, 16_000];
const pollMs = 2;
/** 127.0.0.20, as /proc/net/ip_vs lists it. */
const [victim, listedVictim] = ['127.0.0.20', '7F000014:'];

let requests = 0;
/** The times at which the victim has failed a check; undefined while it is healthy. */
let failures: number[] | undefined;

const server = createServer((socket) => {
  socket.on('error', () => undefined); // a check may hang up first
  socket.once('data', () => {
    requests += 1;
    const isDead = failures !== undefined && socket.localAddress === victim;
    if (isDead) failures?.push(performance.now());
    socket.end(`HTTP/1.1 ${isDead ? '503 Down' : '200 OK'}\r\nContent-Length: 2\r\n\r\nok`);
  });
});

/** The CPU time of a process and its finished children, in ticks of 10 ms. */
const cpuTicks = (pid: number): number =>
  (readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1) ?? '')
    .split(' ')
    .slice(11, 15)
    .reduce((sum, ticks) => sum + Number(ticks), 0);

const victimEntries = (): number => readFileSync('/proc/net/ip_vs', 'latin1').split(listedVictim).length - 1;

async function measure(pid: number, { services, everyS, deaths }: Layout): Promise<Figures> {
  await sleep(warmUpMs);
  const [ticks, counted, since] = [cpuTicks(pid), requests, performance.now()];
  await sleep(windowMs);
  const seconds = (performance.now() - since) / 1000;
  const [cpuPercent, requestsPerS] = [(cpuTicks(pid) - ticks) / seconds, (requests - counted) / seconds];
  const [fromFirstMs, fromLastMs] = [[] as number[], [] as number[]];
  for (let death = 0; death < deaths; death += 1) {
    const times: number[] = [];
    failures = times;
    // Reading the table takes CPU time from the checker, so it is read only shortly after a failed check.
    const isOut = (): boolean => performance.now() - (times.at(-1) ?? -Infinity) < 2000 && victimEntries() === 0;
    await until('the host is out of all services', isOut, 10_000 * everyS, pollMs);
    const out = performance.now();
    failures = undefined;
    fromFirstMs.push(out - (times[0] ?? 0));
    fromLastMs.push(out - (times.at(-1) ?? 0));
    await until('the host is back', () => victimEntries() === services, 10_000 * everyS, 200);
    await sleep(1000);
  }
  return { cpuPercent, requestsPerS, fromFirstMs, fromLastMs };
}

async function bySystole(file: string, layout: Layout): Promise<Figures> {
  const environment = { ...process.env, OCF_RESOURCE_INSTANCE: 'bench', OCF_RESKEY_file: file };
  const act = (action: string): Promise<string> =>
    run([join(root, 'packages/ra/agents/ipvs/ipvs'), action], { environment, timeoutMs: 120_000 });
  await act('start');
  const before = requests;
  await until('the checks have begun', () => requests > before, 120_000);
  const figures = await measure(
    Number.parseInt(readFileSync('/run/resource-agents/ipvs-bench/checker.pid', 'utf8'), 10),
    layout,
  );
  await act('monitor');
  await act('stop');
  return figures;
}

async function byKeepalived(file: string, layout: Layout): Promise<Figures> {
  const keepalived = spawn('keepalived', ['--dont-fork', `--use-file=${file}`], { stdio: 'ignore' });
  const before = requests;
  await until('the checks have begun', () => requests > before + 10, 120_000);
  const figures = await measure(Number(readFileSync('/run/checkers.pid', 'utf8')), layout);
  keepalived.kill();
  await once(keepalived, 'exit');
  return figures;
}

if (import.meta.main) {
  const [directory = '', layouts = '[]'] = process.argv.slice(2);
  await run(['modprobe', '-a', 'ipv6', 'ip_vs', 'ip_vs_wlc']);
  // A busy checker must not delay the measurement. Child processes do not inherit the priority.
  await run(['chrt', '--reset-on-fork', '--fifo', '--pid', '1', String(process.pid)]);
  await once(server.listen({ port: 8080, host: '0.0.0.0', backlog: 4096 }), 'listening');
  for (const [name, layout] of JSON.parse(layouts) as [string, Layout][]) {
    const value = [
      await bySystole(join(directory, `${name}.rules`), layout),
      await byKeepalived(join(directory, `${name}.conf`), layout),
    ];
    console.log(JSON.stringify({ found: name, value }));
  }
  server.close();
}
