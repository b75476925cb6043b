/** The faults that replace what a node or the cluster has stored, the operator's overrides, and the laws that hold despite them. */
import { parseRecord } from '../../packages/ra/contract/record-text.ts';
import { contains } from '../../packages/simulator/src/world/databases/server-model.ts';
import type { Site, World } from './replication-world.ts';

export type Disaster = 'snapshot' | 'override' | 'force' | 'unmount' | 'mount';

/** Each returns false if it is impossible. */
export const disasters: Readonly<Record<Disaster, (world: World, site: Site, stop: (site: Site) => void) => boolean>> =
  {
    /** A stopped server loses its last write, even if no other has it. Only the writes since the last monitor may vanish unnoticed. */
    snapshot(world, { server }) {
      if (server.process !== undefined || server.log === undefined) return false;
      server.log = server.log.previous;
      world.guaranteed = world.monitored;
      return true;
    },
    /** All nodes fail, and quorum is overridden on one that was already down. Its CIB prevails. */
    override(world, { server, lastRecord = world.record }, stop) {
      if (server.process !== undefined || lastRecord === world.record || 'lostPrimary' in world) return false;
      for (const site of world.sites) stop(site);
      [world.lostPrimary] = parseRecord(world.record).members;
      world.record = lastRecord;
      return true;
    },
    force(world, site) {
      if (world.promoted !== undefined || world.forced !== undefined) return false;
      world.forced = world.sites.indexOf(site);
      return true;
    },
    unmount({ sites }, site) {
      const { process, log, stored } = site.server;
      if (process !== undefined || sites.some(({ hidden }) => hidden !== undefined)) return false;
      site.hidden = { log, stored };
      Object.assign(site.server, { log: undefined, stored: undefined });
      return true;
    },
    /** The agent restarts the server. */
    mount(_world, site, stop) {
      if (site.hidden === undefined) return false;
      stop(site);
      Object.assign(site.server, site.hidden);
      site.hidden = undefined;
      return true;
    },
  };

export const isDisaster = (type: string): type is Disaster => Object.hasOwn(disasters, type);

/** A primary may lack guaranteed writes if an operator has chosen it, or has overridden quorum without the node that has them. */
export function excuseLoss(world: World): void {
  const { sites, forced, lostPrimary, guaranteed, discarded = [] } = world;
  const primary = sites.find(({ server }) => server.process?.isPrimary);
  if (primary === undefined) return;
  const isAbsent = sites.some(
    ({ server, announcement }) => server.node === lostPrimary && typeof announcement !== 'object',
  );
  if ((sites[forced ?? -1] === primary || isAbsent) && !contains(primary.server.log, guaranteed))
    Object.assign(world, { discarded: [...discarded, guaranteed], guaranteed: undefined, acknowledged: undefined });
  if (lostPrimary !== undefined && primary.announcement === 'primary') world.lostPrimary = undefined;
}

/** Throws if discarded writes have left all disks, or if anything is written below a mount point. */
export function checkKeptData({ sites, discarded = [] }: World): void {
  const logs = sites.flatMap(({ server }) => [server.log, ...server.kept]);
  if (!discarded.every((writes) => logs.some((log) => contains(log, writes))))
    throw new Error('no server has kept the discarded writes');
  const misplaced = sites.find(
    ({ server, hidden }) => hidden && (server.log !== undefined || server.process?.isPrimary),
  );
  if (misplaced !== undefined) throw new Error(`${misplaced.server.node} has written below a mount point`);
}
