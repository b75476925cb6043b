/**
 * The load balancer scenario: two directors, real servers, and a client that sends requests continuously. A trial first
 * puts the active director in standby, and then cuts the power of the other one, and measures the client's downtime
 * each time. Finally, real servers fail and return.
 */
import { sleep, until } from './command.ts';
import { byKeepalived } from './directors-by-keepalived.ts';
import { bySystole, membersOf, type SystoleOptions } from './directors-by-systole.ts';
import { Farm, farmOf, type Manager, type Method, Traffic, virtualAddress, Wiring } from './director-pair.ts';
import { Machine } from './namespaces.ts';
import { longestOutage } from './outage.ts';
import { stepsBetween } from './steps.ts';

interface Takeover {
  readonly fault: 'standby' | 'power';
  readonly from: string;
  readonly to: string;
  readonly outageMs: number;
  readonly requestsLost: number;
  /** How many of the previously open connections still carry data afterwards. */
  readonly connectionsAlive: number;
  readonly isNeighbourTold: boolean;
  /** The daemons' log from the fault until the cluster was idle. */
  readonly steps: readonly string[];
}

interface DeadServer {
  /** The time from the server's failure until its removal from the kernel's rules. */
  readonly outAfterMs: number;
  readonly refusedOnceOut: number;
  /** The response while all real servers were down; undefined without a sorry server. */
  readonly sorry?: string;
}

export interface TrialOptions extends SystoleOptions {
  readonly method: Method;
  readonly manager: 'systole' | 'keepalived';
  /** keepalived's `advert_int`, in seconds. */
  readonly advertiseEvery?: string;
  readonly trials?: number;
  readonly onStep?: (text: string) => void;
  /** Sends a request every 10 ms instead of 50, lets the directors become idle before each fault, and kills no real server. */
  readonly isBenchmark?: boolean;
}

export interface TrialResult {
  readonly activeAtFirst: string;
  readonly takeovers: readonly Takeover[];
  readonly deadServer?: DeadServer;
}

/** How many connections the client keeps open. */
export const openConnections = 4;

/**
 * How long a surviving connection may stall. TCP backs off exponentially, so its last retry interval is as long as the
 * outage.
 */
const retransmissionMs = 20_000;

export async function directorTrial(options: TrialOptions): Promise<TrialResult> {
  const { method, manager, advertiseEvery = '1', onStep: say = () => undefined } = options;
  const wiring = new Wiring(method);
  const plain = new Map<string, Machine>();
  await using pair =
    manager === 'keepalived'
      ? await byKeepalived(method, wiring, advertiseEvery)
      : await bySystole(method, wiring, options);
  say('the directors are managed');
  const farm = new Farm(method, (name) => plain.get(name) ?? pair.lab.machine(name));
  try {
    for (const name of farmOf(method)) {
      if (manager === 'keepalived' || !membersOf(method, options).includes(name)) {
        plain.set(name, await bootPlain(pair, wiring, method, name));
      }
      await farm.start(name);
    }
    return await scenario(pair, farm, options);
  } finally {
    for (const machine of plain.values()) await machine.powerOff();
  }
}

/** Boots a real server that no cluster manages, and configures it to accept packets for the virtual IP address. */
async function bootPlain({ lab }: Manager, wiring: Wiring, method: Method, name: string): Promise<Machine> {
  const server = wiring.build(name, lab) ?? new Machine(name);
  await server.boot();
  if (method !== 'nat') await lab.network.connect(server, `10.77.0.${10 + Number(name.slice(-1))}/24`);
  await wiring.wire(server);
  if (method === 'nat') return server;
  const device = method === 'tun' ? 'tunl0' : 'lo';
  if (method === 'tun') await server.run('modprobe', 'ipip');
  const quiet = ['arp_ignore=1', 'arp_announce=2', 'rp_filter=0'].map((word) => `net.ipv4.conf.all.${word}`);
  if (method === 'tun') quiet.push('net.ipv4.conf.tunl0.rp_filter=0');
  await server.run('sysctl', '-qw', ...quiet);
  await server.run('ip', 'link', 'set', device, 'up');
  await server.run('ip', 'address', 'add', `${virtualAddress}/32`, 'dev', device);
  return server;
}

async function scenario(pair: Manager, farm: Farm, options: TrialOptions): Promise<TrialResult> {
  const { method, manager, trials = 1, isBenchmark = false, onStep: say = () => undefined } = options;
  const activeAtFirst = await pair.active();
  const traffic = new Traffic(pair.lab.client, { connections: openConnections, everyMs: isBenchmark ? 10 : 50 });
  await traffic.flows(0);
  await until('every server answers', () => traffic.from(0).size === farmOf(method).length, 30_000);
  say(`${[...traffic.from(0)].toSorted().join(', ')} answer through ${activeAtFirst}`);

  const takeovers: Takeover[] = [];
  let active = activeAtFirst;
  for (let trial = 0; trial < trials; trial += 1) {
    for (const fault of ['standby', 'power'] as const) {
      // The kernel synchronizes connections periodically. The random part varies the phase of the heartbeats.
      await sleep(isBenchmark ? 3000 + Math.random() * 100 : 1000);
      const takeover = await takeOver(pair, traffic, active, fault);
      say(JSON.stringify({ ...takeover, steps: undefined }));
      takeovers.push(takeover);
      if (isBenchmark && takeovers.length === 2 * trials) break;
      if (fault === 'standby') await pair.online(active);
      else await pair.boot(active);
      active = await pair.active();
    }
  }
  if (manager === 'keepalived' || isBenchmark) return { activeAtFirst, takeovers };
  const deadServer = await killServers(pair, farm, traffic, active, method);
  say(JSON.stringify(deadServer));
  return { activeAtFirst, takeovers, deadServer };
}

async function takeOver(pair: Manager, traffic: Traffic, from: string, fault: Takeover['fault']): Promise<Takeover> {
  const neighbour = async (): Promise<string | undefined> =>
    /lladdr (\S+)/u.exec(await pair.lab.client.run('ip', 'neigh', 'show', virtualAddress))?.[1];
  const before = await neighbour();
  const since = Date.now();
  if (fault === 'standby') await pair.standby(from);
  else await pair.lab.powerOff(from);
  // Asking the directors would slow them down, so only the client is watched until the address has moved.
  await pair.lab.until(
    'the client uses the other director',
    async () => ((await neighbour()) ?? before) !== before,
    90_000,
    250,
  );
  const to = await until(
    'the other director is active',
    async () => {
      const now = await pair.active();
      return now === from ? undefined : now;
    },
    60_000,
  );
  await traffic.flows(Date.now());
  const back = Date.now();
  while (traffic.alive(back) < traffic.connections && Date.now() - back < retransmissionMs) await sleep(100);
  const outage = longestOutage(traffic.answers, since);
  const seen =
    outage === undefined
      ? []
      : [
          { time: outage.lastGood, node: 'client', msg: 'last successful request' },
          { time: outage.firstGood, node: 'client', msg: 'next successful request' },
        ];
  return {
    fault,
    from,
    to,
    outageMs: outage?.durationMs ?? 0,
    requestsLost: traffic.lost(since),
    connectionsAlive: traffic.alive(back),
    isNeighbourTold: (await neighbour()) !== before,
    steps: stepsBetween(pair.lab, since, back, seen),
  };
}

/** Kills and restarts one server, and then kills all of them. */
async function killServers(
  pair: Manager,
  farm: Farm,
  traffic: Traffic,
  active: string,
  method: Method,
): Promise<DeadServer> {
  const names = farmOf(method);
  const dead = names.at(-1) ?? '';
  const director = pair.lab.machine(active);
  const address = new RegExp(`-r (\\S*\\.2${names.length}:\\d+) `, 'u').exec(
    await director.run('ipvsadm', '-S', '-n'),
  )?.[1];
  if (address === undefined) throw new Error(`${dead} is not among the kernel's rules`);
  const isListed = async (): Promise<boolean> => (await director.run('ipvsadm', '-S', '-n')).includes(` ${address} `);
  const died = Date.now();
  await farm.kill(dead);
  await until(`${dead} is taken out`, async () => !(await isListed()), 30_000);
  const out = Date.now();
  await traffic.flows(out, 20);
  const refusedOnceOut = traffic.refused(out);
  await farm.start(dead);
  await until(`${dead} answers again`, () => traffic.from(out).has(dead), 30_000);
  if (method !== 'tun') return { outAfterMs: out - died, refusedOnceOut };

  // The sorry server of the example is the director itself.
  const sorry = new Farm(method, () => director);
  await sorry.start(active);
  for (const name of names) await farm.kill(name);
  const since = Date.now();
  const answered = await until('the sorry server answers', () => traffic.from(since).has(active) && active, 60_000);
  return { outAfterMs: out - died, refusedOnceOut, sorry: answered };
}
