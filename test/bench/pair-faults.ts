/**
 * Applies single faults to a stateless pair, and measures for how long a client's requests fail. keepalived runs on the
 * same machines at the same time, with its own address. An earlier release runs separately.
 *
 *   npm run bench -- pair-faults [--release COMMIT] [--only NAME,…] [--seconds 15] [--steps]
 *
 * `--steps` prints Systole's log for each fault.
 *
 * Requires root, nft, curl and keepalived.
 */
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import type { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { chosen } from '../lab/figures.ts';
import { missingKeepalived } from '../lab/keepalived-pair.ts';
import type { Answer } from '../lab/probe.ts';
import { stepsBetween } from '../lab/steps.ts';
import { address } from '../netns/cluster.ts';
import {
  addGateway,
  filter,
  ipPackets,
  openStatelessPair,
  pairNodes,
  resetLink,
  responder,
  signalAll,
  unfilter,
} from '../netns/stateless-pair.ts';
import { buildPrograms, buildReleased } from '../support/build.ts';
import { root } from '../support/repository.ts';

const addresses = [address, '10.77.0.101'] as const;
const request = { everyMs: 200, timeoutMs: 1000 };

type Step = (lab: Lab, node: string) => unknown;

interface Fault {
  readonly inject: Step;
  readonly repair?: Step;
}

const atSwitch = (matches: (lab: Lab, node: string) => readonly string[]): Fault => ({
  inject: (lab, node) => filter(lab, ...matches(lab, node)),
  repair: unfilter,
});

const ownFirewall = (hook: 'input' | 'output'): Fault => ({
  inject: (lab, node) =>
    lab
      .machine(node)
      .run(
        'nft',
        `add table inet own; add chain inet own every { type filter hook ${hook} priority 0; policy drop; }; add rule inet own every ${hook === 'input' ? 'iif' : 'oif'} lo accept`,
      ),
  repair: (lab, node) => lab.machine(node).run('nft', 'delete table inet own'),
});

const ofEitherNode: Readonly<Record<string, Fault>> = {
  'own-in': ownFirewall('input'),
  'own-out': ownFirewall('output'),
  'switch-in': atSwitch((lab, node) => ipPackets(lab, node, 'to')),
  'switch-out': atSwitch((lab, node) => ipPackets(lab, node, 'from')),
  'switch-both': atSwitch((lab, node) => ipPackets(lab, node, 'to', 'from')),
  'link-reset': { inject: resetLink },
};

const heartbeats = ['udp dport 5405', 'ip protocol 112'];

/** n1 has the address. A node is avoided after its check has failed, so that fault is the last. */
const faults: Readonly<Record<string, Fault & { readonly node: string }>> = {
  ...Object.fromEntries(
    Object.entries(ofEitherNode).flatMap(([name, fault]) => [
      [`holder-${name}`, { ...fault, node: 'n1' }],
      [`standby-${name}`, { ...fault, node: 'n2' }],
    ]),
  ),
  split: { node: 'n1', ...atSwitch(() => heartbeats) },
  'holder-hang': {
    node: 'n1',
    inject: (lab, node) => signalAll(lab, node, 'SIGSTOP'),
    repair: (lab, node) => signalAll(lab, node, 'SIGCONT'),
  },
  'holder-power': {
    node: 'n1',
    // Otherwise keepalived could notice the death of its parent, and hand over gracefully.
    inject: (lab, node) => {
      signalAll(lab, node, 'SIGSTOP');
      return lab.powerOff(node);
    },
    repair: async (lab, node) => {
      await lab.boot(node);
      await addGateway(lab, node);
      await startKeepalived(lab, node);
    },
  },
  'holder-broken': {
    node: 'n1',
    inject: (lab, node) => lab.machine(node).run('touch', '/dev/shm/broken'),
    repair: (lab, node) => lab.machine(node).run('rm', '/dev/shm/broken'),
  },
};

/** With the default timers, and a check like Systole's. */
async function startKeepalived(lab: Lab, node: string): Promise<void> {
  const file = await lab.file(
    `keepalived-${node}.conf`,
    `global_defs {\n script_user root\n}
vrrp_script web {\n script "/usr/bin/curl -fsm 2 http://127.0.0.1/health"\n interval 2\n fall 2\n}
vrrp_instance web {
  interface eth0
  virtual_router_id 7
  priority ${node === 'n1' ? 150 : 100}
  virtual_ipaddress {\n ${addresses[1]}\n }
  track_script {\n web\n }
}\n`,
  );
  lab.machine(node).start(['/usr/sbin/keepalived', '--dont-fork', '--vrrp', '--use-file', file], () => undefined);
}

/** Returns whether the node's peer was offline. */
async function readmitPeer(lab: Lab, node: string): Promise<boolean> {
  const peer = (await lab.status(node))?.nodes.find(({ name }) => name !== node);
  if (peer?.state === 'online') return false;
  if (peer !== undefined) await lab.trySystole(node, ['node', 'readmit', peer.name]);
  return true;
}

/** Waits until only n1 has both addresses, the client uses it, and n2 could take over. */
async function restored(lab: Lab): Promise<void> {
  const isRestored = async (): Promise<boolean> => {
    // Repeated faults trigger flap damping, on either node.
    const offline = await Promise.all(pairNodes.map((node) => readmitPeer(lab, node)));
    if (offline.includes(true)) return false;
    const listed = await lab.machine('n2').run('ip', '-o', 'address');
    if (addresses.some((one) => listed.includes(` ${one}/`))) return false;
    await lab.client.run('ip', 'neighbour', 'flush', 'dev', 'eth0');
    const responders = await Promise.all([...addresses, lab.address('n2')].map((host) => responder(lab, host)));
    return responders.join(' ') === 'n1 n1 n2';
  };
  await lab.until('the pair has recovered', isRestored, 180_000, 2000);
  await lab.settled(pairNodes);
  // The announcements of a start last 6 s, and a node is cautious for 10 s after its link has returned.
  await sleep(10_000);
}

function startClient(lab: Lab, host: string): readonly Answer[] {
  const answers: Answer[] = [];
  const probe = [
    join(root, 'test', 'lab', 'probe.ts'),
    `http://${host}/`,
    `${request.everyMs}`,
    `${request.timeoutMs}`,
  ];
  lab.client.start([process.execPath, ...probe], (line, stream) => {
    if (stream === 'stdout') answers.push(JSON.parse(line) as Answer);
  });
  return answers;
}

/** The failed requests as seconds, marked if the last ones still failed. */
function outage(answers: readonly Answer[], since: number, until: number): string {
  const failed = answers.filter(({ asked, from = '' }) => asked >= since && asked < until && !/^n\d$/u.test(from));
  const isLasting = failed.filter(({ asked }) => asked >= until - 2000).length * request.everyMs >= 1600;
  return `${((failed.length * request.everyMs) / 1000).toFixed(1)}${isLasting ? ', not recovered' : ''}`;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      release: { type: 'string' },
      only: { type: 'string' },
      seconds: { type: 'string', default: '15' },
      steps: { type: 'boolean', default: false },
    },
  });
  const watchMs = 1000 * Number(values.seconds);
  if (!(watchMs >= 5000)) throw new Error(`--seconds must be at least 5, not ${values.seconds}`);
  if (missingKeepalived !== undefined) throw new Error(missingKeepalived);
  const programs =
    values.release === undefined ? await buildPrograms() : (await buildReleased(values.release)).programs;
  await using pair = await openStatelessPair(programs);
  const { lab } = pair;
  for (const node of pairNodes) await startKeepalived(lab, node);
  const clients = addresses.map((host) => startClient(lab, host));
  console.log(
    `Seconds of failed requests in the ${values.seconds} s after each fault.\n\n| Fault | Systole | keepalived |\n| --- | --- | --- |`,
  );
  for (const [name, { node, inject, repair }] of chosen(faults, values.only)) {
    await restored(lab);
    const since = Date.now();
    await inject(lab, node);
    await sleep(since + watchMs + request.timeoutMs - Date.now());
    console.log(`| ${name} | ${clients.map((answers) => outage(answers, since, since + watchMs)).join(' | ')} |`);
    if (values.steps) console.error(stepsBetween(lab, since, Date.now()).join('\n'));
    await repair?.(lab, node);
  }
}
