/**
 * Installs and removes the drop-ins that keep systemd from restarting a unit after a failure, and that let the cluster's daemon stop
 * it during a system shutdown.
 *
 * A daemon-reload takes about 250 ms, during which systemd does nothing else. It is needed only if systemd has the unit in memory
 * with other files, because systemd unloads an inactive unit to which nothing refers, and reads it again when it is used.
 */
import { rmdirSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { ignoringCodes } from '@systole/kernel';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { pathOf, type UnitFile } from '../../src/unit-files.ts';
import { has, isStartedByCluster } from './markers.ts';
import { writeWhole } from './write-whole.ts';
import { jobProblem, type Operation } from './operation.ts';
import { ownSettings } from './own-settings.ts';
import { daemonSlice, expiryStatuses, needsMoreTime, restartSetting } from './rules.ts';
import { awaitsRestart, isService, type Unit } from './unit.ts';

const dropIns = ['order', 'restart', 'startTimeout', 'stopTimeout'] as const;

const orderText = (unit: Unit): string => `[Unit]
Description=Cluster Controlled ${unit.name.replace(/\.\w+$/u, '')}
Before=${daemonSlice}
StartLimitIntervalSec=0
${isService(unit) ? '\n[Service]\nRestart=no\n' : ''}`;

const restartHeading = '# The cluster handles failures. systemd restarts the unit only after a clean or planned exit.';

async function restartText(unit: Unit): Promise<string> {
  const own = await ownSettings(unit);
  const statuses = expiryStatuses(own('Restart'), own('RuntimeMaxSec'), own('Type'));
  return `${restartHeading}
[Service]
Restart=${restartSetting(own('Restart'))}
${statuses === '' ? '' : `RestartForceExitStatus=${statuses}\n`}`;
}

const timeoutText = (phase: 'Start' | 'Stop', timeoutMs: number): string =>
  `[Service]\nTimeout${phase}Sec=${timeoutMs}ms\n`;

export function mark(name: string, marker: 'prepared' | 'started' | 'suspended'): void {
  if (!has(name, marker)) writeWhole(pathOf(name, marker), '');
}

export function remove(name: string, ...files: readonly UnitFile[]): void {
  const present = files.filter((file) => has(name, file));
  for (const file of present) rmSync(pathOf(name, file), { force: true });
  if (present.length > 0) ignoringCodes(['ENOTEMPTY', 'ENOENT'], () => rmdirSync(dirname(pathOf(name, 'order'))));
}

const isLoadedWith = ({ name, dropIns: loaded }: Unit, file: UnitFile): boolean => loaded.includes(pathOf(name, file));

/** Whether systemd has the cluster's drop-ins that exist, and no others. */
const hasLoadedFiles = (unit: Unit): boolean =>
  [...dropIns, 'pacemaker' as const].every((file) => isLoadedWith(unit, file) === has(unit.name, file));

/** Whether the service has exited cleanly or as planned, and waits for its restart. The drop-in allows no other restarts. */
export const isBetweenRuns = (unit: Unit): boolean =>
  awaitsRestart(unit) && (unit.result === 'success' || isLoadedWith(unit, 'restart'));

/** Brings the files of one unit up to date. `replaced` means that the paths alone do not show systemd's copy to be outdated. */
async function writeDropIns(
  op: Operation,
  unit: Unit,
  startTimeoutMs: number | undefined,
): Promise<'same' | 'changed' | 'replaced'> {
  const wanted = new Map<UnitFile, string | undefined>([
    ['order', orderText(unit)],
    ['pacemaker', undefined],
    ['stray', undefined],
  ]);
  if (isService(unit)) wanted.set('restart', await restartText(unit));
  if (isService(unit) && startTimeoutMs !== undefined) {
    const text = timeoutText('Start', startTimeoutMs);
    // While it is loaded, the drop-in hides the unit's own timeout.
    const isNeeded = isLoadedWith(unit, 'startTimeout')
      ? readIfPresent(pathOf(unit.name, 'startTimeout')) === text
      : needsMoreTime(unit.startTimeoutMs, startTimeoutMs);
    wanted.set('startTimeout', isNeeded ? text : undefined);
  }
  op.call.signal.throwIfAborted();
  const changes = [...wanted].filter(([file, text]) => readIfPresent(pathOf(unit.name, file)) !== text);
  for (const [file, text] of changes) {
    if (text === undefined) remove(unit.name, file);
    else writeWhole(pathOf(unit.name, file), text);
  }
  if (changes.length === 0) return 'same';
  return changes.some(([file]) => isLoadedWith(unit, file)) ? 'replaced' : 'changed';
}

export interface Installation {
  readonly unit: Unit;
  /** Undefined leaves the unit's start timeout as it is. */
  readonly startTimeoutMs: number | undefined;
}

/** A reload may reveal edits of the unit's files, or its own timeout, which changes the drop-ins once more. */
const installRoundsMax = 2;

/** Makes systemd apply the drop-ins and the current unit files. Returns why it has refused, if it has. */
export async function installDropIns(
  op: Operation,
  installations: readonly Installation[],
): Promise<string | undefined> {
  let pending = installations.filter(({ unit }) => unit.load === 'loaded');
  const requery = async (): Promise<void> => {
    pending = await Promise.all(pending.map(async (one) => ({ ...one, unit: await op.unit(one.unit.name) })));
  };
  for (let round = 0; round < installRoundsMax; round++) {
    if (round > 0) await requery();
    const changes = await Promise.all(
      pending.map(({ unit, startTimeoutMs }) => writeDropIns(op, unit, startTimeoutMs)),
    );
    const isChanged = changes.some((one) => one !== 'same');
    if (round > 0 && !isChanged) break;
    if (!changes.includes('replaced')) {
      if (isChanged) await requery();
      if (pending.every(({ unit }) => !unit.isStale && hasLoadedFiles(unit))) break;
    }
    const refusal = await op.reload();
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/** Records that the cluster runs these units, and installs their drop-ins. Returns why that has failed, if it has. */
export async function takeOver(
  op: Operation,
  owned: readonly Unit[],
  startTimeoutMs?: number,
): Promise<string | undefined> {
  try {
    for (const { name } of owned) mark(name, 'started');
    return await installDropIns(
      op,
      owned.map((unit) => ({ unit, startTimeoutMs })),
    );
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    return error.message;
  }
}

/** Makes systemd notice which drop-ins these units have now. A stop does not depend on that, so a refusal is only logged. */
async function loadChanges(op: Operation, names: readonly string[]): Promise<void> {
  if ((await op.units(names)).every((unit) => unit.load !== 'loaded' || hasLoadedFiles(unit))) return;
  const refusal = await op.reload();
  if (refusal !== undefined) op.call.log(`cannot reload systemd: ${refusal}`);
}

/** Gives these services the time of the stop operation. It also delays the cleanup after a crash, so it is not set earlier. */
export async function extendStopTimeouts(op: Operation, units: readonly Unit[]): Promise<void> {
  const short = units.filter(
    (unit) => isService(unit) && unit.load === 'loaded' && needsMoreTime(unit.stopTimeoutMs, op.timeoutMs),
  );
  for (const { name } of short)
    op.attempt(`raise the stop timeout of ${name}`, () =>
      writeWhole(pathOf(name, 'stopTimeout'), timeoutText('Stop', op.timeoutMs)),
    );
  const refusal = short.length === 0 ? undefined : await op.reload();
  if (refusal !== undefined) op.call.log(`cannot reload systemd: ${refusal}`);
}

/** Removes the drop-ins that units do not need while the cluster does not run them. */
export async function removeDropIns(op: Operation, names: readonly string[]): Promise<void> {
  const changed = names.filter((name) => {
    const files = (has(name, 'prepared') ? (['stopTimeout'] as const) : dropIns).filter((file) => has(name, file));
    remove(name, ...files);
    return files.length > 0;
  });
  await loadChanges(op, changed);
}

const hasAllDropIns = (unit: Unit): boolean =>
  has(unit.name, 'order') &&
  (!isService(unit) || readIfPresent(pathOf(unit.name, 'restart'))?.startsWith(restartHeading) === true);

/**
 * A running unit may have gained a part, or lost a drop-in. One that Pacemaker left running is still ordered after Pacemaker: during
 * a shutdown, systemd would stop it itself instead of leaving that to our daemon.
 */
export async function completeDropIns(op: Operation, name: string, owned: readonly Unit[]): Promise<void> {
  const loaded = owned.filter(({ load }) => load === 'loaded');
  if (has(name, 'pacemaker')) {
    if (!['inactive', 'failed'].includes((await op.unit('pacemaker.service')).active)) return;
  } else if (!isStartedByCluster(name) || loaded.every(hasAllDropIns)) return;
  const problem = await takeOver(op, owned);
  if (problem !== undefined) op.call.log(`cannot install the cluster's drop-in for ${name}: ${problem}`);
}

const strayText = `[Unit]
ConditionPathExists=

[Service]
Type=oneshot
Restart=no
ExecCondition=
ExecStartPre=
ExecStart=
ExecStart=/bin/true
ExecStartPost=
`;

/** Makes an inactive launcher active without running its start commands. systemd runs a stop command only for an active unit. */
export async function markActive(op: Operation, name: string): Promise<boolean> {
  writeWhole(pathOf(name, 'stray'), strayText);
  try {
    const problem = (await op.reload()) ?? jobProblem(await op.runJob('StartUnit', name, 'ignore-dependencies'));
    if (problem !== undefined) op.call.log(`cannot mark ${name} as active: ${problem}`);
    return problem === undefined;
  } finally {
    remove(name, 'stray');
    await op.reload();
  }
}
