/** The state files of one `vip` resource. They last until the next boot, and an empty file means the same as none. */
import { mkdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import { instanceOf, stateDirectoryOf } from '../../src/ocf-values.ts';
import type { AgentCall } from '../../src/resident.ts';

export function stateFiles(environment: AgentCall['environment']) {
  const directory = stateDirectoryOf(environment);
  const instance = instanceOf(environment);
  const announcements = environment['SYSTOLE_ANNOUNCEMENTS'] || `${directory}/announcements`;
  const own = `${directory}/vip-${instance}`;
  return {
    resource: instance.replace(/:[^:]*$/u, ''),
    /** The names of the resources whose links the daemon tracks. */
    tracked: `${directory}/vip.tracked`,
    /** Exists if the daemon sends the announcements. */
    served: environment['SYSTOLE_ANNOUNCEMENTS'] ? `${announcements}/.served` : '',
    announcement: `${announcements}/${instance}`,
    /** The problems that the announcer has found. */
    finding: `${announcements}/${instance}.finding`,
    /** The pids of the `arping` processes that replace the announcer. */
    arping: `${own}.pid`,
    /** The items that were last applied, so that a reload or stop can remove those that are no longer configured. */
    applied: `${own}.applied`,
    /** The routes and rules that the kernel has refused. */
    refused: `${own}.refused`,
    /** Exists, although empty, between an expired lease and the next start. */
    killed: `${own}.killed`,
    /** Between `migrate_to` and the stop, the filter for the connections that the stop resets. */
    moved: `${own}.moved`,
  } as const;
}

export const hasContent = (path: string): boolean => (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0;

export const linesOf = (path: string): readonly string[] =>
  hasContent(path) ? textOrEmpty(path).split('\n').filter(Boolean) : [];

export function empty(path: string): void {
  if (hasContent(path)) truncateSync(path);
}

/** Returns false if the file cannot be written. An address must work on a full file system, so each caller continues. */
export function writeLines(path: string, lines: readonly string[]): boolean {
  try {
    if (lines.length > 0) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, `${lines.join('\n')}\n`);
    } else empty(path);
    return true;
  } catch {
    return false;
  }
}
