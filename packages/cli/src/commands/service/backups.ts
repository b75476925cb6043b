/** `systole service backup` and `systole service restore`. */
import { existsSync } from 'node:fs';
import { defined, sh } from '@systole/kernel';
import { readKey } from '@systole/machine/backups/key-file';
import { copyDirectory, ServiceBackups } from '@systole/machine/backups/operations';
import { removeTree } from '@systole/machine/backups/swap';
import { needRoot } from '@systole/machine/postgresql/local-server';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { refused } from '@systole/procedures/run';
import { targetNamed } from '@systole/services/backups/request';
import { describeTime, parseTime } from '@systole/services/backups/times';
import { clusterTimeZone, setTimeZone } from '../../host/time-zone.ts';
import { serviceBackupOptions, serviceRestoreOptions } from '../../options/service.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { announce, commandLine, runService } from './command.ts';

function nameIn(verb: string, [name, extra]: readonly string[]): string {
  if (name === undefined || extra !== undefined)
    throw new UsageError(`service ${verb}: expected the name of one service`);
  return name;
}

export async function backup(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, serviceBackupOptions, { allowPositionals: true });
  const [name, isTest] = [nameIn('backup', positionals), values.test === true];
  await runService(context, { verb: 'backup', name, commandLine: commandLine('backup', args), isTest });
}

async function restoreCopy(context: Context, target: BackupTarget, at: number | undefined): Promise<void> {
  const [{ service }, timeZone] = [target, clusterTimeZone()];
  const [directory, discard] = [copyDirectory(service), sh`systole service restore ${service} --discard`];
  if (existsSync(directory))
    throw refused(`this node already has a copy of ${service} in ${directory}; to delete it, run: ${discard}`);
  const backups = await ServiceBackups.open(target, readKey());
  const plan = await backups.plan(at, timeZone);
  if (context.options.isDryRun)
    return context.answer(
      { service, directory, isDryRun: true },
      `A copy of ${service} would be restored to ${directory}.`,
    );
  announce(
    context,
    `Restoring a copy of ${service} from the full backup of ${describeTime(plan.backup.time / 1000, timeZone)} …`,
  );
  const time = await backups.restore(plan, directory);
  const connect = await backups.driver.serve?.(directory);
  context.answer(
    { service, directory, at: new Date(time).toISOString(), ...defined({ connect }) },
    [
      `${directory} has a copy of ${service} as of ${describeTime(time / 1000, timeZone)} (${timeZone}). The service was not changed.`,
      ...(connect === undefined ? [] : [`Its server has no network. To connect, run as root: ${connect}`]),
      `To delete the copy, run: ${discard}`,
    ].join('\n'),
  );
}

async function discardCopy(context: Context, target: BackupTarget): Promise<void> {
  const [{ service }, directory] = [target, copyDirectory(target.service)];
  if (!existsSync(directory))
    return context.answer({ service, changed: false }, `This node has no copy of ${service}.`);
  if (context.options.isDryRun)
    return context.answer({ service, directory, isDryRun: true }, `${directory} would be deleted.`);
  await (await ServiceBackups.open(target, readKey())).driver.stopServing?.(directory);
  await removeTree(directory);
  context.answer({ service, directory, changed: true }, `${directory} was deleted.`);
}

export async function restore(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, serviceRestoreOptions, { allowPositionals: true });
  const name = nameIn('restore', positionals);
  if (values.discard === true && (values.replace ?? values.at) !== undefined)
    throw new UsageError('service restore: --discard takes no other option');
  setTimeZone((await context.client.status()).timeZone);
  const at = values.at === undefined ? undefined : parseTime(values.at, clusterTimeZone());
  if (values.at !== undefined && at === undefined)
    throw new UsageError(
      `service restore: --at takes a time such as '2027-03-01 13:59:30', with an offset such as +01:00 if the clocks changed in that hour; found "${values.at}"`,
    );
  if (values.replace === true)
    return await runService(context, {
      verb: 'restore',
      name,
      commandLine: commandLine('restore', args),
      ...defined({ at }),
    });
  needRoot();
  const target = targetNamed(await context.client.cib(), name);
  await (values.discard === true ? discardCopy(context, target) : restoreCopy(context, target, at));
}
