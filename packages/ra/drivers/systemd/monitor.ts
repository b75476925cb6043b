/** Monitors and probes a unit. A dead part fails a launcher, and only degrades a unit that has a process of its own. */
import { exitCode } from '@systole/kernel';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { isStartedByCluster, recordParts } from './markers.ts';
import { completeDropIns, isBetweenRuns, markActive } from './drop-ins.ts';
import { explainExternalStart, externalStart } from './external-start.ts';
import { explainExit } from './failure-causes.ts';
import { checkParts, hasCrashed, isLooping, settle } from './health.ts';
import { NoResponse, type Operation } from './operation.ts';
import { findParts, findTriggered, ownedUnits } from './relations.ts';
import { isDown, isLauncher, isService, isUp, namesOf, onlyLaunches, type Unit } from './unit.ts';
import { hasStartRecord, hasWorkers, recordFoundStart } from './workers.ts';

async function explainDeadPart(op: Operation, part: Unit): Promise<void> {
  if (isDown(part) || !(await isLooping(op, part))) await explainExit(op, part);
}

async function monitorUp(op: Operation, unit: Unit, parts: readonly Unit[]): Promise<number> {
  await recordFoundStart(op, unit);
  await completeDropIns(op, unit.name, ownedUnits(unit, parts));
  op.attempt(`record the parts of ${unit.name}`, () => recordParts(unit.name, namesOf(parts)));
  if (await isLooping(op, unit)) return exitCode.generic;
  const { running, dead } = await checkParts(op, unit, parts, false);
  if (dead !== undefined && isLauncher(unit)) {
    await explainDeadPart(op, dead);
    if (running === undefined) return exitCode.notRunning;
    if (op.isRecurring) return exitCode.generic;
  }
  if (!op.isRecurring) {
    if (!isStartedByCluster(unit.name)) await explainExternalStart(op, unit);
  } else if (dead !== undefined) {
    op.reason = `${dead.name}, which is part of ${unit.name}, is not running`;
    return exitCode.degraded;
  }
  return exitCode.ok;
}

/** The parts of a launcher can be started without it. Undefined if its service is not running. */
async function monitorInactiveLauncher(op: Operation, unit: Unit, parts: readonly Unit[]): Promise<number | undefined> {
  const { running, dead } = await checkParts(op, unit, parts, true);
  if (running !== undefined && (dead === undefined || onlyLaunches(unit))) {
    if (!op.isRecurring) {
      if (!isStartedByCluster(unit.name)) await explainExternalStart(op, running);
    } else if (dead !== undefined) {
      await explainDeadPart(op, dead);
      return exitCode.generic;
    }
    return exitCode.ok;
  }
  if (op.stray !== 'check' || !isService(unit) || !(await markActive(op, unit.name))) return undefined;
  op.reason = externalStart(
    `its health check passed while ${unit.name} was inactive, as it does if a container has a restart policy`,
  );
  return exitCode.ok;
}

/** The cluster does not stop a resource that a probe has found stopped. Undefined if nothing is left of it. */
async function probeLeftovers(op: Operation, unit: Unit, parts: readonly Unit[]): Promise<number | undefined> {
  const job = (await findTriggered(op, unit, parts)).triggered.find((one) => !isDown(one) && !isLauncher(one));
  if (job !== undefined) {
    await explainExternalStart(op, job);
    return exitCode.ok;
  }
  for (const one of [unit, ...parts]) {
    if (!hasStartRecord(op, one.name) || !(await hasWorkers(op, one))) continue;
    op.reason = `${unit.name} is ${unit.active}, but processes of ${one.name} are still running`;
    return exitCode.generic;
  }
  return undefined;
}

async function monitorDown(op: Operation, unit: Unit, parts: readonly Unit[]): Promise<number> {
  const code =
    (isLauncher(unit) ? await monitorInactiveLauncher(op, unit, parts) : undefined) ??
    (op.isRecurring ? undefined : await probeLeftovers(op, unit, parts));
  if (code !== undefined) return code;
  // Unless the cluster has started the unit, this is a probe and not a failure.
  if (isStartedByCluster(unit.name)) await explainExit(op, unit);
  else op.reason = `${unit.name} is ${unit.active}`;
  return exitCode.notRunning;
}

/** The main processes of the units that passed their last monitor, with their start times. */
const lastRunning = new Map<string, { readonly pids: readonly number[]; readonly startTimes: string }>();

const startTimesOf = (pids: readonly number[]): string =>
  describeProcesses(pids)
    .map(({ startTicks }) => startTicks)
    .join();

function rememberRunning(name: string, owned: readonly Unit[]): void {
  const pids = owned.map(({ mainPid }) => mainPid).filter((pid) => pid !== 0);
  if (lastRunning.get(name)?.pids.join() !== pids.join())
    lastRunning.set(name, { pids, startTimes: startTimesOf(pids) });
}

function isStillRunning(name: string): boolean {
  const last = lastRunning.get(name);
  return (
    last !== undefined &&
    describeProcesses(last.pids).length === last.pids.length &&
    startTimesOf(last.pids) === last.startTimes
  );
}

async function observe(op: Operation, name: string): Promise<number> {
  const unit = await settle(op, await op.unit(name));
  const parts = await findParts(op, unit);
  let code: number = exitCode.generic;
  if (isUp(unit)) code = await monitorUp(op, unit, parts);
  else if (isDown(unit)) code = await monitorDown(op, unit, parts);
  else if (hasCrashed(op, unit)) await explainExit(op, unit);
  else op.reason = `${name} is still ${unit.active}`;
  if (code === exitCode.ok || code === exitCode.degraded) rememberRunning(name, ownedUnits(unit, parts));
  else lastRunning.delete(name);
  return code;
}

export async function monitor(op: Operation, name: string): Promise<number> {
  try {
    return await observe(op, name);
  } catch (error) {
    // A recovery would need systemd too, so it would end with the node being fenced although the service works.
    if (!(error instanceof NoResponse && op.isRecurring && isStillRunning(name))) throw error;
    op.reason = error.message;
    return exitCode.degraded;
  }
}

/** How long after a planned restart a service may still be starting up. */
const startupMaxMs = 60_000;

/** For a health check that has failed: whether systemd is restarting the unit or one of its parts, or has just done so. */
export async function isRestarting(op: Operation, name: string): Promise<boolean> {
  const unit = await op.unit(name);
  return ownedUnits(unit, await findParts(op, unit)).some(
    (one) =>
      isBetweenRuns(one) ||
      // The next monitor decides whether an exit that is in progress was planned.
      one.active === 'deactivating' ||
      (one.restarts > 0 &&
        !isDown(one) &&
        (one.mainStartedAtMs === 0 || Date.now() - one.mainStartedAtMs < startupMaxMs)),
  );
}
