/** `systole service verify`: asks the primary's agent to compare a volume's copies, or to repair its peer, and follows its progress. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeDifferences,
  keptBlocksAttribute,
  keptBlocksDirectory,
  parseKeptBlocks,
  parseVerificationProgress,
  type VerificationProgress,
  verifyAttribute,
  type Volume,
} from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import type { ClusterState } from '@systole/pe';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { needVolume, serviceNamed } from '@systole/services/parts';
import { type CopyState, copyStates, pairOf, verificationObstacle } from '@systole/services/volume/copies';
import { present } from '../../host/time-zone.ts';
import { verifyOptions } from '../../options/service.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { announce } from './command.ts';

const pollMs = 1000;
/** The agent looks for a request at every second monitor, and a monitor may take a minute. */
const startTimeoutMs = 90_000;
/** How long the nodes may take to keep their versions, or to reconnect for a repair. Copying and comparing have no timeout. */
const repairTimeoutMs = 120_000;
const reportedStepPercent = 10;

/** Each poll reads and evaluates the CIB once. */
const readState = async (context: Context): Promise<ClusterState> => stateOf(await context.client.cib(), present());

async function readCopies(context: Context, { cib }: ClusterState, volume: Volume): Promise<readonly CopyState[]> {
  return copyStates(cib, volume, await context.client.status());
}

const attributeOf = ({ nodeByName }: ClusterState, node: string, name: string): string | undefined =>
  nodeByName.get(node)?.attributes.get(name);

const verificationOf = (cluster: ClusterState, volume: Volume, node: string): VerificationProgress | undefined =>
  parseVerificationProgress(attributeOf(cluster, node, verifyAttribute(volume.primitive)));

/** Waits until both nodes have kept their versions of the differing blocks, and describes those. */
async function awaitKeptBlocks(
  context: Context,
  name: string,
  volume: Volume,
  primary: string,
  bytes: number,
): Promise<string> {
  const nodes = volume.copies.map(({ node }) => node);
  const differ = `the copies of ${name} differ in ${bytes / 1024} KiB`;
  for (const deadline = performance.now() + repairTimeoutMs; ; await sleep(pollMs)) {
    const cluster = await readState(context);
    const reports = nodes.map((node) => {
      const kept = parseKeptBlocks(attributeOf(cluster, node, keptBlocksAttribute(volume.primitive)));
      if (kept?.bytes !== bytes) return { node, files: undefined };
      if ('files' in kept) return { node, files: kept.files };
      throw refused(
        `${differ}, but ${node} cannot keep its version: ${kept.problem}. Nothing is repaired until it has; see: systole status`,
      );
    });
    const where = `Both nodes have kept their versions in ${keptBlocksDirectory(volume.name)}.`;
    const missing = reports.find(({ files }) => files === undefined);
    if (missing === undefined)
      return `${describeDifferences(bytes, reports.find(({ files }) => files !== '')?.files ?? '')}. ${where}`;
    // A repair begins only after both have, and then withdraws the reports.
    const { state } = verificationOf(cluster, volume, primary) ?? {};
    const isRecorded = (await readCopies(context, cluster, volume)).some(({ isSole }) => isSole);
    if (state === 'finished' || (state === 'repairing' && isRecorded)) return `${bytes / 1024} KiB. ${where}`;
    if (performance.now() > deadline)
      throw new SystoleError(
        'timedOut',
        `${differ}, but ${missing.node} has not kept its version yet. Nothing is repaired until it has. Check that it has been upgraded, and see: systole status`,
      );
  }
}

const isReplicating = ({ replication }: CopyState): boolean =>
  replication?.state === 'in-sync' || replication?.state === 'catching-up';

/** Returns how many bytes have been repaired. @throws SystoleError `refused` if the copies still differ. */
async function awaitComparison(context: Context, name: string, volume: Volume, node: string): Promise<number> {
  const startDeadline = performance.now() + startTimeoutMs;
  let [isRepairing, connectedAt] = [false, Infinity];
  for (let reportedPercent = 0; ; await sleep(pollMs)) {
    const cluster = await readState(context);
    const progress = verificationOf(cluster, volume, node);
    if (progress?.state === 'finished') return progress.repairedBytes;
    if (progress === undefined || progress.state === 'failed')
      throw refused(
        `the copies of ${name} have not been ${isRepairing ? 'repaired' : 'compared'}: ${progress?.cause ?? `the volume has stopped on ${node}`}. See: systole status`,
      );
    if (progress.state === 'differs')
      throw refused(
        `the copies of ${name} differ in ${await awaitKeptBlocks(context, name, volume, node, progress.differingBytes)} Nothing has been overwritten. Find out which copy is correct (docs/how-to/repair-a-volume.md), and run: ${sh`systole service verify ${name}`} --source NODE`,
      );
    if (progress.state === 'repairing' && !isRepairing) {
      isRepairing = true;
      const differences = await awaitKeptBlocks(context, name, volume, node, progress.differingBytes);
      connectedAt = performance.now();
      announce(context, `The copies differ in ${differences} Copying them from ${node}, and comparing them again …`);
    }
    if (progress.state === 'running' && progress.percent >= reportedPercent + reportedStepPercent) {
      reportedPercent = progress.percent;
      announce(context, `${reportedPercent}% compared`);
    }
    if (progress.state === 'requested' && performance.now() > startDeadline) {
      await context.client.setAttributes({ node, values: { [verifyAttribute(volume.primitive)]: null } });
      throw new SystoleError(
        'timedOut',
        `the comparison has not started. Check that ${node} has been upgraded, and that ${name} is in sync and not in maintenance: systole status`,
      );
    }
    if (isRepairing && (await readCopies(context, cluster, volume)).every(isReplicating))
      connectedAt = performance.now();
    if (isRepairing && performance.now() > connectedAt + repairTimeoutMs)
      throw new SystoleError(
        'timedOut',
        `the copies of ${name} have not reconnected for the repair; see: systole status`,
      );
  }
}

export async function verify(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, verifyOptions, { allowPositionals: true });
  const [{ source }, [name, other]] = [values, positionals];
  if (name === undefined || other !== undefined)
    throw new UsageError('service verify: specify one service', '  For example: systole service verify wiki');
  const cluster = await readState(context);
  const volume = needVolume(serviceNamed(cluster.cib.configuration, name));
  const copies = await readCopies(context, cluster, volume);
  const obstacle = verificationObstacle(copies);
  if (obstacle !== undefined) throw refused(`cannot compare the copies of ${name}: ${obstacle}; see: systole status`);
  const [{ node: primary }, { node: standby }] = pairOf(name, copies, copies.find((one) => one.isPrimary)?.node ?? '');
  if (source !== undefined && !pairOf(name, copies, source)[0].isPrimary)
    throw refused(
      `the copy on ${primary} is mounted, and cannot be overwritten. Run ${sh`systole --wait service move ${name} ${source}`}, and repeat this command`,
    );
  const facts = { service: name, primary, standby };
  const what = `the copies of ${name} on ${primary} and ${standby}`;
  if (context.options.isDryRun)
    return context.answer(
      facts,
      `The command would compare ${what}${source === undefined ? '' : `, and repair the one on ${standby} if they differ`}.`,
    );
  const { state } = verificationOf(cluster, volume, primary) ?? {};
  if (state === 'running' && source !== undefined)
    throw refused(
      `a comparison is running. Follow it with ${sh`systole service verify ${name}`}, and then repeat this command`,
    );
  if (state !== 'running' && state !== 'repairing') {
    const request = source === undefined ? 'requested' : 'repair';
    await context.client.setAttributes({ node: primary, values: { [verifyAttribute(volume.primitive)]: request } });
  }
  announce(context, `Comparing ${what} … This continues if you press Ctrl-C.`);
  const repairedBytes = await awaitComparison(context, name, volume, primary);
  context.answer(
    { ...facts, repairedBytes },
    repairedBytes === 0
      ? `The copies of ${name} are equal.`
      : `The copy of ${name} on ${standby} has been repaired, and is now equal to the one on ${primary}. Check its disk for errors: journalctl -k`,
  );
}
