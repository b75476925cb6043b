/** What a hypervisor or an administrator does to the disks of PostgreSQL: snapshots, older disks and missing mounts. */
import { sleep } from '../../lab/command.ts';
import type { Choices } from '../../soak/random.ts';
import { sql } from './postgresql-administration.ts';
import type { Scene } from '../faults.ts';
import { cutPower, type Kind, onStandby } from '../soak.ts';
import { holdsWithin } from '../wait.ts';
import { coldStart, earlyUnit } from './steps.ts';

const [dataDisk, agentState] = ['/var/lib/postgresql', '/var/lib/pgsql'];
const data = `${dataDisk}/15/main`;
/** By then, a node has been fenced, has booted, and has looked at its disks. */
const bootMs = 180_000;

/** With the control file from before the copy and the WAL from after it, recovery repairs the rest. Files may vanish meanwhile. */
const takeSnapshot = `rm -rf /snapshot; mkdir -p /snapshot/var/lib; cp -a ${data}/global/pg_control /snapshot
cp -a ${agentState} ${dataDisk} /snapshot/var/lib || :
cp -au ${data}/pg_wal /snapshot${data} || :
mv /snapshot/pg_control /snapshot${data}/global`;

/** Takes a snapshot, lets the client write, and arranges for the node to return with these directories from the snapshot. */
async function prepareRollback(scene: Scene, choices: Choices, directories?: readonly string[]): Promise<void> {
  const { cluster, active, note } = scene;
  const paths = directories ?? choices.pick([[dataDisk, agentState], [dataDisk], [agentState]]);
  const hasCheckpoint = directories !== undefined || choices.chance(0.5);
  note(`${paths.join(' and ')} of ${active}, ${hasCheckpoint ? 'before' : 'after'} the last checkpoint`);
  await cluster.sh(active, takeSnapshot);
  await sleep(choices.between(3000, 10_000));
  if (hasCheckpoint) {
    // The second round finds a checkpoint record on the standby, whichever node that is.
    for (const node of [...cluster.nodes, ...cluster.nodes]) await sql(scene, node, 'CHECKPOINT');
    await sleep(15_000);
  }
  const restore = paths.map((path) => `find ${path} -mindepth 1 -delete; cp -a /snapshot${path}/. ${path}`).join('; ');
  await cluster.sh(active, earlyUnit('rollback', `[ -d /snapshot ] || exit 0; ${restore}; sync; rm -r /snapshot`));
}

async function rollBack(scene: Scene, choices: Choices): Promise<void> {
  await prepareRollback(scene, choices);
  await cutPower(scene);
}

async function rollBackInColdStart(scene: Scene, choices: Choices): Promise<void> {
  await prepareRollback(scene, choices);
  await coldStart(scene);
}

/** Moves the orders to a tablespace on a mount of its own, and returns the name of the unit that mounts it. */
async function addTablespaceDisk(scene: Scene, choices: Choices): Promise<string> {
  const name = `disk_${choices.seed()}`;
  await scene.cluster.onAll(`install -d -o postgres -m 700 /srv/${name} ${dataDisk}/${name}
${earlyUnit(name, `mount --bind ${dataDisk}/${name} /srv/${name}`, 'data.service rollback.service')}
systemctl start ${name}`);
  const isPrimary = (await sql(scene, scene.active, 'SELECT pg_is_in_recovery()')).trim() === 'f';
  const statements = `CREATE TABLESPACE ${name} LOCATION '/srv/${name}';\nALTER TABLE orders SET TABLESPACE ${name};\nCHECKPOINT`;
  await sql(scene, isPrimary ? scene.active : scene.standby, statements);
  // A stamp shows that the agent has seen the disk. Until then, replay would rebuild the tablespace anywhere.
  const isStamped = async (): Promise<boolean> =>
    (await scene.cluster.trySh(scene.active, `ls /srv/${name}/systole-stamp-*`)).code === 0;
  if (!(await holdsWithin(bootMs, isStamped, 1000))) scene.falseClaim(`/srv/${name} has no stamp`);
  return name;
}

async function bootWithout(scene: Scene, unit: string): Promise<void> {
  const { cluster, active, standby, falseClaim } = scene;
  await cluster.sh(active, `systemctl disable ${unit}; sync`);
  await cutPower(scene);
  const isReported = async (): Promise<boolean> =>
    (await cluster.trySh(standby, 'systole status')).stdout.includes('is not mounted');
  if (!(await holdsWithin(bootMs, isReported, 3000))) falseClaim('the status does not report the unmounted disk');
  // The tablespaces' mounts have failed without the data disk.
  await cluster.sh(active, `systemctl enable --now ${unit}; systemctl start --all 'disk_*'; sync`);
}

async function rollBackTablespace(scene: Scene, choices: Choices): Promise<void> {
  await prepareRollback(scene, choices, [`${dataDisk}/${await addTablespaceDisk(scene, choices)}`]);
  await coldStart(scene);
}

const faults: Readonly<Record<string, Kind['inject']>> = {
  'restored from a snapshot': rollBack,
  'restored from a snapshot in a cold start': rollBackInColdStart,
  'with an older tablespace disk in a cold start': rollBackTablespace,
  'boots without its data disk': (scene) => bootWithout(scene, 'data'),
  'boots without a tablespace disk': async (scene, choices) =>
    bootWithout(scene, await addTablespaceDisk(scene, choices)),
};

export const diskFaults: readonly Kind[] = Object.entries(faults).flatMap(([name, inject]) => [
  { name: `primary ${name}`, weight: 1, needsRedundancy: true, inject },
  { name: `standby ${name}`, weight: 1, needsRedundancy: true, inject: onStandby(inject) },
]);
