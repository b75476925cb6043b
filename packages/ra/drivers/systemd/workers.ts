/**
 * Tracks and signals the processes that systemd leaves running when a unit has `KillMode=process` or `none`. A unit's record has the
 * lines `start MAIN_PID FROM UNTIL` and `session SESSION`.
 */
import { appendFileSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { clockTickMs } from '@systole/kernel';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { readIfPresent } from '@systole/linux/system/optional-file';
import type { Operation } from './operation.ts';
import { processesOf, signalAll, ticksAt } from './processes.ts';
import { selectWorkers, type StartRecord, stopScope, type UnitProcess } from './rules.ts';
import { isDown, leavesProcesses, type Unit } from './unit.ts';

/** Workers that detach within this time after a start belong to it. */
const startWindowTicks = 5000 / clockTickMs;

const recordPath = (op: Operation, name: string): string => `${op.stateDirectory}/unit-${name}.started`;

export const hasStartRecord = (op: Operation, name: string): boolean => existsSync(recordPath(op, name));

export const forgetStarts = (op: Operation, name: string): void => rmSync(recordPath(op, name), { force: true });

function readRecord(op: Operation, name: string): StartRecord | undefined {
  const text = readIfPresent(recordPath(op, name));
  if (text === undefined) return undefined;
  return {
    starts: [...text.matchAll(/^start (\d+) (\d+) (\d+)$/gmu)].map(([, mainPid, from, until]) => ({
      mainPid: Number(mainPid),
      from: Number(from),
      until: Number(until),
    })),
    sessions: (text.match(/(?<=^session )\d+$/gmu) ?? []).map(Number),
  };
}

/** The processes that listen on a TCP or UDP port. On a large server, the whole output of `ss` has megabytes. */
async function listeners(op: Operation): Promise<readonly number[]> {
  const { stdout } = await op.call.run(['/bin/sh', '-c', "ss -Hlnptu | grep -o 'pid=[0-9]*' | sort -u"]);
  return (stdout.match(/\d+/gu) ?? []).map(Number);
}

/** The processes that a stop must end. */
async function listWorkers(op: Operation, unit: Unit): Promise<readonly UnitProcess[]> {
  const record = readRecord(op, unit.name);
  if (record === undefined) return [];
  const scope = stopScope(unit);
  const processes = describeProcesses(processesOf(unit));
  const certain = selectWorkers(scope, record, processes, []);
  if (scope === 'main' || certain.length === processes.length) return certain;
  const listening = await listeners(op);
  return selectWorkers(scope, record, describeProcesses(processesOf(unit)), listening);
}

export const hasWorkers = async (op: Operation, unit: Unit): Promise<boolean> =>
  leavesProcesses(unit) && (await listWorkers(op, unit)).length > 0;

function append(op: Operation, name: string, lines: readonly string[]): void {
  op.attempt(`record the processes of ${name}`, () => {
    mkdirSync(op.stateDirectory, { recursive: true });
    appendFileSync(recordPath(op, name), lines.map((line) => `${line}\n`).join(''));
  });
}

const recordSessions = (op: Operation, name: string, workers: readonly UnitProcess[]): void =>
  append(op, name, [...new Set(workers.map(({ session }) => `session ${session}`))]);

async function recordStart(op: Operation, unit: Unit, from: number, until: number): Promise<void> {
  append(op, unit.name, [`start ${unit.mainPid} ${from} ${until + startWindowTicks}`]);
  recordSessions(op, unit.name, await listWorkers(op, unit));
}

/** Records what this operation has started, even if the start has failed. */
export async function recordOwnStart(op: Operation, unit: Unit): Promise<void> {
  if (leavesProcesses(unit)) await recordStart(op, unit, ticksAt(op.beganMs), ticksAt(performance.now()));
}

/** Records a start that has no record: that of a part, or one by an operator. */
export async function recordFoundStart(op: Operation, unit: Unit): Promise<void> {
  if (!leavesProcesses(unit) || isDown(unit)) return;
  const record = readRecord(op, unit.name);
  if (
    unit.mainPid === 0 ? record !== undefined : record?.starts.some(({ mainPid }) => mainPid === unit.mainPid) === true
  )
    return;
  const processes = describeProcesses(unit.mainPid === 0 ? processesOf(unit) : [unit.mainPid]);
  const from = Math.min(...processes.map(({ startTicks }) => startTicks));
  if (processes.length > 0) await recordStart(op, unit, from, from);
}

export async function signalWorkers(
  op: Operation,
  unit: Unit,
  ...signals: readonly [NodeJS.Signals, ...NodeJS.Signals[]]
): Promise<void> {
  const workers = await listWorkers(op, unit);
  if (workers.length === 0) return;
  // A server closes its port before its workers exit.
  recordSessions(op, unit.name, workers);
  const pids = workers.map(({ pid }) => pid);
  op.call.log(
    `${unit.name} has KillMode=${unit.killMode}: sending ${signals[0]} to its remaining processes: ${pids.join(' ')}`,
  );
  for (const signal of signals) signalAll(pids, signal);
}
