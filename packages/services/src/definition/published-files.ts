/** What `--files` means for `service add` and `set`: which paths are published, and which checks of the nodes must wait for them. */
import type { FilesToPublish, Installation } from '@systole/api';
import { defined } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { RolloutPlan } from '../steps/rollout-plan.ts';
import { isCovered, outermostOf } from '../versions/file-tree.ts';
import type { Definition } from './options.ts';
import type { Surveys } from './preflight.ts';
import { targetOf } from './programs.ts';

/**
 * Only the paths that are new are read from the command's node, so that its other edits do not spread. Undefined if the paths stay.
 *
 * @throws SystoleError `refused` if a path overlaps with the replicated data.
 */
export function filesToPublish(
  { files = [], data = [] }: Definition,
  current: Definition = {},
): FilesToPublish | undefined {
  const [paths, known] = [outermostOf(files), outermostOf(current.files ?? [])];
  if (paths.length === 0 || paths.join('\n') === known.join('\n')) return undefined;
  const replicated = paths.find((path) => isCovered(path, data) || data.some((one) => isCovered(one, [path])));
  if (replicated !== undefined)
    throw refused(`${replicated} overlaps with the directories of --data; remove it from --files`);
  return { paths, read: paths.filter((path) => !isCovered(path, known)) };
}

const outside = <Value>(record: Readonly<Record<string, Value>>, paths: readonly string[]) =>
  Object.fromEntries(Object.entries(record).filter(([path]) => !isCovered(path, paths)));

/**
 * The nodes will have the same published files, so these are not compared. If `source` is about to publish new paths, the other nodes
 * cannot be judged yet: the procedure inspects them once they have the files.
 */
export function allowingPublishedFiles(surveys: Surveys, { files = [] }: Definition, source?: string): Surveys {
  if (files.length === 0) return surveys;
  const programs = surveys.programs.map(({ program, nodes }) => {
    const model = nodes.find(({ node }) => node === source)?.installation;
    const expected = (node: string, found: Installation): Installation => ({
      ...found,
      ...(source !== undefined && node !== source && { problems: [] }),
      // Nothing is known about a unit whose file has yet to arrive.
      ...(model && found.problems.length > 0 && { namedFiles: model.namedFiles, configuration: model.configuration }),
    });
    return {
      program,
      nodes: nodes.map((one) => {
        const found = expected(one.node, one.installation);
        const installation = {
          ...found,
          namedFiles: found.namedFiles.filter((path) => !isCovered(path, files)),
          configuration: outside(found.configuration, files),
          ...defined({ configurationFiles: found.configurationFiles && outside(found.configurationFiles, files) }),
        };
        return { ...one, installation };
      }),
    };
  });
  return { ...surveys, programs };
}

/** The programs for the procedure to inspect. */
export const deferredChecks = (
  name: string,
  definition: Definition,
  { programs }: Surveys,
): Pick<RolloutPlan, 'programs'> => ({
  programs: programs.map(({ program }) => targetOf(name, definition, program)),
});
