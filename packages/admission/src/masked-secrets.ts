/** Refuses a change that would store a mask in place of a secret, such as a configuration loaded from a report. */
import { type Configuration, hidden, isMask, secretsIn } from '@systole/cib';
import { fromConfiguration, type Item, keyOf } from '@systole/language/model/items';
import { error, type Violation } from './lint/violation.ts';

/** A masked webhook, or a parameter that only its agent marks as private, is no longer recognizable as a secret. */
const masksIn = (item: Item): number =>
  secretsIn(item).filter(isMask).length + (JSON.stringify(item).match(/"value":"\*{5}/g)?.length ?? 0);

export function storedMasks(before: Configuration, after: Configuration): readonly Violation[] {
  const masked = fromConfiguration(after).filter((item) => JSON.stringify(item).includes('*') && masksIn(item) > 0);
  if (masked.length === 0) return [];
  const stored = new Map(fromConfiguration(before).map((item) => [keyOf(item.kind, item.id), item]));
  return masked.flatMap((item) => {
    const old = stored.get(keyOf(item.kind, item.id));
    if (old !== undefined && masksIn(item) <= masksIn(old)) return [];
    const advice =
      'enter the complete value; to get the configuration with its secrets, run as root: systole configure save FILE';
    return [
      error(['secret.mask', item.id], `${item.id}: the mask ${hidden} cannot be stored in place of a secret`, advice),
    ];
  });
}
