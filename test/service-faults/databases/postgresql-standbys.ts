/** The faults that need two PostgreSQL standbys, of which one is synchronous. */
import { sql } from './postgresql-administration.ts';
import type { Scene } from '../faults.ts';
import { cutPower, fromTable, type Kind, restorePower } from '../soak.ts';

/** Fails unless the primary has both kinds of standby. */
async function standbysOf(scene: Scene): Promise<{ readonly sync: string; readonly async: string }> {
  const query =
    "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming' ORDER BY sync_priority DESC";
  const [sync, async] = (await sql(scene, scene.active, query)).split('\n');
  if (sync === undefined || async === undefined) throw new Error(`${scene.active} does not have two standbys`);
  scene.note(`${sync} is synchronous`);
  return { sync, async };
}

/** The primary dies with a commit that only the asynchronous standby has received. */
async function cutPowerWhileAhead(scene: Scene): Promise<void> {
  const { cluster, active, impose } = scene;
  const { sync } = await standbysOf(scene);
  const end = await impose([sync], {
    begin: `nft 'add table ip behind; add chain ip behind in { type filter hook input priority 0; }
add rule ip behind in tcp sport 5432 drop'`,
    end: 'nft delete table ip behind',
  });
  await sql(
    scene,
    active,
    'SET synchronous_commit = local; SELECT * INTO ahead FROM generate_series(1, 1000); DROP TABLE ahead; CHECKPOINT',
  );
  await cluster.lab.power.turn('off', active);
  await end();
  await restorePower(scene);
}

async function removeAndAdd(scene: Scene): Promise<void> {
  const { cluster, active, serviceWorks } = scene;
  const { sync, async } = await standbysOf(scene);
  await cluster.sh(active, `systole postgresql setup --standby ${async}`);
  await serviceWorks();
  await cluster.sh(active, `systole postgresql setup --standby ${async} --standby ${sync}`);
}

const onSynchronous =
  (inject: (scene: Scene) => Promise<unknown>) =>
  async (scene: Scene): Promise<unknown> =>
    await inject({ ...scene, active: (await standbysOf(scene)).sync, standby: scene.active });

const faults: Readonly<Record<string, Kind['inject']>> = {
  "synchronous standby's power cut": onSynchronous(cutPower),
  'synchronous standby frozen': onSynchronous(fromTable('frozen')),
  'power cut while the asynchronous standby is ahead': cutPowerWhileAhead,
  'move to the asynchronous standby': async (scene) =>
    await fromTable('move')({ ...scene, standby: (await standbysOf(scene)).async }),
  'synchronous standby removed and added again': removeAndAdd,
};

export const standbyFaults: readonly Kind[] = Object.entries(faults).map(([name, inject]) => ({
  name,
  weight: 2,
  nodesMin: 3,
  needsRedundancy: true,
  inject,
}));
