/** Adds the author and time of the configuration change behind a finding. */
import type { StatusFinding } from '@systole/api';
import type { Author } from './author.ts';

export const requestedBy = (author: Author | undefined): Pick<StatusFinding, 'cause' | 'since'> =>
  author === undefined
    ? {}
    : {
        cause: `set by ${author.user}${author.command === undefined ? '' : ` (${author.command})`}`,
        since: author.at,
      };
