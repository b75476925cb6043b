/**
 * Cuts the power of a volume's primary in one cluster: with `--fast-failover`, with the watchdog alone, and with a simulated BMC. It
 * measures when the DC orders the promotion, and when a client can write again.
 *
 *   npm run bench -- fast-failover [--trials N] [--only fast,watchdog,bmc] [--package FILE]
 *
 * Requires root, User-Mode Linux and an idle machine. Guest kernels cannot keep the default heartbeat timeout while they boot, so it
 * is set only for each power cut.
 */
import { parseArgs } from 'node:util';
import { sleep, until } from '../lab/command.ts';
import { chosen, sideBySide } from '../lab/figures.ts';
import { guestHeartbeatTimeout, VolumeTrio } from '../lab/volume-trio.ts';
import { serviceAddress } from '../service-faults/setup.ts';
import { buildDebianPackage } from '../support/build.ts';

/** Each is applied before every trial. The fence devices stay, so they come last. */
const cases: Readonly<Record<string, (trio: VolumeTrio) => Promise<unknown>>> = {
  fast: (trio) => trio.systole('service set wiki --fast-failover 500ms'),
  watchdog: () => Promise.resolve(),
  bmc: async (trio) => {
    if (!(await trio.systole('configure show')).includes('fence_ipmilan'))
      await trio.cluster.enableFencing(['n3', 'n1', 'n2']);
  },
};

interface Trial {
  readonly promotionMs: number;
  readonly outageMs: number;
}

async function setHeartbeatTimeout(trio: VolumeTrio, timeout: string): Promise<void> {
  await trio.systole(`net set timing.suspect ${timeout}`);
}

async function cutPower(trio: VolumeTrio, prepare: (trio: VolumeTrio) => Promise<unknown>): Promise<Trial> {
  const { lab } = trio.cluster;
  await prepare(trio);
  await setHeartbeatTimeout(trio, '350ms');
  const { active, standby } = await trio.untilRedundant();
  // A node that has recently stalled gets a longer timeout.
  await sleep(60_000);
  const cutAt = Date.now();
  await lab.power.turn('off', active);
  const isPromoting = async (): Promise<boolean> =>
    (await lab.status('n3'))?.resources.some(
      ({ role, nodes }) => role.startsWith('Promot') && nodes.includes(standby),
    ) === true;
  await until('the promotion begins', isPromoting, 120_000, 30);
  const promotionMs = Date.now() - cutAt;
  const { answered } = await trio.nextWrite(serviceAddress, Date.now());
  await lab.power.turn('on', active);
  await trio.untilRedundant();
  await setHeartbeatTimeout(trio, guestHeartbeatTimeout);
  await trio.systole('service set wiki --unset fast-failover');
  return { promotionMs, outageMs: answered - cutAt };
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { trials: { type: 'string', default: '3' }, only: { type: 'string' }, package: { type: 'string' } },
  });
  await using trio = await VolumeTrio.open(values.package ?? (await buildDebianPackage()), [
    'fence-agents',
    'ipmitool',
  ]);
  await trio.form();
  await trio.addWiki();
  await trio.untilRedundant();
  const results = new Map<string, Trial[]>();
  for (const [name, prepare] of chosen(cases, values.only)) {
    const trials: Trial[] = [];
    results.set(name, trials);
    while (trials.length < Number(values.trials)) {
      trials.push(await cutPower(trio, prepare));
      console.log(name, JSON.stringify(trials.at(-1)));
    }
  }
  const seconds = (figure: keyof Trial): string =>
    sideBySide(
      [...results].map(([name, trials]) => [name, trials.map((one) => one[figure] / 1000)]),
      1,
    );
  console.log(`until the promotion begins, in seconds | ${seconds('promotionMs')}`);
  console.log(`until a client can write, in seconds | ${seconds('outageMs')}`);
  const written = trio.successes.filter(({ page }) => page !== undefined);
  console.log(`lost writes | ${(await trio.lostWrites()).length} of ${written.length}`);
}
