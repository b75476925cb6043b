/** Starts a unit, and verifies that its parts have started too. */
import { exitCode } from '@systole/kernel';
import { has, recordParts } from './markers.ts';
import { remove, takeOver } from './drop-ins.ts';
import { explainFailedStart, jobFailure } from './failure-causes.ts';
import { checkParts, settle } from './health.ts';
import { jobProblem, type Operation } from './operation.ts';
import { findParts, findTriggered, ownedUnits } from './relations.ts';
import { allowStarts } from './start-locks.ts';
import { isLauncher, isTarget, isUp, leavesProcesses, namesOf, type Unit } from './unit.ts';
import { recordOwnStart } from './workers.ts';

/** The service may expect its socket from systemd. A socket also fails if its service is refused too often. */
async function resumeTriggers(op: Operation, { triggeredBy }: Unit): Promise<void> {
  for (const { name, active } of await op.units(triggeredBy)) {
    if (!has(name, 'suspended') && active !== 'failed') continue;
    const problem = jobProblem(await op.runJob('StartUnit', name));
    remove(name, 'suspended');
    if (problem !== undefined) op.call.log(`cannot start ${name}: ${problem}`);
  }
}

export async function start(op: Operation, name: string): Promise<number> {
  const before = await op.unit(name);
  if (before.load !== 'loaded') {
    op.reason =
      before.load === 'masked'
        ? `${name} is masked; run: systemctl unmask ${name}`
        : `systemd has no unit ${name} (${before.load})`;
    return exitCode.installed;
  }
  const parts = await findParts(op, before);
  const { triggered } = await findTriggered(op, before, parts);
  const refusal = await takeOver(op, ownedUnits(before, parts), op.timeoutMs);
  if (refusal !== undefined) {
    op.reason = `cannot install the cluster's drop-in for ${name}: ${refusal}`;
    return exitCode.generic;
  }
  op.attempt(`record the parts of ${name}`, () => recordParts(name, namesOf(parts)));
  allowStarts(namesOf([before, ...parts, ...triggered]));
  await resumeTriggers(op, before);
  const outcome = await op.runJob('StartUnit', name);
  const problem = jobProblem(outcome);
  // Most units need no second snapshot, which costs systemd more than the start itself.
  const isPlain = !before.isStale && !before.remainsAfterExit && !isTarget(before) && !leavesProcesses(before);
  if (problem === undefined && isPlain && (await op.activeState(name)) === 'active') return exitCode.ok;
  const after = await op.unit(name);
  const unit = problem === undefined ? await settle(op, after) : after;
  await recordOwnStart(op, unit);
  if (problem !== undefined) {
    const cause = 'result' in outcome && outcome.result === 'failed' ? jobFailure(unit) : problem;
    await explainFailedStart(op, unit, `systemd could not start ${name}: ${cause}`);
    return exitCode.generic;
  }
  if (!isUp(unit)) {
    await explainFailedStart(op, unit, `${name} is ${unit.active} after its start`);
    return exitCode.generic;
  }
  if (!isLauncher(unit)) return exitCode.ok;
  const { dead } = await checkParts(op, unit, await findParts(op, unit), true);
  if (dead === undefined) return exitCode.ok;
  await explainFailedStart(op, dead, `${dead.name}, which is part of ${name}, did not start`);
  return exitCode.generic;
}
