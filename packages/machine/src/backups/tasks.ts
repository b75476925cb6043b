/** What the daemon does for backups on this machine. Every task can be repeated. */
import { writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import process from 'node:process';
import type { Client } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import type { BackupTask } from '@systole/procedures/task';
import { readKey } from './key-file.ts';
import { copyDirectory, ServiceBackups } from './operations.ts';

/** The tools must not inherit the daemon's priority. If memory runs out, they are killed before any service. */
function yieldToServices(): void {
  setPriority(Math.max(0, getPriority()));
  writeFileSync('/proc/self/oom_score_adj', '1000');
  process.umask(0o022);
}

async function retainLog(target: BackupTarget, position: number | undefined): Promise<void> {
  if (target.kind === 'postgresql') (await import('./postgresql.ts')).retainPostgresqlLog(target, position);
}

export async function runBackupTask(task: BackupTask, host: { readonly client: Client }): Promise<object | void> {
  if (task.name === 'backup-stage' && task.input.preparation !== undefined) {
    const { runDatabaseTask } = await import('../databases/tasks.ts');
    const prepared = await runDatabaseTask({ name: 'database-prepare', input: task.input.preparation }, host);
    const { problem, blocksStart } = prepared as { readonly problem?: string; readonly blocksStart?: true };
    if (blocksStart === true) throw new SystoleError('failed', `cannot prepare this node: ${problem}`);
  }
  yieldToServices();
  if (task.name === 'backup-cluster') return await (await import('./cluster.ts')).saveCluster(task.input, readKey());
  if (task.name === 'backup-release') return await (await import('./postgresql.ts')).releasePostgresqlLog(task.input);
  const { target } = task.input;
  if (task.name === 'backup-retain') return await retainLog(target, task.input.position);
  // The log must be kept while the location is unreachable.
  if (task.name === 'backup-archive') await retainLog(target, undefined);
  const backups = await ServiceBackups.open(target, readKey());
  switch (task.name) {
    case 'backup-archive': {
      const report = await backups.archive();
      await retainLog(target, report.position);
      return report;
    }
    case 'backup-take':
      return await backups.takeBackup();
    case 'backup-test': {
      const { testCluster } = await import('./cluster.ts');
      // Each test also begins the repair of what it finds, so both must run.
      const results = await Promise.allSettled([
        backups.test(copyDirectory(`.test-${target.service}`)),
        testCluster({ location: target.location, shell: task.input.shell }, readKey()),
      ]);
      for (const result of results) if (result.status === 'rejected') throw result.reason;
      return;
    }
    case 'backup-stage':
      return { at: await backups.driver.stage(await backups.plan(task.input.at), task.input.id) };
    case 'backup-unstage':
      return await backups.driver.unstage(task.input.id);
    case 'backup-install':
      return await backups.install(task.input.id);
  }
}
