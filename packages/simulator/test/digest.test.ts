/** Digests of values with structural sharing. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Digester } from '../src/laws/shared/digest.ts';

/** Computes a digest with an empty cache. */
const digestOf = (value: unknown): number => new Digester().digest([value]);

const copied = (value: unknown): unknown => JSON.parse(JSON.stringify(value)) as unknown;
const changed = (value: object, change: object): object => ({ ...value, ...change });

test('digests are equal exactly if the values serialize equally', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 3 }), { minLength: 2 }), (values) => {
      const texts = new Set(values.map((value) => JSON.stringify(value)));
      expect(new Set(values.map((value) => digestOf(copied(value)))).size).toBe(texts.size);
    }),
  );
});

test('digests differ if a value, a name, an order or a type differs', () => {
  const value = { a: [1, 2, { b: 'x' }], c: 0 };
  const others = [
    changed(value, { a: [1, 2, { b: 'y' }] }),
    changed(value, { a: [2, 1, { b: 'x' }] }),
    changed(value, { a: [1, 2, { d: 'x' }] }),
    changed(value, { c: '0' }),
    changed(value, { c: null }),
    { c: 0, a: [1, 2, { b: 'x' }] },
    { a: [1, 2, { b: 'x' }] },
  ];
  expect(new Set([value, ...others].map(digestOf)).size).toBe(others.length + 1);
});

test('a value that JSON omits does not affect the digest', () => {
  expect(digestOf({ a: 1, b: undefined })).toBe(digestOf({ a: 1 }));
});

test('a version that shares most of its predecessor has the same digest as its deep copy', () => {
  const digester = new Digester();
  const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((name) => ({ name, history: [{ id: 'web' }, { id: 'db' }] }));
  const versions = [
    [n1, n2, n3],
    [n1, { ...n2, history: [] }, n3],
    [n2, n3], // one element removed
    [n2, n3, n1],
    [n3, n2],
    [],
    [n1, n2, n3],
  ].map((nodes, version) => ({ nodes, version }));

  for (const version of versions)
    expect(digester.digest(version)).toBe(new Digester().digest(copied(version) as object));
  expect(new Set(versions.map((version) => digester.digest(version))).size).toBe(versions.length);
});
