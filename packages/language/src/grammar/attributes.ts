/** The syntax of name-value pairs and attribute sets. */
import type { AttributeSet, Pair } from '@systole/cib';
import { nearest } from '../text/suggest.ts';
import { compact } from '../model/compact.ts';
import { ruleClause } from './rules.ts';
import { after, type Candidates, choice, map, optional, repeated, sequence, type Syntax, terminal } from './syntax.ts';
import { asScore, idReference, keyword, matching, mistake, ownId } from './terminals.ts';
import { readPairReference, readPairWithId } from '../text/tokens.ts';

/** `NAME=VALUE`, `$[ID:]NAME=VALUE` or `@ID[:NAME]`. */
export const pair = (candidates: Candidates = () => []): Syntax<Pair> =>
  terminal({ label: 'NAME=VALUE', candidates }, (text) => {
    if (text.startsWith('@')) return readPairReference(text);
    if (text.startsWith('$')) return readPairWithId(text);
    const equals = text.indexOf('=');
    return equals < 1 ? undefined : { name: text.slice(0, equals), value: text.slice(equals + 1) };
  });

/** These keywords are long enough that a similar word is a typo, and not a name. */
const longKeywords = ['params', 'utilization', 'operations', 'attributes'];

/** A name without a value. It cannot be one of the statement's `reserved` words. */
export function bareName(reserved: readonly string[], onlyMode?: 'loaded'): Syntax<Pair> {
  const excluded = new Set([...reserved, ...longKeywords]);
  return terminal({}, (name, input) => {
    if (onlyMode !== undefined && input.options.mode !== onlyMode) return undefined;
    if (excluded.has(name.toLowerCase()) || !/^[^$@:=()[\]{}]+$/.test(name)) return undefined;
    const intended = nearest(name, longKeywords);
    if (intended === undefined) return { name };
    return input.reject(`"${name}" is neither NAME=VALUE nor a section; did you mean "${intended}"?`);
  });
}

const secondRule = mistake(/^rule$/i, () => 'a set can have only one rule; start a new set for each rule');

export const optionalRule = optional(map(sequence(ruleClause, optional(secondRule)), ([rule]) => rule));

const priority = matching({}, /^([^:=]+):$/, asScore);

/** A set whose pairs have any of the given forms. It may be empty. */
export const attributeSet = (...forms: readonly Syntax<Pair>[]): Syntax<AttributeSet> =>
  choice<AttributeSet>(
    map(idReference(), (idRef) => ({ idRef, pairs: [] })),
    map(
      sequence(optional(ownId()), optional(priority), optionalRule, repeated(choice(...forms))),
      ([id, score, rule, pairs]) => compact<AttributeSet>({ id, score, rule, pairs }),
    ),
  );

/** A set that is introduced by a keyword, such as `meta`. */
export const section = (word: string, ...forms: readonly Syntax<Pair>[]): Syntax<AttributeSet> =>
  after(keyword(word), attributeSet(...forms));

/** The first set of a statement may be written without its keyword. */
export const withLeading = (
  leading: AttributeSet | undefined,
  sets: readonly AttributeSet[],
): readonly AttributeSet[] => (leading === undefined ? sets : [leading, ...sets]);

export const bareResourceAttribute = bareName(['meta', 'op', 'op_params', 'op_meta', 'rule']);
