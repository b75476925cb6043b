/** Notices that the package was upgraded or downgraded while the daemon is running. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeRow } from '@systole/api';
import { isBuiltVersion, version } from '@systole/kernel/version';

/** `packages` is the directory of the installed programs. */
export async function pendingRestart(packages: string): Promise<NodeRow['pendingRestart']> {
  if (!isBuiltVersion()) return undefined;
  let installed: string | undefined;
  try {
    ({ version: installed } = JSON.parse(await readFile(join(packages, '..', 'package.json'), 'utf8')) as {
      readonly version?: string;
    });
  } catch {
    return undefined; // the package manager is replacing the file
  }
  return installed === undefined || installed === version ? undefined : { running: version, installed };
}
