/** Installs the drop-ins of the units that this node may have to start, so that a failover needs no daemon-reload. */
import type { PreparedUnit } from '../../src/unit-files.ts';
import { has, isStartedByCluster, preparedUnits } from './markers.ts';
import { type Installation, installDropIns, mark, remove, removeDropIns } from './drop-ins.ts';
import type { Operation } from './operation.ts';
import { findParts, ownedUnits } from './relations.ts';

/** Prepares exactly these units and their parts. Any other keeps its drop-ins only until the cluster stops it. */
export async function prepare(op: Operation, wanted: readonly PreparedUnit[]): Promise<string | undefined> {
  const installations = new Map<string, Installation>();
  for (const { unit: name, startTimeoutMs } of wanted) {
    const unit = await op.unit(name);
    for (const one of ownedUnits(unit, await findParts(op, unit)))
      installations.set(one.name, { unit: one, startTimeoutMs });
  }
  const unused: string[] = [];
  for (const name of preparedUnits()) {
    if (installations.has(name)) continue;
    if (!isStartedByCluster(name)) unused.push(name);
    remove(name, 'prepared');
  }
  for (const name of installations.keys()) {
    if (isStartedByCluster(name)) mark(name, 'started');
    mark(name, 'prepared');
  }
  await removeDropIns(op, unused);
  // A monitor takes a unit over from Pacemaker, when Pacemaker has stopped.
  return installDropIns(
    op,
    [...installations.values()].filter(({ unit }) => !has(unit.name, 'pacemaker')),
  );
}
