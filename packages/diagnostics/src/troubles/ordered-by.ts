/** Who ordered what a trouble tells of. */
import type { Trouble } from '@systole/api';
import type { Author } from './author.ts';

export const orderedBy = (author: Author | undefined): Pick<Trouble, 'cause' | 'since'> =>
  author === undefined
    ? {}
    : {
        cause: `by ${author.user}${author.command === undefined ? '' : ` (${author.command})`}`,
        since: author.at,
      };
