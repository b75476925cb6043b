/** A service's program, working directory and other files may be on its volume, and then exist only on the node that has the data. */
import type { Installation } from '@systole/api';
import { isWithin } from '../state/service-data.ts';
import type { Surveys } from './preflight.ts';

/** The installation on a node that does not have the contents of these directories. */
export function withoutReplicatedFiles(installation: Installation, directories: readonly string[]): Installation {
  const { problems, missingPaths = {} } = installation;
  const isReplicated = (path: string | undefined): boolean =>
    path !== undefined && directories.some((directory) => isWithin(path, directory));
  return { ...installation, problems: problems.filter((problem) => !isReplicated(missingPaths[problem])) };
}

/** @param holders The nodes on which the directories have their contents now. */
export function allowingReplicatedFiles(
  surveys: Surveys,
  directories: readonly string[],
  holders: readonly string[],
): Surveys {
  const programs = surveys.programs.map(({ program, nodes }) => ({
    program,
    nodes: nodes.map((one) => {
      const found = holders.includes(one.node)
        ? one.installation
        : withoutReplicatedFiles(one.installation, directories);
      const namedFiles = found.namedFiles.filter((path) => !directories.some((each) => isWithin(path, each)));
      return { ...one, installation: { ...found, namedFiles } };
    }),
  }));
  return { ...surveys, programs };
}
