/** Two nodes in two-node mode with a hot standby web server, whose address prefers n1. The client is also their gateway. */
import process from 'node:process';
import type { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { processesOfMachine, sendSignal } from '../lab/processes.ts';
import { address, openCluster, type TestCluster } from './cluster.ts';

export const pairNodes = ['n1', 'n2'] as const;

/** It responds with its node's name. `/dev/shm/broken` makes every page fail, and `/dev/shm/unready` only the health page. */
const server = `
const { existsSync } = require('node:fs');
require('node:http').createServer(({ url }, response) => {
  const fails = existsSync('/dev/shm/broken') || (url === '/health' && existsSync('/dev/shm/unready'));
  response.writeHead(fails ? 503 : 200).end(fails ? 'failed' : require('node:os').hostname());
}).listen(80);
`;

const configuration = `
rsc_defaults self-healing=true
primitive server ocf:systole:command params command="${process.execPath} FOLDER/server.cjs" meta health-check=http://127.0.0.1/health op start timeout=100s interval=0 op monitor interval=2s timeout=100s
clone web server meta hot-standby=true allow-duplicates=true
primitive web-ip ocf:systole:vip params ip=${address} meta allow-duplicates=true op monitor interval=10s
colocation web-ip-with-web 1000: web-ip web
location home web-ip 50: n1
`;

export const addGateway = (lab: Lab, node: string): Promise<unknown> =>
  lab.machine(node).run('ip', 'route', 'add', 'default', 'via', '10.77.0.250');

export const openStatelessPair = (programs?: string): Promise<TestCluster> =>
  openCluster(configuration, {
    nodes: pairNodes,
    quorum: { two_node: true },
    settings: { timing: { profile: 'wan' } },
    ...(programs !== undefined && { programs }),
    beforeDaemons: async (lab) => {
      await lab.file('server.cjs', server);
      for (const node of pairNodes) await addGateway(lab, node);
    },
  });

/** Makes the switch drop what matches any of the nftables expressions, all at the same time, until `unfilter`. */
export const filter = (lab: Lab, ...matches: readonly string[]): Promise<unknown> =>
  lab.network.switch.run(
    'nft',
    [
      'add table bridge site',
      'add chain bridge site forward { type filter hook forward priority 0; }',
      ...matches.map((match) => `add rule bridge site forward ${match} drop`),
    ].join('; '),
  );

export const unfilter = (lab: Lab): Promise<unknown> => lab.network.switch.run('nft', 'flush ruleset');

/** The expressions for `filter` that match a node's IPv4 packets. */
export const ipPackets = (lab: Lab, node: string, ...directions: readonly ('to' | 'from')[]): readonly string[] =>
  directions.map(
    (direction) => `ether type ip ${direction === 'to' ? 'oifname' : 'iifname'} ${lab.network.port(node)}`,
  );

/** Freezes or resumes all processes of a machine. Its kernel keeps answering. */
export function signalAll(lab: Lab, node: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
  for (const pid of processesOfMachine(lab.machine(node).pid)) sendSignal(pid, signal);
}

export async function resetLink(lab: Lab, node: string): Promise<void> {
  await lab.network.cut(node);
  await sleep(2000);
  await lab.network.mend(node);
}

/** The node that responds to the client, or an empty string. */
export async function responder(lab: Lab, host = address): Promise<string> {
  return (await lab.client.tryRun(['curl', '-fsm', '1', `http://${host}/`])).stdout;
}
