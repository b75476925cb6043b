/** Describes the versions of a service's files to which it can return. */
import type { KeptVersion } from '@systole/api';

/** One line for each. The first is the current one. */
export const describeKept = (kept: readonly KeptVersion[]): readonly string[] =>
  kept.map(({ version, node, createdAt }, index) => {
    const time = createdAt === undefined ? '' : new Date(createdAt).toISOString().slice(0, 19).replace('T', ' ');
    return `${version}${node === undefined ? '' : `  ${time} UTC  from ${node}`}${index === 0 ? '  (current)' : ''}`;
  });
