/** The steps from which the database faults are composed. */
import type { Resilience } from '@systole/api';
import { sleep } from '../../lab/command.ts';
import type { Scene } from '../faults.ts';
import type { Condition } from '../setup.ts';
import { holdsWithin } from '../wait.ts';

/** A failover that was predicted must have happened by then. It includes fencing, and the replay of a backlog. */
const failoverMs = 90_000;
/** Without such a prediction, the cluster has this long to promote the wrong standby. */
const temptationMs = 25_000;

/** Installs a unit that runs after the data disk is mounted, and before any service. */
export const earlyUnit = (
  name: string,
  script: string,
  after = 'data.service',
): string => `cat >/etc/systemd/system/${name}.service <<'END'
[Unit]
DefaultDependencies=no
After=${after}
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec '${script}'
[Install]
WantedBy=sysinit.target
END
systemctl enable ${name}; sync`;

/** Runs a script once, at the node's next boot. */
export const atNextBoot = (script: string): string =>
  `touch /once; ${earlyUnit('once', `[ -e /once ] || exit 0; ${script}; sync; rm /once`)}`;

export const standbysOf = ({ cluster, active }: Scene): readonly string[] =>
  cluster.nodes.filter((node) => node !== active);

export async function turn({ cluster: { lab } }: Scene, state: 'on' | 'off', nodes: readonly string[]): Promise<void> {
  await Promise.all(nodes.map((node) => lab.power.turn(state, node)));
}

export async function coldStart(scene: Scene): Promise<void> {
  for (const state of ['off', 'on'] as const) await turn(scene, state, scene.cluster.nodes);
}

/** Drops the incoming packets that match. */
export const firewall = (match: string): Condition => ({
  begin: `nft 'add table ip fault; add chain ip fault in { type filter hook input priority 0; }
add rule ip fault in iifname != lo ${match} drop'`,
  end: "nft 'add table ip fault; delete table ip fault'",
});

/** Lasts until the node reboots, or `openFirewalls` is called. */
export const dropIncoming = ({ cluster }: Scene, node: string, match: string): Promise<string> =>
  cluster.sh(node, firewall(match).begin);

/** A node that is off or booting has no rules. */
async function openFirewalls({ cluster }: Scene): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => cluster.trySh(node, 'nft delete table ip fault')));
}

/** The servers keep running, and get no error. */
export async function stallReplication(scene: Scene, port: number, nodes = standbysOf(scene)): Promise<void> {
  await Promise.all(nodes.map((node) => dropIncoming(scene, node, `tcp sport ${port}`)));
}

/** Whether the clients write steadily within this time. */
export function worksWithin({ observer }: Scene, timeoutMs = failoverMs): Promise<boolean> {
  const since = performance.now();
  return holdsWithin(timeoutMs, () => observer.streakMs(true, since) > 2000);
}

/** Waits until the clients write, and records a false claim if they do not. */
export async function expectWrites(scene: Scene, situation: string): Promise<void> {
  if (!(await worksWithin(scene))) scene.falseClaim(`no client can write ${situation}:\n${await status(scene)}`);
}

/** The status on a node that has quorum. A node that counts as dead may be running without it. */
export async function status({ cluster }: Scene): Promise<string> {
  for (const node of cluster.nodes) {
    const { stdout } = await cluster.trySh(node, 'timeout 10 systole status');
    if (stdout.includes('with quorum')) return stdout;
  }
  return 'no node has quorum';
}

/** Cuts the power of these nodes. They stay unreachable during `meanwhile`, even if fencing switches them on. */
export async function whileDead(
  scene: Scene,
  nodes: readonly string[],
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  const { network } = scene.cluster.lab;
  await turn(scene, 'off', nodes);
  for (const node of nodes) await network.isolate(node);
  await meanwhile();
  await network.unblock();
  await turn(scene, 'on', nodes);
}

/** Whether the cluster predicts that it survives the loss of the primary. One without quorum predicts nothing. */
export async function predictsSurvival({ cluster, active }: Scene): Promise<boolean> {
  const { stdout } = await cluster.trySh(active, 'systole --json resilience');
  const { losses } = JSON.parse(stdout) as Resilience;
  return losses.some(({ kind, name, isSurvived }) => kind === 'node' && name === active && isSurvived);
}

/** Cuts the primary's power, and ends all firewall faults. It returns after the failover, or when there is none. */
export function losePrimary(scene: Scene): Promise<void> {
  return whileDead(scene, [scene.active], async () => {
    await openFirewalls(scene);
    await worksWithin(scene, temptationMs);
  });
}

/** Cuts the primary's power, and holds the cluster to its prediction. All other faults last until the primary returns. */
export async function testPrediction(scene: Scene): Promise<void> {
  const isPredicted = await predictsSurvival(scene);
  scene.note(isPredicted ? 'survival was predicted' : 'survival was not predicted');
  await whileDead(scene, [scene.active], async () => {
    if (isPredicted) await expectWrites(scene, `without ${scene.active}, although the cluster said "Survives"`);
    else await worksWithin(scene, temptationMs);
    await openFirewalls(scene);
  });
}

/** A switchover must succeed. */
export async function switchOver(scene: Scene): Promise<void> {
  const { cluster, setup, active, standby, falseClaim } = scene;
  const { code, stdout } = await cluster.trySh(active, `systole service move ${setup.resource} ${standby}`);
  if (code !== 0) falseClaim(`the switchover to ${standby} failed: ${stdout}`);
}

/** Takes a standby out of service during `meanwhile`. */
export async function drainStandby(scene: Scene, meanwhile: () => Promise<unknown>): Promise<void> {
  const { cluster, active, standby } = scene;
  await cluster.sh(active, `systole --wait node standby ${standby}`);
  await meanwhile();
  await cluster.sh(active, `systole node online ${standby}`);
}

/** Lets the clients write, and the monitors notice what an administrator has done. */
export const settle = (): Promise<void> => sleep(12_000);
