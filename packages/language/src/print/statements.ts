/** Prints any item as a statement: its first line, followed by continuation lines. */
import { type Item, membersOf, wordOf } from '../model/items.ts';
import { alertLines, fencingLines, optionLines, roleLines } from './access.ts';
import { constraintLines } from './constraints.ts';
import { bundleLines, nodeLines, primitiveLines } from './resources.ts';
import { descriptionLine, setLines, words, type Referenced } from './sets.ts';

/** Returns undefined if the language cannot express something in the item. */
export function statementLines(item: Item, referenced: Referenced): readonly string[] | undefined {
  switch (item.kind) {
    case 'node':
      return nodeLines(item, referenced);
    case 'primitive':
    case 'template':
      return primitiveLines(item, referenced);
    case 'group':
    case 'clone':
      return [
        words(item.kind, item.id, ...membersOf(item)),
        ...descriptionLine(item.value),
        ...setLines('params', item.value.parameters, referenced),
        ...setLines('meta', item.value.meta, referenced),
      ];
    case 'bundle':
      return bundleLines(item.value, referenced);
    case 'constraint':
      return constraintLines(item.value, referenced);
    case 'tag':
      return item.value.description === undefined ? [words('tag', item.id, ...item.value.members)] : undefined;
    case 'alert':
      return alertLines(item.value, referenced);
    case 'aclRole':
      return roleLines(item);
    case 'aclTarget':
    case 'aclGroup':
      if (item.value.name !== undefined) return undefined;
      return [words(wordOf(item), item.id), ...item.value.roles];
    case 'options':
    case 'resourceDefaults':
    case 'operationDefaults':
      return optionLines(wordOf(item), item.value, referenced);
    case 'fencing':
      return fencingLines(item.value);
  }
}
