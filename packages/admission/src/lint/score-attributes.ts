/** Finds negative rule scores whose minus sign was pasted as a typographic dash, which makes them attribute names. */
import { parseScore } from '@systole/cib';
import type { Item } from '@systole/language/model/items';
import { mapRules } from '@systole/language/model/walk';
import { type Violation, warning } from './violation.ts';

/** Hyphens, dashes and minus signs other than the ASCII one. */
const leadingDash = /^[\u2010-\u2015\u2212\ufe63\uff0d]/;

export function scoreAttributes(item: Item): readonly Violation[] {
  const found: Violation[] = [];
  mapRules(item, (rule) => {
    const { scoreAttribute: name = '' } = rule;
    const score = name.replace(leadingDash, '-');
    if (score !== name && parseScore(score) !== undefined) {
      const text = `${item.id}: "${name}" begins with a typographic dash, so it is read as a node attribute instead of a score`;
      found.push(
        warning(
          ['rule.typographicDash', item.id, name],
          text,
          `change it to ${score}, with an ASCII minus sign: systole configure edit ${item.id}`,
        ),
      );
    }
    return rule;
  });
  return found;
}
