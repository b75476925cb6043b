/** The secrets in a draft from the console, whose user was shown only their masks. */
import {
  type Configuration,
  hidden,
  maskArguments,
  maskRecipient,
  quotedWord,
  replacedSecrets,
  withKeptSecrets,
} from '@systole/cib';
import { byKey, fromConfiguration, type Item, keyOf, toConfiguration } from '@systole/language/model/items';
import { mapSets } from '@systole/language/model/walk';
import { readText } from '@systole/language/text/words';

/** A line with a secret is rendered again from its masked words. */
export function maskedLine(line: string): string {
  const statements = readText(line).statements.map(({ words }) => words.map(({ text }) => text));
  const masked = statements.map(maskArguments);
  if (JSON.stringify(masked) === JSON.stringify(statements)) return line;
  return masked.map((words) => words.map(quotedWord).join(' ')).join('\n');
}

/** Identifies the secrets that the change replaces or removes. */
export function replacedIn(before: Configuration, after: Configuration): readonly string[] {
  if (before === after) return [];
  const now = byKey(fromConfiguration(after));
  return [...byKey(fromConfiguration(before))].flatMap(([key, item]) => {
    const replaced = now.get(key)?.value === item.value ? '[]' : replacedSecrets(item, now.get(key));
    return replaced === '[]' ? [] : [replaced];
  });
}

/** Restores each secret whose mask the user has left as it was. Admission control refuses the masks that remain. */
export function keepingSecrets(before: Configuration, after: Configuration): Configuration {
  if (!JSON.stringify(after).includes(hidden)) return after;
  const stored = byKey(fromConfiguration(before));
  const items = fromConfiguration(after).map((item) => {
    const old = stored.get(keyOf(item.kind, item.id));
    return old === undefined ? item : withKeptValues(withKeptFields(item, old), old);
  });
  return toConfiguration(items, after);
}

function withKeptValues(item: Item, old: Item): Item {
  const current = new Map<string, string>();
  mapSets(old, (set, kind, owner, index) => {
    for (const { name, value } of set.pairs)
      if (value !== undefined) current.set(`${kind} ${owner} ${index} ${name}`, value);
    return set;
  });
  return mapSets(item, (set, kind, owner, index) => ({
    ...set,
    pairs: set.pairs.map((pair) => {
      const value = current.get(`${kind} ${owner} ${index} ${pair.name}`);
      if (value === undefined || pair.value === undefined) return pair;
      return { ...pair, value: withKeptSecrets(pair.name ?? '', pair.value, value) };
    }),
  }));
}

/** The secrets outside attribute sets: an alert's recipients, and the options of a bundle's container. */
function withKeptFields(item: Item, old: Item): Item {
  if (item.kind === 'alert' && old.kind === 'alert') {
    // Masks look alike, so after a recipient is added or removed, nothing says which one is which.
    if (item.value.recipients.length !== old.value.recipients.length) return item;
    const recipients = item.value.recipients.map((recipient, index) => {
      const current = old.value.recipients[index]?.value ?? '';
      return recipient.value === maskRecipient(current) ? { ...recipient, value: current } : recipient;
    });
    return { ...item, value: { ...item.value, recipients } };
  }
  if (item.kind !== 'bundle' || old.kind !== 'bundle') return item;
  const fields = Object.entries(item.value.container).map(
    ([name, value]) => [name, withKeptSecrets(name, value, old.value.container[name] ?? '')] as const,
  );
  return { ...item, value: { ...item.value, container: Object.fromEntries(fields) } };
}
