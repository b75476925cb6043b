/** The kinds of ordering constraint, and orderings with sets. */
import { describe, expect, test } from 'vitest';
import { dummy, meta } from '../support/cluster.ts';
import { decided } from '../support/decided.ts';

const resourcesWithout = (...disabled: readonly string[]): string =>
  ['web', 'db', 'log']
    .map((id) => dummy(id, disabled.includes(id) ? meta(id, { 'target-role': 'Stopped' }) : ''))
    .join('');

/** All three resources move from node a to node b. */
const moved = (constraints: string) =>
  decided({ nodes: ['a?', 'b'], resources: resourcesWithout(), constraints, running: ['web@a', 'db@a', 'log@a'] });

const startsWeb = (constraints: string, resources: string): boolean =>
  decided({ nodes: ['a'], resources, constraints }).changes.includes('start web a');

describe('an ordering constraint', () => {
  test.for([
    ['kind="Mandatory"', { isRequired: true, hasInverse: true }],
    ['kind="Optional"', { isRequired: false, hasInverse: true }],
    ['score="0"', { isRequired: false, hasInverse: true }],
    ['symmetrical="false"', { isRequired: true, hasInverse: false }],
    ['kind="Serialize"', { isRequired: false, hasInverse: false }],
  ] as const)('with %s', ([attributes, { isRequired, hasInverse }]) => {
    const constraint = `<rsc_order id="o" first="db" then="web" ${attributes}/>`;
    const { isBefore } = moved(constraint);
    expect(isBefore('start db b', 'start web b')).toBe(true);
    expect(isBefore('stop web a', 'stop db a')).toBe(hasInverse);
    expect(startsWeb(constraint, resourcesWithout('db'))).toBe(!isRequired);
  });

  test('defaults then-action to first-action', () => {
    const { isBefore } = moved('<rsc_order id="o" first="db" first-action="stop" then="web" symmetrical="false"/>');
    expect(isBefore('stop db a', 'stop web a')).toBe(true);
  });
});

const set = (id: string, members: readonly string[], attributes = ''): string =>
  `<resource_set id="${id}" ${attributes}>${members.map((member) => `<resource_ref id="${member}"/>`).join('')}</resource_set>`;

describe('an ordering constraint with sets', () => {
  test('orders a sequential set forwards for starts and backwards for stops', () => {
    const { isBefore } = moved(`<rsc_order id="o" kind="Optional">${set('s', ['db', 'web', 'log'])}</rsc_order>`);
    for (const [first, then] of [
      ['db', 'web'],
      ['web', 'log'],
    ]) {
      expect(isBefore(`start ${first} b`, `start ${then} b`)).toBe(true);
      expect(isBefore(`stop ${then} a`, `stop ${first} a`)).toBe(true);
    }
  });

  test('needs only one member of a set with require-all=false', () => {
    const constraint = `<rsc_order id="o">${set('s', ['db', 'log'], 'sequential="false" require-all="false"')}${set('t', ['web'])}</rsc_order>`;
    expect(startsWeb(constraint, resourcesWithout('db'))).toBe(true);
    expect(startsWeb(constraint, resourcesWithout('db', 'log'))).toBe(false);
    expect(moved(constraint).isBefore('stop web a', 'stop log a')).toBe(true);
  });
});

test('the dependents of a clone need clone-min instances', () => {
  const withMinimum = (count: number): boolean =>
    startsWeb(
      '<rsc_order id="o" first="pool" then="web"/>',
      `<clone id="pool">${meta('pool', { 'clone-min': count, 'clone-max': 2 })}${dummy('db')}</clone>${dummy('web')}`,
    );
  expect([withMinimum(1), withMinimum(2)]).toEqual([true, false]);
});
