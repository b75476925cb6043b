/** Lists paths in a node's report, which is stored in the CIB and must stay small. */
import { listed } from '@systole/kernel';

export const listedPathsMax = 5;

export const somePaths = (paths: readonly string[]): string =>
  listed([
    ...paths.slice(0, listedPathsMax),
    ...(paths.length > listedPathsMax ? [`${paths.length - listedPathsMax} more`] : []),
  ]);
