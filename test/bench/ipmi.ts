/**
 * Measures a failover with the unmodified `fence_ipmilan`, compared with Pacemaker: `npm run bench -- ipmi [--trials 3]
 * [--only slow,dead] [--alone]`, as root.
 *
 * The node that has an IP address is cut off, and is rebooted through a simulated BMC with the agent's default settings.
 * The machine takes 20 s to power on (`slow`), or never does (`dead`).
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { Lab } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import { chosen, sideBySide } from '../lab/figures.ts';
import { hasAddress, Pings } from '../lab/floating-address.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { type Manager, managers, prepareForBoth } from '../lab/managers.ts';
import { buildPrograms } from '../support/build.ts';

const NODES = ['n1', 'n2', 'n3'];
const ADDRESS = '10.77.0.100';
/** Longer than one fencing timeout of 60 s and the start of the next attempt. */
const GIVE_UP_MS = 90_000;

/** The agent waits this long after switching off before it asks for the state. */
const POWER_WAIT_MS = 2000;

const powerOnSeconds: Readonly<Record<string, number>> = { slow: 20, dead: Infinity };

interface Trial {
  /** From the fault until the address responds again. */
  readonly outageMs: number;
  /** From the BMC's answer that confirms "off" to the agent. */
  readonly afterOffMs: number;
}

async function trial(lab: Lab, pings: Pings, victim: string): Promise<Trial | undefined> {
  await lab.network.cut(victim);
  const since = Date.now();
  while (!NODES.some((node) => node !== victim && hasAddress(lab, node, ADDRESS))) {
    if (Date.now() - since > GIVE_UP_MS) return undefined;
    await sleep(3);
  }
  const back = await pings.answered(Date.now());
  const commands = lab.power.log.filter(({ at, node }) => at >= since && node === victim);
  const offAt = commands.find(({ command }) => command === 'off')?.at ?? Infinity;
  const confirmation = commands.find(({ command, at }) => command === 'status' && at >= offAt + POWER_WAIT_MS);
  if (confirmation === undefined) throw new Error(`the agent did not confirm that ${victim} is off`);
  return { outageMs: back - since, afterOffMs: back - confirmation.at };
}

/** Stops at the first trial in which the address is not recovered. */
async function measure(manager: Manager, seconds: number, count: number, programs: string): Promise<readonly Trial[]> {
  const lab = await Lab.open({ nodes: NODES, programs, prepare: prepareForBoth });
  const boards = new ManagementBoards(lab);
  try {
    await boards.open();
    await manager.start(lab);
    const address = `primitive address ${manager.addressAgent} params ip=${ADDRESS} cidr_netmask=24 op monitor interval=10s timeout=20s meta resource-stickiness=100`;
    await manager.load(
      lab,
      [...NODES.map((node) => boards.device(node)), address, 'property stonith-enabled=true', ''].join('\n'),
    );
    const pings = new Pings(lab, ADDRESS);
    const trials: Trial[] = [];
    for (;;) {
      await sleep(2000 + Math.random() * 500); // let the JIT warm up, and randomize the heartbeat phase
      const victim = await until('a node has the address', () => NODES.find((node) => hasAddress(lab, node, ADDRESS)));
      await boards.delayPowerOn(victim, seconds);
      const result = await trial(lab, pings, victim);
      if (result === undefined) return [];
      if (trials.push(result) >= count) return trials;
      await boards.delayPowerOn(victim, Infinity);
      await lab.network.unblock();
      await (lab.machine(victim).isOn ? lab.powerOff(victim) : undefined);
      await manager.bringBack(lab, victim);
    }
  } finally {
    await boards.close();
    await lab.close();
  }
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      trials: { type: 'string', default: '3' },
      only: { type: 'string' },
      alone: { type: 'boolean', default: false },
    },
  });
  const programs = await buildPrograms();
  console.log(`${os.cpus().length} cores; milliseconds, median (min–max)`);
  for (const [name, seconds] of chosen(powerOnSeconds, values.only)) {
    const found: [string, readonly Trial[]][] = [];
    for (const manager of managers(values.alone)) {
      const trials = await measure(manager, seconds, Number(values.trials), programs);
      if (trials.length > 0) found.push([manager.name, trials]);
      else console.log(`${name}: ${manager.name} did not recover within ${GIVE_UP_MS / 1000} s`);
    }
    const figure = (key: keyof Trial): string =>
      sideBySide(found.map(([manager, trials]) => [manager, trials.map((one) => one[key])]));
    console.log(`${name}, whole outage: ${figure('outageMs')}`);
    console.log(`${name}, after "off" is confirmed: ${figure('afterOffMs')}; load ${os.loadavg()[0]?.toFixed(1)}`);
  }
}
