/** Judges whether a unit and its parts are running. */
import { rmSync } from 'node:fs';
import { uptime } from 'node:os';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { isStartedByCluster } from './markers.ts';
import { isBetweenRuns } from './drop-ins.ts';
import { showJournal } from './failure-causes.ts';
import { writeWhole } from './write-whole.ts';
import type { Operation } from './operation.ts';
import { ownSettings } from './own-settings.ts';
import { hasFinished, isTightLoop, loopRestarts } from './rules.ts';
import {
  awaitsRestart,
  isDown,
  isIdleByDesign,
  isLauncher,
  isService,
  isTrigger,
  isUp,
  onlyLaunches,
  type Unit,
} from './unit.ts';
import { recordFoundStart } from './workers.ts';

/** Whether systemd is about to restart the service after a crash. Waiting for that would hide a crash loop. */
export const hasCrashed = (op: Operation, unit: Unit): boolean => awaitsRestart(unit) && op.isRecurring;

/** Polls until the unit has reached a stable state. During `systemctl restart`, a unit is briefly inactive with a queued job. */
export async function settle(op: Operation, first: Unit): Promise<Unit> {
  // A second copy should be stopped before it is ready. In a crash loop, it never would be.
  if (op.stray !== undefined && first.active === 'activating') return { ...first, active: 'active' };
  for (let unit = first; ; unit = await op.unit(unit.name)) {
    if (isUp(unit)) return unit;
    if (isBetweenRuns(unit)) return { ...unit, active: 'active' };
    if (hasCrashed(op, unit) || (isDown(unit) && !(unit.hasJob && isStartedByCluster(unit.name)))) return unit;
    if (!(await op.pause())) return unit;
  }
}

const samplePath = (op: Operation, name: string): string => `${op.stateDirectory}/unit-${name}.restarts`;

export const forgetRestarts = (op: Operation, name: string): void => rmSync(samplePath(op, name), { force: true });

/** Whether the service keeps exiting cleanly right after its start. Compares systemd's count of restarts with an earlier one. */
export async function isLooping(op: Operation, { name, restarts, restartDelayMs }: Unit): Promise<boolean> {
  if (restarts === 0 || !op.isRecurring) return false;
  const nowMs = Math.round(uptime() * 1000);
  const [earlier = Infinity, earlierMs = 0] = readIfPresent(samplePath(op, name))?.match(/\d+/gu)?.map(Number) ?? [];
  const count = restarts - earlier;
  if (isTightLoop(count, nowMs - earlierMs, restartDelayMs)) {
    await showJournal(op, name);
    op.reason = `${name} keeps exiting right after its start: ${count} times in ${Math.floor((nowMs - earlierMs) / 1000)} s`;
    return true;
  }
  if (count < 0 || count >= loopRestarts)
    op.attempt(`record the restarts of ${name}`, () => writeWhole(samplePath(op, name), `${restarts} ${nowMs}\n`));
  // This also tells the executor that the exit which prompted the monitor was real.
  op.reason = `${name} has been restarted after a clean or planned exit`;
  return false;
}

type PartState = 'running' | 'waiting' | 'idle' | 'finished' | 'dead';

async function stateOf(op: Operation, part: Unit, mustHaveStarted: boolean): Promise<PartState> {
  if (part.active === 'active' && isTrigger(part)) return 'waiting';
  if (isUp(part)) {
    await recordFoundStart(op, part);
    if (await isLooping(op, part)) return 'dead';
    return isService(part) && !isLauncher(part) ? 'running' : 'idle';
  }
  if (part.active !== 'inactive') return 'dead';
  if (isIdleByDesign(part) || (!mustHaveStarted && part.isConditionMet === undefined)) return 'idle';
  return hasFinished(part, (await ownSettings(part))('Restart')) ? 'finished' : 'dead';
}

/**
 * Returns one running part and one dead part, if there are any. A part that has never been started was added after the unit's start,
 * unless `mustHaveStarted`.
 */
export async function checkParts(
  op: Operation,
  unit: Unit,
  parts: readonly Unit[],
  mustHaveStarted: boolean,
): Promise<{ readonly running: Unit | undefined; readonly dead: Unit | undefined }> {
  const found: Partial<Record<PartState, Unit>> = {};
  let hasWaited = false;
  for (const listed of parts) {
    const current: Unit = hasWaited ? await op.unit(listed.name) : listed;
    const part = await settle(op, current);
    hasWaited ||= part !== current;
    const state = await stateOf(op, part, mustHaveStarted);
    found[state] ??= part;
  }
  const { running, waiting, finished, dead } = found;
  // If nothing else provides the service, the part that has exited was the server.
  return { running, dead: dead ?? ((running ?? waiting) === undefined && onlyLaunches(unit) ? finished : undefined) };
}
