/** `npm run demo -- --console`: keeps a demo cluster running on loopback, prints a sign-in link, and injects failures on request. */
import { rm, writeFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { styleText } from 'node:util';
import type { ConsoleLink } from '@systole/api';
import { build } from 'rolldown';
import { pageBuild } from '../../packages/console/page/build.ts';
import { until } from '../../test/lab/command.ts';
import { root } from '../../test/support/repository.ts';
import { LoopbackCluster, nodes } from './loopback-cluster.ts';
import { Narrator } from './narrator.ts';

const port = 15_417;

const help = `Type a command here, and watch the console:
    break      put a mistake into the web server's configuration on its current node
    fix        correct the mistake; then clean up the failure in the console
    kill NODE  cut the power of n1, n2 or n3; power it on again in the console
    on NODE    restore the power of a node
    link       print another sign-in link
    quit       stop the cluster and delete it (or press Ctrl-C)`;

/** Browsers share cookies between the ports of one host, so each node gets its own address where the system has several. */
function consoleAddressOf(node: string): string {
  const index = nodes.findIndex((name) => name === node);
  return process.platform === 'linux' ? `127.0.0.${index + 1}:${port}` : `127.0.0.1:${port + index}`;
}

export async function consoleDemo(): Promise<number> {
  const narrator = new Narrator();
  const interrupted = Promise.withResolvers<void>();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupted.resolve());
  const pageDirectory = join(root, 'dist/packages/console/page');
  await rm(pageDirectory, { recursive: true, force: true });
  await build(pageBuild(pageDirectory));
  const cluster = await LoopbackCluster.create({
    consoleAddressOf,
    onLog: (line) => line['level'] !== 'info' && narrator.logLine(line),
  });
  try {
    await Promise.race([interrupted.promise, prepare(cluster, narrator).then(() => serve(cluster, narrator))]);
    return 0;
  } finally {
    await cluster.close();
  }
}

async function prepare(cluster: LoopbackCluster, narrator: Narrator): Promise<void> {
  narrator.heading('Starting three daemons on loopback with examples/demo/shop.crm');
  await cluster.start(await readFile(join(import.meta.dirname, 'shop.crm'), 'utf8'));
  await cluster.nodeOf('www');
  await printLink(cluster, narrator);
  narrator.print('The browser warns about the certificate, which the demo cluster has issued itself.');
  narrator.print(`For a shell: npx systole --config ${cluster.configurationFile('n1')}\n`);
  narrator.print(help);
}

async function printLink(cluster: LoopbackCluster, narrator: Narrator): Promise<void> {
  const [node] = cluster.poweredOn;
  if (node === undefined) throw new Error('all nodes are off; power one on first');
  const listening = async (): Promise<string | false> => {
    const { url, isUp } = JSON.parse(await cluster.systole(node, 'console', 'link', '--json')) as ConsoleLink;
    return isUp && url;
  };
  const url = await until('the console is listening', listening, 30_000, 500);
  narrator.heading('Sign in to the console (the link is single-use and expires in ten minutes)');
  narrator.print(`${styleText('cyan', url)}\n`);
}

/** Returns on `quit`. If standard input is closed, the cluster keeps running until a signal arrives. */
async function serve(cluster: LoopbackCluster, narrator: Narrator): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const [command = '', node = ''] = line.trim().split(/\s+/);
    if (command === 'quit') return;
    narrator.resetClock();
    await execute(cluster, narrator, command, node).catch((error: unknown) => narrator.print((error as Error).message));
  }
  await new Promise(() => undefined);
}

async function execute(cluster: LoopbackCluster, narrator: Narrator, command: string, node: string): Promise<void> {
  const mistakeOn = (name: string): string => join(cluster.agentDirectory(name), 'webserver.broken');
  const isNode = nodes.some((name) => name === node);
  if (command === 'link') await printLink(cluster, narrator);
  else if (command === 'kill' && isNode) await cluster.powerOff(node);
  else if (command === 'on' && isNode) await cluster.powerOn(node);
  else if (command === 'break') await writeFile(mistakeOn(await cluster.nodeOf('www')), '');
  else if (command === 'fix') for (const name of nodes) await rm(mistakeOn(name), { force: true });
  else narrator.print(help);
}
