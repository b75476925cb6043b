/**
 * Measures what remote nodes cost the members, and how quickly a lost one is recovered: `npm run bench -- remotes
 * [--remotes 0,30,200] [--seconds 20] [--deaths 3]`, as root.
 *
 * Three namespace machines run the built daemon. Each remote node runs one service, monitored every 10 s. The remote
 * nodes that will fail are machines with `systole-remote`. The others share one process, each with its own executor,
 * key and TLS connection.
 */
import os from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Lab, type LogLine } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { RemoteMachine, writeRemoteFile } from '../lab/remote-machine.ts';
import { memoryMB, spentMs } from '../lab/spent.ts';
import { buildPrograms } from '../support/build.ts';

const members = ['n1', 'n2', 'n3'];
/** How long to wait for startup work to finish. */
const restMs = 15_000;
const timeoutMs = 120_000;

/** A service that may run on its remote node or on `n1`, and is probed nowhere else. */
const serviceOn = (node: string): string => `primitive on-${node} ocf:systole:dummy op monitor interval=10s
location on-${node}-there on-${node} resource-discovery=exclusive 100: ${node}
location on-${node}-spare on-${node} resource-discovery=exclusive 0: n1`;

/** Starts the remote nodes in one process, and returns the configuration of their connections. */
async function startTogether(lab: Lab, names: readonly string[]): Promise<readonly string[]> {
  if (names.length === 0) return [];
  await lab.addMachine('remotes');
  const portOf = (index: number): number => 6000 + index;
  const files: string[] = [];
  for (const [index, name] of names.entries()) {
    const run = `/run/${name}`;
    files.push(
      await writeRemoteFile(lab, name, { port: portOf(index), run, state: `${run}/state`, socket: `${run}/socket` }),
    );
  }
  // Each executor waits for kernel events in a thread of the libuv pool.
  const environment = { ...process.env, UV_THREADPOOL_SIZE: String(names.length + 4) };
  let listening = 0;
  lab.machine('remotes').start(
    [process.execPath, join(import.meta.dirname, 'remotes', 'executors.ts'), ...files],
    (line) => {
      if (line === 'listens') listening += 1;
      else console.error(line);
    },
    environment,
  );
  await lab.until('all executors listen', () => listening === names.length, timeoutMs);
  const server = lab.address('remotes');
  return names.map(
    (name, index) =>
      `primitive ${name} ocf:pacemaker:remote params server=${server} port=${portOf(index)} op monitor interval=10s`,
  );
}

/** Seconds from `act` until `n1` has logged a start of each resource. */
async function untilStarted(lab: Lab, resources: readonly string[], act: () => Promise<unknown>): Promise<string> {
  const [since, began] = [lab.log.length, Date.now()];
  await act();
  const last = (): LogLine | undefined => {
    const left = new Set(resources);
    return lab.log.slice(since).find(({ node, msg }) => {
      if (node === 'n1') left.delete(/^start of (\S+) on \S+ done/u.exec(msg)?.[1] ?? '');
      return left.size === 0;
    });
  };
  const { time } = await lab.until(`${resources.length} resources have started`, last, timeoutMs, 200);
  await lab.settled(['n1'], timeoutMs);
  return ((time - began) / 1000).toFixed(1);
}

async function atRest(lab: Lab, seconds: number): Promise<void> {
  await sleep(restMs);
  const before = members.map((node) => spentMs(lab.machine(node)));
  await sleep(seconds * 1000);
  const rows = members.map((node, index) => {
    const share = (spentMs(lab.machine(node)) - (before[index] ?? 0)) / seconds / 10;
    const memory = memoryMB(lab.machine(node), (command) => command.includes('systoled'));
    return `${node} ${share.toFixed(1)} % of a core, ${memory.toFixed(0)} MB`;
  });
  console.log(`  idle: ${rows.join('; ')}; the DC is ${(await lab.status('n1'))?.dc}`);
}

async function measure(lab: Lab, programs: string, count: number, deaths: number, seconds: number): Promise<void> {
  await Promise.all(members.map((node) => lab.startDaemon(node)));
  await lab.settled(members);
  const names = Array.from({ length: count }, (_, index) => `r${index + 1}`);
  const mortal = names.slice(0, deaths);
  const lines = [
    `primitive power stonith:fence_netns params socket=${lab.power.socketPath} op monitor interval=60s`,
    'property fencing-enabled=true fencing-action=off',
    'rsc_defaults resource-stickiness=10',
    ...(await startTogether(lab, names.slice(deaths))),
  ];
  for (const name of mortal) lines.push((await RemoteMachine.add(lab, name, programs)).connection);
  const file = await lab.file('remotes.crm', [...lines, ...names.map(serviceOn)].join('\n'));
  const load = (): Promise<string> => lab.systole('n1', 'configure', 'load', 'update', file);
  console.log(
    `  configured → all services run: ${await untilStarted(lab, ['power', ...names.map((name) => `on-${name}`)], load)} s`,
  );
  await atRest(lab, seconds);

  for (const name of mortal)
    console.log(
      `  ${name} dies → its service runs elsewhere: ${await untilStarted(lab, [`on-${name}`], () => lab.powerOff(name))} s`,
    );
  const { resources } = await lab.settled(members);
  const held = resources.flatMap(({ id = '', nodes }) => (names.includes(id) && nodes.includes('n3') ? [id] : []));
  if (held.length > 0)
    console.log(
      `  a member dies → its ${held.length} are connected again: ${await untilStarted(lab, held, () => lab.powerOff('n3'))} s`,
    );
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      remotes: { type: 'string', default: '0,30,200' },
      seconds: { type: 'string', default: '20' },
      deaths: { type: 'string', default: '3' },
    },
  });
  const programs = await buildPrograms();
  for (const count of values.remotes.split(',').map(Number)) {
    console.log(`${count} remote nodes; ${os.cpus().length} cores, load ${os.loadavg()[0]?.toFixed(1)}`);
    const lab = await Lab.open({ nodes: members, programs });
    try {
      await measure(lab, programs, count, Number(values.deaths), Number(values.seconds));
    } finally {
      await lab.close();
    }
  }
}
