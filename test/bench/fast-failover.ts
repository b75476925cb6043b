/**
 * Cuts the power of a volume's primary in one cluster: with `--fast-failover`, with the watchdog alone, and with a simulated BMC. It
 * measures when the DC orders the promotion, and when a client can write again. A second cluster then does the same under Pacemaker.
 *
 *   npm run bench -- fast-failover [--trials N] [--only fast,watchdog,bmc,pacemaker] [--package FILE]
 *
 * Requires root, User-Mode Linux and an idle machine. Guest kernels cannot keep the default heartbeat timeout while they boot, so it
 * is set only for each power cut.
 */
import { parseArgs } from 'node:util';
import { sleep, until } from '../lab/command.ts';
import { chosen, positiveInteger, sideBySide } from '../lab/figures.ts';
import { dataNodes, guestHeartbeatTimeout, VolumeTrio } from '../lab/volume-trio.ts';
import { serviceAddress } from '../service-faults/setup.ts';
import { buildVersion } from '../support/build.ts';
import { underPacemaker } from './fast-failover/pacemaker.ts';
import { type Trial, type Trials, trialsOf } from './fast-failover/trials.ts';

type Prepare = (trio: VolumeTrio) => Promise<unknown>;

/** Each is applied before every trial. The fence devices stay, so they come last. */
const cases: Readonly<Record<string, Prepare>> = {
  fast: (trio) => trio.systole('service set wiki --fast-failover 500ms'),
  watchdog: () => Promise.resolve(),
  bmc: async (trio) => {
    if (!(await trio.systole('configure show')).includes('fence_ipmilan'))
      await trio.cluster.enableFencing(['n3', 'n1', 'n2']);
  },
};

async function setHeartbeatTimeout(trio: VolumeTrio, timeout: string): Promise<void> {
  await trio.systole(`net set timing.suspect ${timeout}`);
}

async function cutPower(trio: VolumeTrio, prepare: Prepare): Promise<Trial> {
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
  return { promotionMs, outageMs: answered - cutAt };
}

/** Brings back the node that has lost power. A BMC has already powered it on. */
async function restore(trio: VolumeTrio): Promise<void> {
  for (const node of dataNodes) await trio.cluster.lab.power.turn('on', node);
  await trio.untilRedundant();
  await setHeartbeatTimeout(trio, guestHeartbeatTimeout);
  await trio.systole('service set wiki --unset fast-failover');
}

async function underSystole(
  debianPackage: string,
  selected: readonly (readonly [string, Prepare])[],
  count: number,
): Promise<Trials> {
  await using trio = await VolumeTrio.open(debianPackage, ['fence-agents', 'ipmitool']);
  await trio.form();
  await trio.addWiki();
  await trio.untilRedundant();
  const results: [string, Trial[]][] = [];
  for (const [name, prepare] of selected) {
    const trials: Trial[] = [];
    while (trials.length < count) {
      if (results.length + trials.length > 0) await restore(trio);
      trials.push(await cutPower(trio, prepare));
      console.log(name, JSON.stringify(trials.at(-1)));
    }
    results.push([name, trials]);
  }
  return await trialsOf(trio, results);
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { trials: { type: 'string', default: '3' }, only: { type: 'string' }, package: { type: 'string' } },
  });
  const count = positiveInteger('--trials', values.trials);
  const selected = chosen<Prepare | 'peer'>({ ...cases, pacemaker: 'peer' }, values.only);
  const own = selected.filter((one): one is [string, Prepare] => one[1] !== 'peer');
  const debianPackage = values.package ?? (await buildVersion()).debianPackage;
  const clusters: Trials[] = [];
  if (own.length > 0) clusters.push(await underSystole(debianPackage, own, count));
  if (own.length < selected.length) clusters.push(await underPacemaker(debianPackage, count));
  const seconds = (figure: keyof Trial): string =>
    sideBySide(
      clusters.flatMap((one) => one.cases).map(([name, trials]) => [name, trials.map((one) => one[figure] / 1000)]),
      1,
    );
  console.log(`until the promotion begins, in seconds | ${seconds('promotionMs')}`);
  console.log(`until a client can write, in seconds | ${seconds('outageMs')}`);
  console.log(`lost writes | ${clusters.map(({ lostWrites, writes }) => `${lostWrites} of ${writes}`).join('; ')}`);
}
