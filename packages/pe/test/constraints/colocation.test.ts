import { describe, expect, test } from 'vitest';
import { readConstraints } from '@systole/pe';
import { type ClusterParts, clusterStateOf, dummy, meta, placed } from '../support/cluster.ts';
import { decided } from '../support/decided.ts';

const constraintsOf = (parts: ClusterParts) => readConstraints(clusterStateOf(parts));
const three = dummy('web') + dummy('db') + dummy('log');
const read = (constraints: string, tags?: string): readonly string[] =>
  constraintsOf({ resources: three, constraints, ...(tags === undefined ? {} : { tags }) })
    .colocations.map(({ dependent, primary, score }) => `${dependent.id} with ${primary.id} ${score}`)
    .toSorted();

describe('a colocation', () => {
  test('relates its dependent to its primary', () => {
    expect(read('<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>')).toEqual(['web with db 1000000']);
  });

  test('with score 0 has no effect', () => {
    expect(read('<rsc_colocation id="c" rsc="web" with-rsc="db" score="0"/>')).toEqual([]);
  });

  test('with an unknown resource is reported and ignored', () => {
    const { colocations, messages } = constraintsOf({
      resources: three,
      constraints: '<rsc_colocation id="c" rsc="web" with-rsc="ghost" score="10"/>',
    });
    expect(colocations).toEqual([]);
    expect(messages.map(({ text }) => text)).toEqual([
      'constraint c is ignored: there is no resource, template or tag "ghost"',
    ]);
  });

  test('gives a non-critical dependent no influence on its primary', () => {
    const resources = dummy('web', meta('web', { critical: 'false' })) + dummy('db');
    const primaryOn = (more: string) =>
      placed({
        resources,
        running: ['db@a'],
        constraints: `<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY" ${more}/><rsc_location id="l" rsc="web" node="b" score="5"/>`,
      }).nodeOf('db');
    expect([primaryOn(''), primaryOn('influence="true"')]).toEqual(['a', 'b']);
  });

  test('with score -INFINITY orders the departure of one resource before the arrival of the other', () => {
    const { isBefore } = decided({
      nodes: ['a', 'b'],
      resources: three,
      running: ['db@a', 'web@b'],
      constraints:
        '<rsc_colocation id="c" rsc="web" with-rsc="db" score="-INFINITY"/><rsc_location id="l" rsc="db" node="b" score="5"/>',
    });
    expect([isBefore('stop web b', 'start db b'), isBefore('stop db a', 'start web a')]).toEqual([true, true]);
    expect(isBefore('start db b', 'start web a')).toBe(false);
  });
});

const set = (id: string, members: readonly string[], attributes = ''): string =>
  `<resource_set id="${id}" ${attributes}>${members.map((member) => `<resource_ref id="${member}"/>`).join('')}</resource_set>`;

describe('a colocation set', () => {
  test('with a positive score colocates each member with the previous one', () => {
    const constraint = `<rsc_colocation id="c" score="10">${set('s', ['web', 'db', 'log'])}</rsc_colocation>`;
    expect(read(constraint)).toEqual(['db with web 10', 'log with db 10']);
  });

  test('with a negative score keeps all of its members apart', () => {
    const constraint = `<rsc_colocation id="c" score="-10">${set('s', ['web', 'db', 'log'])}</rsc_colocation>`;
    expect(read(constraint)).toEqual(['db with web -10', 'log with db -10', 'log with web -10']);
  });

  test('that is not sequential creates no colocations among its members', () => {
    const constraint = `<rsc_colocation id="c" score="10">${set('s', ['web', 'db'], 'sequential="false"')}</rsc_colocation>`;
    expect(read(constraint)).toEqual([]);
  });

  test('depends on the next set, using the nearest member of a sequential set and all members of any other', () => {
    const both = `<rsc_colocation id="c" score="10">${set('s', ['web'])}${set('t', ['db', 'log'])}</rsc_colocation>`;
    expect(read(both)).toEqual(['log with db 10', 'web with log 10']);
    const loose = `<rsc_colocation id="c" score="10">${set('s', ['web'])}${set('t', ['db', 'log'], 'sequential="false"')}</rsc_colocation>`;
    expect(read(loose)).toEqual(['web with db 10', 'web with log 10']);
  });
});

describe('a tag in a colocation', () => {
  const tags = '<tag id="back"><obj_ref id="db"/><obj_ref id="log"/></tag>';

  test('colocates each of its members with the other side', () => {
    expect(read('<rsc_colocation id="c" rsc="back" with-rsc="web" score="10"/>', tags)).toEqual([
      'db with web 10',
      'log with web 10',
    ]);
  });

  test('on both sides is reported and ignored', () => {
    const constraints = '<rsc_colocation id="c" rsc="back" with-rsc="back" score="10"/>';
    const { colocations, messages } = constraintsOf({ resources: three, constraints, tags });
    expect(colocations).toEqual([]);
    expect(messages[0]?.text).toContain('cannot be colocated with each other');
  });
});
