import { expect, test } from 'vitest';
import { dependenciesOf } from '../../src/decision/dependencies.ts';
import { configured } from '../support.ts';

const primitives = ['a', 'b', 'c', 'd'].map((id) => `primitive ${id} ocf:systole:stateful\n`).join('');
const textsOf = (script: string): readonly string[] =>
  dependenciesOf(configured(primitives + script)).constraints.map(({ text }) => text);

test('each top-level resource lists everything that it contains', () => {
  expect(dependenciesOf(configured(`${primitives}group g a b\nclone cl g\n`)).resources).toContainEqual({
    id: 'cl',
    kind: 'clone',
    members: ['g', 'a', 'b'],
  });
});

test.for([
  ['order o Mandatory: a b', ['b starts after a starts']],
  [
    'clone m a meta promotable=true\norder o Optional: m:promote b:start',
    ['b starts after m is promoted, if both happen together'],
  ],
  ['order o Mandatory: ( a b ) c d', ['c starts after a starts', 'c starts after b starts', 'd starts after c starts']],
  ['tag t a b\norder o Mandatory: t c', ['c starts after a starts', 'c starts after b starts']],
  ['clone m a meta promotable=true\ncolocation x inf: b m:Promoted', ['b must run with m (promoted)']],
  ['colocation x -50: a b', ['a prefers not to run with b (score -50)']],
  ['colocation x inf: a b c', ['b must run with a', 'c must run with b']],
  ['colocation x inf: ( a b ) c', ['a must run with c', 'b must run with c']],
  ['location l a 50: n1', []],
] as const)('%s', ([script, expected]) => expect(textsOf(script)).toEqual(expected));
