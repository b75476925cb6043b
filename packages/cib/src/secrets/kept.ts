/** A secret is either kept or replaced. A mask, complete or damaged, never becomes its value. */
import { hidden, reveal, type Secret } from '../secret-values/secret.ts';
import { secretsIn } from './structure.ts';
import { isEnvironmentName, maskValue, settingsMetaName } from '../secret-values/values.ts';
import { writtenWords } from '../secret-values/words.ts';

/** Whether a secret is the mask, or what an edit has left of it. */
export const isMask = (secret: Secret): boolean => /^\*+$|\*{5}/.test(reveal(secret));

/**
 * The value that a user means who was shown `current` masked, and has entered `entered`. A masked variable of an environment keeps
 * its value, so that the others can be changed. Any other value is kept only as a whole.
 */
export function withKeptSecrets(name: string, entered: string, current: string): string {
  if (entered === maskValue(name, current)) return current;
  if (!(isEnvironmentName(name) || name === settingsMetaName) || !entered.includes(hidden)) return entered;
  const kept = new Map(writtenWords(current).map((word) => [maskValue(name, word), word]));
  return writtenWords(entered)
    .map((word) => kept.get(word) ?? word)
    .join(' ');
}

/**
 * The command that a user means who was shown the `current` ones masked, and has edited one of them. Undefined if a mask could stand for
 * several secrets or for none, or if its secret would become readable.
 */
export function commandWithKeptSecrets(name: string, entered: string, current: readonly string[]): string | undefined {
  // A word that is only a mask is known by the option before it.
  const keysOf = (text: string): readonly string[] =>
    writtenWords(text).map((word, index, words) => (word === hidden ? `${words[index - 1]} ${word}` : word));
  const pairs = current.flatMap((one) => {
    const words = writtenWords(one);
    return keysOf(maskValue(name, one)).map((key, index) => ({ key, word: words[index] }));
  });
  const words = writtenWords(entered);
  let [result, rest] = ['', entered];
  for (const [index, key] of keysOf(entered).entries()) {
    const word = words[index] ?? '';
    const [kept, other] = word.includes(hidden)
      ? new Set(pairs.flatMap((one) => (one.key === key ? (one.word ?? []) : [])))
      : [word];
    if (kept === undefined || other !== undefined) return undefined;
    const start = rest.indexOf(word);
    [result, rest] = [result + rest.slice(0, start) + kept, rest.slice(start + word.length)];
  }
  return maskValue(name, result) === maskValue(name, entered) ? result : undefined;
}

/** The positions, among the secrets of `data`, of those that `other` does not have in the same place. */
export function changedPlaces(data: unknown, other: unknown): readonly number[] {
  const keyOf = (secret: Secret): string => JSON.stringify([secret.place, reveal(secret)]);
  const known = new Set(secretsIn(other).map(keyOf));
  return secretsIn(data).flatMap((secret, index) => (known.has(keyOf(secret)) ? [] : [index]));
}

/** Identifies the secrets that a change replaces or removes. It contains them, so only a keyed hash of it may be shown. */
export function replacedSecrets(before: unknown, after: unknown): string {
  const secrets = secretsIn(before).map(reveal);
  return JSON.stringify(changedPlaces(before, after).map((index) => secrets[index]));
}
