/**
 * How long a service is away that dies where it runs, with monitors every 10 s, beside Pacemaker on the same machine:
 * `npm run bench -- services [--rounds 10] [--only nginx,redis,haproxy,address] [--init-scripts] [--alone] [--steps]`, root.
 *
 * One node with systemd and Debian's units; `--init-scripts`: one without, and Debian's scripts. A client opens a connection every
 * 5 ms; the service is killed with SIGKILL, or its address deleted, and the time counts until it answers again. `--alone`: without
 * Pacemaker, which needs 5 s for each death. `--steps`: what the time is made of.
 */
import os from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import type { Change } from '../lab/connection-probe.ts';
import { chosen, sideBySide } from '../lab/figures.ts';
import { type Manager, managers, prepareForBoth } from '../lab/managers.ts';
import { stepsBetween } from '../lab/steps.ts';
import { machineFolder, SystemdMachine } from '../lab/systemd-machine.ts';
import { buildPrograms } from '../support/build.ts';
import { root } from '../support/repository.ts';

interface Service {
  /** Of its unit and its init script; without one it is an address. */
  readonly unit?: string;
  readonly probe: readonly string[];
  readonly end: readonly string[];
}

const address = '10.77.0.100';
const services: Readonly<Record<string, Service>> = {
  nginx: { unit: 'nginx', probe: ['10.77.0.1', '80'], end: ['pkill', '-9', '-f', '^nginx: '] },
  redis: {
    unit: 'redis-server',
    probe: ['10.77.0.1', '6379'],
    end: ['pkill', '-9', '-f', '^(/usr/bin/)?redis-server [^ ]*:6379'],
  },
  haproxy: { unit: 'haproxy', probe: ['10.77.0.1', '8080'], end: ['pkill', '-9', '-f', '^/usr/sbin/haproxy '] },
  address: { probe: [address, '9', '--host'], end: ['ip', 'address', 'del', `${address}/24`, 'dev', 'eth0'] },
};

/** Debian's configurations, changed so that other machines are answered. */
const configureServices = String.raw`
mkdir -p /run/haproxy /run/redis
mount -t tmpfs tmpfs /var/lib/redis
chown redis /run/redis /var/lib/redis
sed 's/^bind .*/bind 0.0.0.0/; s/^protected-mode .*/protected-mode no/' /etc/redis/redis.conf >/run/redis.conf
mount --bind /run/redis.conf /etc/redis/redis.conf
printf 'defaults\n mode http\n timeout connect 1s\n timeout client 1s\n timeout server 1s\nfrontend f\n bind :8080\n' >/run/haproxy.cfg
mount --bind /run/haproxy.cfg /etc/haproxy/haproxy.cfg
`;

/** A service may wait for its regular monitor, and its agent takes its time. */
const backMs = 60_000;
const monitorMs = 10_000;
/** Between the end of one recovery and the next death. */
const restMs = 1000;

interface Plan {
  readonly wanted: readonly (readonly [string, Service])[];
  readonly rounds: number;
  readonly programs: string;
  readonly hasSystemd: boolean;
  readonly showsSteps: boolean;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: 'string', default: '10' },
      only: { type: 'string' },
      'init-scripts': { type: 'boolean', default: false },
      alone: { type: 'boolean', default: false },
      steps: { type: 'boolean', default: false },
    },
  });
  const plan: Plan = {
    wanted: chosen(services, values.only),
    rounds: Number(values.rounds),
    programs: await buildPrograms(),
    hasSystemd: !values['init-scripts'],
    showsSteps: values.steps,
  };
  console.log(`${os.cpus().length} cores, load ${os.loadavg()[0]?.toFixed(1)}; milliseconds away, median (min–max)`);
  const found: [string, ReadonlyMap<string, readonly number[]>][] = [];
  for (const manager of managers(values.alone)) found.push([manager.name, await measured(plan, manager)]);
  for (const [name] of plan.wanted) {
    console.log(`${name}: ${sideBySide(found.map(([who, times]) => [who, times.get(name) ?? []]))}`);
  }
}

async function measured(plan: Plan, manager: Manager): Promise<ReadonlyMap<string, readonly number[]>> {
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
      // Where sbd is installed, Pacemaker's unit requires it.
      await machine.run('sh', '-c', 'rm -f /etc/systemd/system/*.requires/sbd.service; systemctl daemon-reload');
      // HAProxy's unit needs the first, Pacemaker the second.
      await machine.run('systemctl', 'start', 'systemd-journald-dev-log.socket', 'dbus');
    }
    await machine.run('sh', '-ec', configureServices);
    await manager.start(lab);
    await manager.load(lab, configuration(plan, manager));
    const watched = wanted.map(([name, { probe, end }]) => ({ name, end, seen: watch(lab, probe) }));
    const times = new Map<string, number[]>(wanted.map(([name]) => [name, []]));
    for (let round = 0; round < rounds; round += 1) {
      for (const { name, end, seen } of watched) {
        const isThere = (): boolean => seen.at(-1)?.isThere === true;
        await until(`${name} answers`, isThere, backMs);
        await sleep(restMs + Math.random() * monitorMs); // at any moment between two monitors
        const before = seen.length;
        await machine.run(...end);
        await lab.until(`${name} is gone and back`, () => seen.length >= before + 2 && isThere(), backMs);
        const [gone = 0, back = 0] = [seen[before]?.at, seen.at(-1)?.at];
        times.get(name)?.push(back - gone);
        if (plan.showsSteps) console.log(stepsBetween(lab, gone, Date.now()).join('\n'));
      }
    }
    return times;
  } finally {
    await lab.close();
  }
}

function configuration({ wanted, hasSystemd }: Plan, { addressAgent }: Manager): string {
  const lines = wanted.map(([name, { unit }]) => {
    const agent =
      unit === undefined
        ? `${addressAgent} params ip=${address} cidr_netmask=24 nic=eth0`
        : `${hasSystemd ? 'systemd' : 'lsb'}:${unit}`;
    return `primitive ${name} ${agent} op monitor interval=10s timeout=20s`;
  });
  return `${lines.join('\n')}\nproperty stonith-enabled=false\n`;
}

function watch(lab: Lab, probe: readonly string[]): readonly Change[] {
  const changes: Change[] = [];
  lab.client.start([process.execPath, join(root, 'test', 'lab', 'connection-probe.ts'), ...probe], (line, stream) => {
    if (stream === 'stdout') changes.push(JSON.parse(line) as Change);
  });
  return changes;
}
