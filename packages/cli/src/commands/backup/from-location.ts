/** What `systole restore LOCATION` adds to the restore of a file: the check for the old cluster, and the data of the services. */
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { awaitingRestoreMetaName, type Configuration, prerequisitesOf } from '@systole/cib';
import { indented, listed, sh, SystoleError } from '@systole/kernel';
import { serviceNamed, stopService } from '@systole/language/edits/service';
import { lastUpload } from '@systole/machine/backups/cluster';
import type { BackupKey } from '@systole/machine/backups/key-file';
import { refused } from '@systole/procedures/run';
import { backupTargets, heldServices } from '@systole/services/backups/targets';
import {
  backedUpVolumes,
  omittedDirectories,
  replicationCommand,
  withoutVolume,
} from '@systole/services/volume/recovery';
import { assign, edited } from '@systole/services/definition/draft-edits';
import { surveyStorage } from '@systole/services/planning/volume-survey';
import type { Context } from '../../shell/context.ts';
import { execute } from '../../shell/procedure.ts';
import { until } from '../../shell/until.ts';
import { statusIfRunning } from '../cluster/cluster.ts';
import { controlDaemon } from '../cluster/daemon-service.ts';
import { announce, executeService } from '../service/command.ts';

/** A cluster writes twice a minute. */
const silenceMs = 75_000;
/** The clocks of the old and the new machines may differ by this much. */
const clockErrorMs = 600_000;
const pollMs = 3000;
/** A cluster whose nodes are all running forms within this time. */
const formationMs = 30_000;

export const isLocation = (source: string): boolean =>
  source.startsWith('s3://') || statSync(source, { throwIfNoEntry: false })?.isDirectory() === true;

/** Returns the nodes that are not online yet. */
export async function startRestoredNode(context: Context, nodes: readonly string[]): Promise<readonly string[]> {
  for (const action of ['enable', 'start'] as const) await controlDaemon(action, context.options.config);
  let missing = nodes;
  await until({ what: 'the other nodes', timeoutMs: formationMs, terminal: context.terminal }, async () => {
    const report = await statusIfRunning(context);
    const isUp = (node: string): boolean =>
      report?.nodes.some(({ name, state }) => name === node && state === 'online') === true;
    missing = nodes.filter((node) => node !== report?.node && !isUp(node));
    return missing.length === 0 && report?.quorate === true && report.dc !== undefined;
  });
  return missing;
}

/** @throws SystoleError `refused` if a cluster uploads anything for these services. */
export async function refuseWhileWritten(
  context: Context,
  configuration: Configuration,
  key: BackupKey,
): Promise<void> {
  // A location may have been lost with the site. The restore of its services then fails, and says why.
  const all = backupTargets(configuration);
  const readable = await Promise.allSettled(all.map(({ location, service }) => lastUpload(location, key, service)));
  const others = all.filter((_, index) => readable[index]?.status === 'fulfilled');
  const targets = others.length > 0 ? others : all;
  const latest = async (): Promise<number> =>
    Math.max(0, ...(await Promise.all(targets.map(({ location, service }) => lastUpload(location, key, service)))));
  const first = await latest();
  if (first < Date.now() - clockErrorMs) return;
  announce(
    context,
    `The last upload is recent. Watching the location for ${silenceMs / 1000} s, in case the old cluster is still running …`,
  );
  for (const end = performance.now() + silenceMs; performance.now() < end; await sleep(pollMs))
    if ((await latest()) !== first)
      throw refused(
        'the old cluster is still writing its backups. Power its machines off. To restore beside it anyway, use --force.',
      );
}

/** A disk that has survived has newer data than the backup, so its volume stays. */
async function withoutLostVolumes(
  context: Context,
  saved: Configuration,
  online: readonly string[],
): Promise<Configuration> {
  const random = (bytes: number): string => randomBytes(bytes).toString('hex');
  let configuration = saved;
  for (const one of backedUpVolumes(saved)) {
    const [{ service, volume }, omitted] = [one, omittedDirectories(one)];
    const nodes = volume.copies.map(({ node }) => node).filter((node) => online.includes(node));
    const question = { directories: [], disks: [], findsCopies: true };
    const found = await execute(context, surveyStorage({ random }, service, question, nodes));
    const holders = found.filter(({ storage }) =>
      volume.copies.some(({ id }) => storage.copies?.includes(id) === true),
    );
    const [home] = nodes;
    if (holders.length === 0 && omitted.length === 0 && home !== undefined) {
      configuration = withoutVolume(configuration, one, home);
      continue;
    }
    const reason =
      holders.length > 0
        ? `its volume is still on the disk of ${listed(holders.map(({ node }) => node))}`
        : home === undefined
          ? 'the nodes of its volume are offline'
          : `its backups omit ${listed(omitted)}`;
    context.remark(
      `warning: ${service} is not restored from its backup, because ${reason}. To get a copy of the backup, run: ${sh`systole service restore ${service}`}`,
    );
  }
  return configuration;
}

/** No service may start, or be backed up, without its data. The mark lets a repeated command continue. */
export async function withHeldServices(
  context: Context,
  saved: Configuration,
  online: readonly string[],
): Promise<Configuration> {
  const configuration = await withoutLostVolumes(context, saved, online);
  return edited(configuration, (draft) => {
    for (const { service } of backupTargets(configuration)) {
      if (serviceNamed(configuration, service).volume !== undefined) continue;
      stopService(draft, service);
      assign(draft, service, 'meta', awaitingRestoreMetaName, 'true');
    }
  });
}

/** The next steps for the services that were restored without their volume. */
export const replicationSteps = (saved: Configuration, restored: readonly string[]): readonly string[] =>
  backedUpVolumes(saved).flatMap((one) =>
    restored.includes(one.service)
      ? `${one.service} has only one copy of its data, and cannot fail over. Give it two spare disks: ${replicationCommand(one)}`
      : [],
  );

/** A service follows those that it needs. One that fails does not hold up the others. Returns the restored ones. */
export async function restoreHeldServices(
  context: Context,
  source: string,
  saved: Configuration,
): Promise<readonly string[]> {
  const { configuration } = await context.client.cib();
  const depthOf = (name: string): number => prerequisitesOf(configuration, name).length;
  const names = heldServices(configuration).toSorted((a, b) => depthOf(a) - depthOf(b));
  const [restored, failures]: [string[], string[]] = [[], []];
  for (const name of names) {
    try {
      const commandLine = sh`service restore ${name} --replace`;
      await executeService(context, { verb: 'restore', name, commandLine, isForced: true });
      announce(context, `${name} was restored, and is running.`);
      restored.push(name);
    } catch (error) {
      if (!(error instanceof SystoleError) || error.details['isInterrupted'] === true) throw error;
      failures.push(`${name}: ${error.message}`);
    }
  }
  if (failures.length === 0) return restored;
  for (const step of replicationSteps(saved, restored)) context.remark(`warning: ${step}`);
  throw new SystoleError(
    'failed',
    `the configuration was restored, but these services are stopped:${indented(failures)}\nFix the causes, and repeat: ${sh`systole restore ${source}`}`,
  );
}
