/** The less common forms of the grammar, its error messages, and selectors. */
import { describe, expect, test } from 'vitest';
import { abbreviatePath, expandPath, shortForms } from '../src/grammar/acl-paths.ts';
import { statements } from '../src/grammar/grammar.ts';
import { editingWords, parseDefinition, parseEdit } from '../src/grammar/parse.ts';
import { printItems } from '../src/print/print.ts';
import { selectItems } from '../src/draft/select.ts';
import { Session } from '../src/session.ts';
import { readText } from '../src/text/words.ts';
import { configured, noFiles, problemsOf } from '../../diagnostics/test/support.ts';

const parsed = (text: string) =>
  readText(text).statements.flatMap((statement) => parseDefinition(statement, { mode: 'typed', nodes: () => ['n1'] }));

test.each([
  ['primitive id=x ocf:Dummy 5: a=1 flag META b=2', 'primitive x Dummy params 5: a=1 flag meta b=2'],
  [
    'primitive x Dummy op start timeout=soon depth=1 timeout=5',
    'primitive x Dummy op start interval=0s timeout=5s op_params depth=1',
  ],
  ['ms x a meta $id-ref=shared', 'clone x a meta $id-ref=shared meta promotable=true'],
  ['bundle x docker port-mapping port=80 docker image=i', 'bundle x docker image=i network port-mapping port=80'],
  ['location x {a b} 5: n1 $role=master', 'location x { a b } role=Promoted 5: n1'],
  ['location x a rule advisory: v VERSION:GT meta{v}', 'location x a rule 0: v version:gt "meta{v}"'],
  ['collocation x mandatory: (a:Master b)[c d]', 'colocation x inf: ( a:Promoted ) ( b ) [ c d ]'],
  ['order x 0: a sequential=no b', 'order x Optional: ( a b )'],
  ['order x a _rsc_set_ b', 'order x _rsc_set_ a b'],
  ['fencing-topology a n1: b,c', 'fencing_topology n1: a b,c'],
  ['role x read own: cib deny tag:op attribute:name reference:a', 'role x read cib deny ref:a deny attr:name type:op'],
  ['alert x p select nodes attributes a=1 to { r } meta b=2', 'alert x p attributes a=1 select nodes meta b=2 to r'],
])('%s means %s', (text, canonical) => {
  expect(printItems(parsed(text)).replaceAll(' \\\n\t', ' ')).toBe(`${canonical}\n`);
});

describe('a syntax error', () => {
  test.each([
    ['modgroup g ad a', '1:12 expected add or remove, found "ad"; did you mean "add"?'],
    ['erase all', '1:7 expected nodes or the end of the statement, found "all"'],
    ['order o a', '1:10 expected at least two resources, but the statement ends here'],
    ['order o ( a [ b ] )', '1:13 resource sets cannot be nested'],
    ['location l { a 5: n1', '1:12 "{" is never closed'],
    ['role r read meta', '1:13 invalid target "meta"; use meta:ID or meta:ID:NAME'],
    ['fencing_topology a', '1:18 no nodes are configured; write the node before its devices, as in n1: DEVICE'],
  ])('in "%s" is explained', (text, message) => {
    expect(problemsOf(text)).toEqual([message]);
  });

  test('shows an example', () => {
    expect(() => parsed('group g')).toThrow(expect.objectContaining({ hint: 'Example: group site fs vip web' }));
  });

  test.each([...statements].filter(([, { example }]) => example !== undefined))(
    'has a valid example for %s',
    (word, { example }) => {
      const text = `${word} ${example}`;
      expect(editingWords.includes(word) ? readText(text).statements.map(parseEdit) : parsed(text)).toHaveLength(1);
    },
  );
});

test.each(shortForms)('the ACL target %s is printed as it was written', (form) => {
  expect(abbreviatePath(expandPath(form) ?? '')).toBe(form);
});

test.each([
  ['w?b d*', 'web db'],
  ['type:primitive and tag:t or o', 'db o'],
  ['related:web', 'web o'],
  ['changed', 't'],
])('the selector "%s" selects %s', (selector, ids) => {
  const session = new Session(configured('primitive web Dummy\nprimitive db Dummy\norder o db web'), noFiles);
  session.run('tag t db o', '');
  expect(selectItems(session.draft, selector.split(' '), session.baseItems).map(({ id }) => id)).toEqual(
    ids.split(' '),
  );
});
