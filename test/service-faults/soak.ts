/** What the soaks of replicated set-ups share: a seeded sequence of faults, and those faults that hit a whole machine. */
import { sleep } from '../lab/command.ts';
import { Choices } from '../soak/random.ts';
import { type Fault, faults, type Scene } from './faults.ts';
import type { Expectation } from './judge.ts';
import type { Setup } from './setup.ts';
import { holdsWithin } from './wait.ts';

/** A node that nobody fences gets its power back after this long. */
const powerReturnsMs = 20_000;
/** The share of faults that are followed by the next before redundancy is back. */
const earlyShare = 0.4;

type Inject = (scene: Scene, choices: Choices) => Promise<unknown>;

export interface Kind extends Expectation {
  readonly name: string;
  readonly weight: number;
  /** It is meaningless unless both nodes are up, so it never follows another fault early. */
  readonly needsRedundancy?: true;
  /** It has no meaning in a smaller cluster. */
  readonly nodesMin?: number;
  readonly inject: Inject;
}

export interface Soak {
  /** The seed decides any faults during the set-up. */
  readonly setup: (seed: number) => Setup;
  readonly kinds: readonly Kind[];
}

export function fromTable(name: string): Fault['inject'] {
  const fault = faults.find((one) => one.name === name);
  if (fault === undefined) throw new Error(`the service fault table has no fault named "${name}"`);
  return fault.inject;
}

export const onStandby =
  (inject: Inject): Inject =>
  (scene, choices) =>
    inject({ ...scene, active: scene.standby, standby: scene.active }, choices);

export async function cutPower(scene: Scene): Promise<void> {
  await scene.cluster.lab.power.turn('off', scene.active);
  await restorePower(scene);
}

export async function restorePower({ cluster: { lab }, active }: Scene): Promise<void> {
  await holdsWithin(powerReturnsMs, () => lab.machine(active).isOn);
  await lab.power.turn('on', active);
}

/** The second cut may come before, during or after the failover, and either node may get its power back first. */
export async function cutBoth({ cluster: { lab }, active, standby, note }: Scene, choices: Choices): Promise<void> {
  const [gapMs, headStartMs] = [choices.between(200, 12_000), choices.between(200, 20_000)];
  const order = choices.chance(0.5) ? [active, standby] : [standby, active];
  note(`${gapMs} ms apart, and ${order[0]} returns first`);
  await lab.power.turn('off', active);
  await sleep(gapMs);
  await lab.power.turn('off', standby);
  for (const [index, node] of order.entries()) {
    await sleep(index * headStartMs);
    await lab.power.turn('on', node);
  }
}

/** Resolves when a node has lost power, or if none does. */
export function fencing({ cluster: { lab } }: Scene): Promise<unknown> {
  const timeout = new Promise((resolve) => void setTimeout(resolve, 60_000).unref());
  return Promise.race([...lab.nodes.map((node) => lab.machine(node).off), timeout]);
}

/** Both nodes still reach the client and the BMCs. */
export async function splitBrain(scene: Scene): Promise<void> {
  const { network } = scene.cluster.lab;
  await network.block(scene.active, scene.standby);
  await network.block(scene.standby, scene.active);
  await fencing(scene);
  await network.unblock();
}

/** The seed decides the faults and their parameters. A longer sequence begins with the same faults as a shorter one. */
export function soakFaults(kinds: readonly Kind[], seed: number, count: number): readonly Fault[] {
  const choices = new Choices(seed);
  const rounds = Array.from({ length: count }, () => {
    const kind = choices.weighted(kinds);
    const [isEarly, delayMs] = [choices.chance(earlyShare), choices.between(200, 15_000)];
    return {
      kind,
      ownSeed: choices.seed(),
      earlyAfterMs: isEarly && kind.needsRedundancy !== true ? delayMs : undefined,
    };
  });
  return rounds.map(({ kind, ownSeed, earlyAfterMs }, index) => ({
    ...kind,
    name: `${index + 1}. ${kind.name}${index > 0 && earlyAfterMs !== undefined ? ', early' : ''}`,
    nextFaultAfterMs: rounds[index + 1]?.earlyAfterMs,
    inject: (scene) => kind.inject(scene, new Choices(ownSeed)),
  }));
}
