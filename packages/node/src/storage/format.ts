/**
 * Every stored format has a versioned name, such as `systole-cib/1`. A release reads versions up to its own. Data from
 * a later release is left untouched, because guessing at it could destroy information.
 */
import { SystoleError } from '@systole/kernel';

export const fencingFormat = 'systole-fencing/1';
export const membershipFormat = 'systole-membership/1';

const versionOf = (format: string): number => Number(/(\d+)$/.exec(format)?.[1] ?? 0);

/** @throws SystoleError if `found` is newer than `own`. */
export function refuseLater(found: string | undefined, own: string, where: string): void {
  if (found === undefined || versionOf(found) <= versionOf(own)) return;
  throw new SystoleError(
    'refused',
    `${where} has the format ${found}, but this release supports only ${own}: a later release wrote it. Nothing was changed; install ` +
      'that release again on this node',
  );
}
