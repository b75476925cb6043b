import { expect, test } from 'vitest';
import { checkXPath, selectNodes, type XmlOutput } from '../src/index.ts';

const element = (name: string, id: string, ...children: readonly XmlOutput[]): XmlOutput => ({
  name,
  attributes: { id },
  children,
});

const root = element(
  'cib',
  'root',
  element('group', 'g', element('primitive', 'a'), element('primitive', 'b')),
  element('primitive', 'c'),
);

test.for([
  ['//primitive', 'a b c'],
  ['//primitive[not(parent::group)]', 'c'],
  ['//group/primitive[last()]', 'b'],
  ["//*[primitive[@id='a']]/@id", 'g'],
  ["//primitive[@id='c'] | //group", 'g c'],
  ['//nothing', ''],
])('%s selects "%s", in document order', ([expression = '', ids]) => {
  const selected = selectNodes(root, expression);
  expect(selected.ok && selected.value.map(({ attributes }) => attributes['id']).join(' ')).toBe(ids);
});

test.for(['//primitive[', 'count(//primitive)'])('%s is refused', (expression) => {
  expect(checkXPath(expression).ok).toBe(false);
});

test('an expression that would take polynomial time is aborted', () => {
  const large = element('cib', 'root', ...Array.from({ length: 300 }, (_, index) => element('node', String(index))));
  expect(selectNodes(large, '//*[//*[//*[//*]]]')).toEqual({
    ok: false,
    error: expect.stringContaining('too expensive') as unknown,
  });
});
