/** The tasks that work on the versions of a service's files and release. */
import type { VersionTask } from '@systole/procedures/task';
import { createFiles, keptVersions } from './create-files.ts';
import { findDrift } from './drift.ts';
import { installFiles, rehearseFiles, undoFiles } from './file-tasks.ts';
import { runRelease } from './release-tasks.ts';

export function runVersionTask({ name, input }: VersionTask, state: string): Promise<unknown> {
  switch (name) {
    case 'version-create':
      return createFiles(state, input);
    case 'version-kept':
      return keptVersions(state, input.version);
    case 'version-rehearse':
      return rehearseFiles(state, input);
    case 'version-install':
      return installFiles(state, input);
    case 'version-undo':
      return undoFiles(state, input);
    case 'version-drift':
      return findDrift(state, input.version);
    case 'version-command':
      return runRelease(state, input);
  }
}
