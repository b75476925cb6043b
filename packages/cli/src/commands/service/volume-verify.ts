/** `systole service verify`: asks the primary's agent to compare a volume's copies, and follows its progress. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseVerificationProgress, type VerificationProgress, verifyAttribute, type Volume } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { needVolume, serviceNamed } from '@systole/services/parts';
import { type CopyState, copyStates, pairOf, verificationObstacle } from '@systole/services/volume/copies';
import { present } from '../../host/time-zone.ts';
import type { Context } from '../../shell/context.ts';
import { announce } from './report.ts';

const pollMs = 1000;
/** The agent looks for a request at every second monitor, and a monitor may take a minute. */
const startTimeoutMs = 90_000;
/** A repair that is copying data has no timeout. This covers the reconnection before it, and the confirmation after it. */
const repairTimeoutMs = 120_000;
const reportedStepPercent = 10;

async function readCopies(context: Context, volume: Volume): Promise<readonly CopyState[]> {
  return copyStates((await context.client.cib()).configuration, volume, await context.client.status());
}

async function readProgress(context: Context, volume: Volume, node: string): Promise<VerificationProgress | undefined> {
  const { nodeByName } = stateOf(await context.client.cib(), present());
  return parseVerificationProgress(nodeByName.get(node)?.attributes.get(verifyAttribute(volume.primitive)));
}

/** Returns how many bytes differ. */
async function awaitComparison(context: Context, name: string, volume: Volume, node: string): Promise<number> {
  const startDeadline = performance.now() + startTimeoutMs;
  for (let reportedPercent = 0; ; await sleep(pollMs)) {
    const progress = await readProgress(context, volume, node);
    if (progress?.state === 'finished') return progress.repairedBytes;
    if (progress === undefined || progress.state === 'failed')
      throw refused(
        `the copies of ${name} have not been compared: ${progress?.cause ?? `the volume has stopped on ${node}`}. See: systole status`,
      );
    if (progress.state === 'running' && progress.percent >= reportedPercent + reportedStepPercent) {
      reportedPercent = progress.percent;
      announce(context, `${reportedPercent}% compared`);
    }
    if (progress.state === 'requested' && performance.now() > startDeadline) {
      await context.client.setAttributes({ node, values: { [verifyAttribute(volume.primitive)]: null } });
      throw new SystoleError(
        'timedOut',
        `the comparison has not started. Check that ${name} is in sync and not in maintenance: systole status`,
      );
    }
  }
}

async function awaitRepair(context: Context, name: string, volume: Volume, node: string): Promise<void> {
  for (let deadline = performance.now() + repairTimeoutMs; ; await sleep(pollMs)) {
    const [{ replication }] = pairOf(name, await readCopies(context, volume), node);
    if (replication?.state === 'in-sync') return;
    if (replication?.lagBytes !== undefined) deadline = performance.now() + repairTimeoutMs;
    if (performance.now() > deadline)
      throw new SystoleError(
        'timedOut',
        `the copy of ${name} on ${node} has not been repaired yet; see: systole status`,
      );
  }
}

export async function verify(context: Context, name: string): Promise<void> {
  const volume = needVolume(serviceNamed((await context.client.cib()).configuration, name));
  const copies = await readCopies(context, volume);
  const obstacle = verificationObstacle(copies);
  if (obstacle !== undefined) throw refused(`cannot compare the copies of ${name}: ${obstacle}; see: systole status`);
  const [{ node: primary }, { node: standby }] = pairOf(name, copies, copies.find((one) => one.isPrimary)?.node ?? '');
  const facts = { service: name, primary, standby };
  const what = `the copies of ${name} on ${primary} and ${standby}`;
  if (context.options.isDryRun)
    return context.answer(facts, `The command would compare ${what}, and repair the one on ${standby} if they differ.`);
  if ((await readProgress(context, volume, primary))?.state !== 'running')
    await context.client.setAttributes({ node: primary, values: { [verifyAttribute(volume.primitive)]: 'requested' } });
  announce(context, `Comparing ${what} … This continues if you press Ctrl-C.`);
  const repairedBytes = await awaitComparison(context, name, volume, primary);
  if (repairedBytes === 0) return context.answer({ ...facts, repairedBytes }, `The copies of ${name} are equal.`);
  announce(context, `The copies differ in ${repairedBytes / 1024} KiB. Repairing the one on ${standby} …`);
  await awaitRepair(context, name, volume, standby);
  context.answer(
    { ...facts, repairedBytes },
    `The copy of ${name} on ${standby} has been repaired. Check both disks for errors: journalctl -k`,
  );
}
