/** The version that `service add` and `set` create for the paths that are new in `--files`. */
import type { FilesToPublish, NewVersion } from '@systole/api';
import { refused } from '@systole/procedures/run';
import { ask, type Planner, type Planning } from './planner.ts';

/** Stores this node's files of the paths as a version, unless this is a dry run. */
export const createFirstFiles = (
  { isDryRun, isForced }: Planner,
  name: string,
  files: FilesToPublish,
): Planning<NewVersion> =>
  ask('createVersion', { name, files: { ...files, ...(isForced && { replacesExisting: true }) }, isDryRun });

/** Does for a dry run what the procedure's first step would. @throws SystoleError `refused` */
export function needNoObjection({ remark }: Planner, created: NewVersion, planned: readonly string[]): void {
  for (const text of created.warnings) remark(`warning: ${text}`);
  const objection = created.objections?.find(({ node }) => planned.includes(node));
  if (objection !== undefined) throw refused(`on ${objection.node}, ${objection.text}`);
}

/** Completes a sentence about the first copy of a path. */
export const replacing = ({ isForced }: Planner): string =>
  isForced
    ? ', replacing their files, of which they keep a copy'
    : ', unless that would replace files that are not from a package';
