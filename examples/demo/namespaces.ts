/** The demo on three machines made of namespaces. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { styleText } from 'node:util';
import { Lab, type NodeStatus } from '../../test/lab/cluster.ts';
import { sleep, until } from '../../test/lab/command.ts';
import { longestOutage } from '../../test/lab/outage.ts';
import type { Answer } from '../../test/lab/probe.ts';
import { root } from '../../test/support/repository.ts';
import { breakdown } from './breakdown.ts';
import { Narrator } from './narrator.ts';
import { choosePrograms } from './programs.ts';

const nodes = ['n1', 'n2', 'n3'] as const;
const page = 'http://10.77.0.100:8080/';
const probeEveryMs = 10;

export async function namespacesDemo(): Promise<number> {
  const narrator = new Narrator();
  narrator.heading('Starting three machines, a network switch, a client and a power switch');
  process.env['LAB_PROGRAMS'] ??= choosePrograms(narrator);
  const lab = await Lab.open({
    nodes: [...nodes],
    onLog: (line) => narrator.logLine(line),
    onText: (node, text) => narrator.print(`${node}: ${text}`),
    // Adds the example's init script to the machines' own agents.
    agents: ['/usr/lib/ocf', join(root, 'examples', 'web', 'init.d'), '/etc/init.d'],
  });
  process.once('SIGINT', () => void lab.close().finally(() => process.exit(130)));
  try {
    return await play(lab, narrator);
  } finally {
    await lab.close();
    narrator.print('the demo cluster has been removed');
  }
}

async function play(lab: Lab, narrator: Narrator): Promise<number> {
  await Promise.all(nodes.map((node) => lab.startDaemon(node)));
  narrator.print('waiting for the daemons to form a cluster');
  await lab.settled(nodes);

  narrator.heading('Loading examples/demo/web.crm: a web server behind a floating IP address, with power fencing');
  narrator.resetClock();
  await configure(lab);
  const first = await until('the service runs', async () => activeNode(await lab.status('n1')), 60_000);
  const answers = probe(lab);
  await until('the client gets a response', () => answers.some((answer) => answer.from !== undefined), 20_000);
  await sleep(500);
  narrator.print(`a client requests ${page} every ${probeEveryMs} ms; ${styleText('green', first)} responds`);

  narrator.heading(`Cutting the power of ${first}`);
  narrator.resetClock();
  const fault = Date.now();
  await lab.powerOff(first);
  // Killing the machine's processes takes a moment, in which its server may still respond.
  const off = Date.now();
  const survivors = nodes.filter((node) => node !== first);
  const second = await until(
    'another node responds',
    () =>
      answers.findLast((answer) => answer.asked > fault && answer.from !== undefined && answer.from !== first)?.from,
    30_000,
    20,
  );
  await sleep(500);
  const outage = longestOutage(answers, fault);
  if (outage === undefined) throw new Error('the client saw no outage, although the active node lost power');
  narrator.heading(
    `${styleText('green', second)} responds. The client waited ${styleText('bold', `${outage.durationMs} ms`)}:`,
  );
  for (const { name, ms } of breakdown({ log: lab.log, fault, back: outage.firstGood, resource: 'address' })) {
    narrator.print(`${String(ms).padStart(5)} ms  ${name}`);
  }
  await lab.settled(survivors);

  narrator.heading(`Restarting ${first}`);
  narrator.resetClock();
  // Fencing is a reboot, so the power switch may already be booting the node.
  if (!lab.machine(first).isOn) await lab.boot(first);
  await lab.settled(nodes);
  const now = activeNode(await lab.status(second));
  narrator.print(
    now === second
      ? `the service stays on ${second}: stickiness (100) is more than the preference for n1 (50)`
      : `the service went back to ${now ?? 'nowhere'}`,
  );
  process.stdout.write(`\n${(await lab.systole(second, 'status')).trimEnd()}\n\n`);

  const holders = new Set(answers.filter((answer) => answer.asked > off).map(({ from }) => from));
  holders.delete(undefined);
  narrator.print(`${answers.length} requests were sent; after the fault only ${[...holders].join(', ')} responded`);
  return now === second && holders.size === 1 ? 0 : 1;
}

async function configure(lab: Lab): Promise<void> {
  const text = await readFile(join(root, 'examples', 'demo', 'web.crm'), 'utf8');
  const here = text.replaceAll('/run/lab/power.sock', lab.power.socketPath);
  const file = lab.file('web.crm', here);
  await lab.systole('n1', 'configure', 'load', 'update', await file);
}

/** Starts the client. Its results are appended to the returned list. */
function probe(lab: Lab): readonly Answer[] {
  const answers: Answer[] = [];
  lab.client.start(
    [process.execPath, join(root, 'test', 'lab', 'probe.ts'), page, String(probeEveryMs)],
    (line, stream) => {
      if (stream === 'stdout') answers.push(JSON.parse(line) as Answer);
    },
  );
  return answers;
}

function activeNode(status: NodeStatus | undefined): string | undefined {
  const www = status?.resources.find(
    (resource) => (resource.id ?? resource.rsc) === 'www' && resource.role === 'Started',
  );
  return status?.transition.state === 'idle' ? www?.nodes[0] : undefined;
}
