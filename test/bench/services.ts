/**
 * Measures the downtime of a crashed service with monitors every 10 s, compared with Pacemaker on the same host: `npm
 * run bench -- services [--rounds 10] [--only nginx,redis,haproxy,address] [--init-scripts] [--alone] [--steps]`, as
 * root.
 *
 * One node runs systemd and Debian's units, or Debian's init scripts with `--init-scripts`. A client opens a connection
 * every 5 ms. The service is killed with SIGKILL, or its IP address is deleted, and the downtime lasts until it
 * responds again. `--alone` omits Pacemaker, and `--steps` breaks the time down into phases.
 *
 * Systole runs all services on one node, where they are killed in turn. Pacemaker waits 5 s on average for its monitor
 * after each crash, so it gets one node per service, and they run concurrently.
 *
 * The faults in `services/application-faults.ts` follow, by default with 3 rounds. `--only` selects them too, and
 * `--release DIRECTORY` adds the programs of an earlier release to that comparison.
 */
import os from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import type { Change } from '../lab/connection-probe.ts';
import { chosen, sideBySide, spread } from '../lab/figures.ts';
import { type Manager, managers, prepareForBoth, systole } from '../lab/managers.ts';
import { stepsBetween } from '../lab/steps.ts';
import { machineFolder, SystemdMachine } from '../lab/systemd-machine.ts';
import { buildPrograms } from '../support/build.ts';
import { root } from '../support/repository.ts';
import { applicationFaults, compareApplicationFaults } from './services/application-faults.ts';

interface Service {
  /** The name of the unit and of the init script. Absent for the IP address. */
  readonly unit?: string;
  readonly probe: readonly string[];
  /** A shell command that prints the command which kills the service. */
  readonly end: string;
}

const address = '10.77.0.100';
const kill = (command: string): string => `echo kill -9 $(pgrep -f '${command}')`;
const services: Readonly<Record<string, Service>> = {
  nginx: { unit: 'nginx', probe: ['10.77.0.1', '80'], end: kill('^nginx: ') },
  redis: {
    unit: 'redis-server',
    probe: ['10.77.0.1', '6379'],
    end: kill('^(/usr/bin/)?redis-server [^ ]*:6379'),
  },
  haproxy: { unit: 'haproxy', probe: ['10.77.0.1', '8080'], end: kill('^/usr/sbin/haproxy ') },
  address: { probe: [address, '9', '--host'], end: `echo ip address del ${address}/24 dev eth0` },
};

/** Changes Debian's default configurations to accept connections from other machines. */
const configureServices = String.raw`
mkdir -p /run/haproxy /run/redis
mount -t tmpfs tmpfs /var/lib/redis
chown redis /run/redis /var/lib/redis
sed 's/^bind .*/bind 0.0.0.0/; s/^protected-mode .*/protected-mode no/' /etc/redis/redis.conf >/run/redis.conf
mount --bind /run/redis.conf /etc/redis/redis.conf
printf 'defaults\n mode http\n timeout connect 1s\n timeout client 1s\n timeout server 1s\nfrontend f\n bind :8080\n' >/run/haproxy.cfg
mount --bind /run/haproxy.cfg /etc/haproxy/haproxy.cfg
`;

/** The recovery timeout, which covers one monitor interval and a slow agent. */
const backMs = 60_000;
const monitorMs = 10_000;
/** The pause between a recovery and the next crash. */
const ownRestMs = 1000;
/** Pacemaker checks a unit 2 s after starting it, and gives up on one that has died by then. */
const peerRestMs = 4000;

interface Plan {
  readonly wanted: readonly (readonly [string, Service])[];
  readonly rounds: number;
  readonly restMs: number;
  readonly programs: string;
  readonly hasSystemd: boolean;
  readonly showsSteps: boolean;
}

/** The times of one crash, in milliseconds. */
interface Death {
  readonly service: string;
  readonly away: number;
  /** An upper bound on the delay until the detecting monitor began. Only Systole's log reports it. */
  readonly unnoticed: number | undefined;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: 'string' },
      release: { type: 'string' },
      only: { type: 'string' },
      'init-scripts': { type: 'boolean', default: false },
      alone: { type: 'boolean', default: false },
      steps: { type: 'boolean', default: false },
    },
  });
  const names = new Set(chosen<unknown>({ ...services, ...applicationFaults }, values.only).map(([name]) => name));
  const plan: Plan = {
    wanted: Object.entries(services).filter(([name]) => names.has(name)),
    rounds: Number(values.rounds ?? 10),
    restMs: ownRestMs,
    programs: await buildPrograms(),
    hasSystemd: !values['init-scripts'],
    showsSteps: values.steps,
  };
  const load = os.loadavg()[0]?.toFixed(1);
  console.log(`${os.cpus().length} cores, load ${load}; milliseconds away, median (min–max)`);
  if (plan.wanted.length > 0) await compareCrashes(plan, values.alone);
  const faults = Object.entries(applicationFaults).filter(([name]) => names.has(name));
  const { alone: isAlone, release } = values;
  if (faults.length > 0)
    await compareApplicationFaults({
      faults,
      rounds: Number(values.rounds ?? 3),
      programs: plan.programs,
      isAlone,
      release,
    });
}

async function compareCrashes(plan: Plan, isAlone: boolean): Promise<void> {
  const found: [string, readonly Death[]][] = [];
  for (const manager of managers(isAlone)) {
    const plans =
      manager === systole ? [plan] : plan.wanted.map((one) => ({ ...plan, wanted: [one], restMs: peerRestMs }));
    found.push([manager.name, (await Promise.all(plans.map((one) => measured(one, manager)))).flat()]);
  }
  for (const [name] of plan.wanted) {
    const its = found.map(([who, deaths]) => [who, deaths.filter(({ service }) => service === name)] as const);
    console.log(`${name}: ${sideBySide(its.map(([who, deaths]) => [who, deaths.map(({ away }) => away)]))}`);
    const unnoticed = its.flatMap(([, deaths]) => deaths.flatMap((death) => death.unnoticed ?? []));
    if (unnoticed.length > 0) console.log(`  until our monitor begins: ${spread(unnoticed)}`);
  }
}

async function measured(plan: Plan, manager: Manager): Promise<readonly Death[]> {
  const { wanted, rounds, programs, hasSystemd } = plan;
  await using folder = await machineFolder();
  const lab = await Lab.open({
    nodes: ['n1'],
    programs,
    agents: ['/usr/lib/ocf', '/etc/init.d'],
    ...(hasSystemd
      ? {
          within: join(folder.path, 'shared'),
          build: (node, its) => new SystemdMachine(node, folder.path, () => its.switchOn(node)),
        }
      : { prepare: prepareForBoth }),
  });
  try {
    const machine = lab.machine('n1');
    if (machine instanceof SystemdMachine) {
      await machine.hasBooted();
      // If sbd is installed, Pacemaker's unit requires it.
      await machine.run('sh', '-c', 'rm -f /etc/systemd/system/*.requires/sbd.service; systemctl daemon-reload');
      // HAProxy's unit needs the journal socket, and Pacemaker needs D-Bus.
      await machine.run('systemctl', 'start', 'systemd-journald-dev-log.socket', 'dbus');
    }
    await machine.run('sh', '-ec', configureServices);
    await manager.start(lab);
    await manager.load(lab, configuration(plan, manager));
    const deaths: Death[] = [];
    try {
      for (let round = 0; round < rounds; round += 1) {
        for (const [name, service] of wanted) deaths.push(await death(lab, name, service, plan));
      }
    } catch (error) {
      // Keep the results so far, and those of the other nodes.
      console.error(`${manager.name} failed after ${deaths.length} crashes:`, error);
      process.exitCode = 1;
    }
    return deaths;
  } finally {
    await lab.close();
  }
}

/** Only the crashed service has a client, because clients for all services would overload a small host. */
async function death(lab: Lab, name: string, { probe, end }: Service, plan: Plan): Promise<Death> {
  const seen: Change[] = [];
  const program = join(root, 'test', 'lab', 'connection-probe.ts');
  // The probe outlives the `nsenter` that starts it, so it prints its own PID first.
  const pid = Promise.withResolvers<string>();
  const argv = ['sh', '-c', 'echo $$ >&2; exec "$@"', 'sh', process.execPath, program, ...probe];
  const client = lab.client.start(argv, (line, stream) => {
    if (stream === 'stdout') seen.push(JSON.parse(line) as Change);
    else pid.resolve(line);
  });
  try {
    const isThere = (): boolean => seen.at(-1)?.isThere === true;
    // Together with the pauses for the other services, this spreads crashes evenly over the monitor interval.
    await sleep(plan.restMs + (Math.random() * monitorMs) / plan.wanted.length);
    await until(`${name} answers`, isThere, backMs);
    const before = seen.length;
    const said = await lab.machine('n1').run('bash', '-ec', `end=$(${end}); echo \${EPOCHREALTIME/[.,]/}; $end`);
    const endedAt = Math.floor(Number(said) / 1000);
    await lab.until(`${name} is gone and back`, () => seen.length >= before + 2 && isThere(), backMs);
    const [gone = 0, back = 0] = [seen[before]?.at, seen.at(-1)?.at];
    if (plan.showsSteps) console.log(stepsBetween(lab, endedAt, Date.now()).join('\n'));
    const failed = lab.log.find(({ event, time }) => event === 'resource.failed' && time >= endedAt);
    const unnoticed = failed === undefined ? undefined : failed.time - Number(failed['execMs']) - endedAt;
    return { service: name, away: back - gone, unnoticed };
  } finally {
    await lab.client.run('kill', await pid.promise);
    await client.ended;
  }
}

function configuration({ wanted, hasSystemd }: Plan, { addressAgent }: Manager): string {
  const lines = wanted.map(([name, { unit }]) => {
    const agent =
      unit === undefined
        ? `${addressAgent} params ip=${address} cidr_netmask=24`
        : `${hasSystemd ? 'systemd' : 'lsb'}:${unit}`;
    return `primitive ${name} ${agent} op monitor interval=10s timeout=20s`;
  });
  return `${lines.join('\n')}\nproperty stonith-enabled=false\n`;
}
