/** Adds the author and time of the configuration change behind a finding. */
import type { Trouble } from '@systole/api';
import type { Author } from './author.ts';

export const orderedBy = (author: Author | undefined): Pick<Trouble, 'cause' | 'since'> =>
  author === undefined
    ? {}
    : {
        cause: `set by ${author.user}${author.command === undefined ? '' : ` (${author.command})`}`,
        since: author.at,
      };
