import { expect, test } from 'vitest';
import { type Command, isLevel, type Level } from '../../src/interpreter/command-tree.ts';
import { takesValue } from '../../src/shell/options.ts';
import { root } from '../../src/tree/root.ts';

const optionsIn = (entry: Command | Level): readonly (readonly [command: string, option: string])[] =>
  isLevel(entry)
    ? entry.children.flatMap(optionsIn)
    : (entry.options ?? []).map(([declaration]) => [entry.word, declaration.split(/[ =[,]/u)[0] ?? '']);

test('no command declares an option whose value a global option would take', () => {
  const options = optionsIn(root);
  expect(options).toContainEqual(['setup', '--server-config']);
  // This one only documents what the global option does for the command.
  expect(options.filter(([, option]) => takesValue(option))).toEqual([['simulate', '--format']]);
});
