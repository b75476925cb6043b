/** Rule evaluation, the times at which results change, and the merging of attribute sets with rules. */
import { describe, expect, test } from 'vitest';
import {
  addDuration,
  type AttributeSet,
  compareValues,
  compareVersionTexts,
  emptyConfiguration,
  evaluateRule,
  type Expression,
  mergeSets,
  parseDateTime,
  references,
  type Rule,
  type RuleContext,
  specificationProblem,
  valuesOf,
} from '@systole/cib';

const seconds = (text: string): number => Date.parse(text) / 1000;

const context = (more: Partial<RuleContext> = {}): RuleContext => ({
  now: seconds('2026-07-01T12:00:00Z'), // a Wednesday
  references: references(emptyConfiguration),
  ...more,
});

const rule = (...expressions: Expression[]): Rule => ({ expressions });
const attribute = (operation: string, value?: string, more: object = {}): Expression =>
  ({
    type: 'attribute',
    attribute: 'rack',
    operation,
    ...(value === undefined ? {} : { value }),
    ...more,
  }) as Expression;
const onNode = (rack?: string): RuleContext =>
  context({ nodeAttributes: new Map(rack === undefined ? [] : [['rack', rack]]) });

describe('dates', () => {
  test.each([
    ['2019-09-20 15:10:52 +00:00', '2019-09-20T15:10:52Z'],
    ['2019-09-20T15:10+02:00', '2019-09-20T13:10:00Z'],
    ['2005-001', '2005-01-01T00:00:00Z'],
    ['2005-W01-1', '2005-01-03T00:00:00Z'],
    ['20200101T10:00Z', '2020-01-01T10:00:00Z'],
    ['2020-02-29T24:00:00', '2020-03-01T00:00:00Z'],
  ])('%s is %s', (text, expected) => {
    expect(parseDateTime(text, 'UTC')).toBe(seconds(expected));
  });

  test.each(['2020-02-30', 'tomorrow', '2020-13-01', '2020-01-01T25:00'])('%s is not a date', (text) => {
    expect(parseDateTime(text, 'UTC')).toBeUndefined();
  });

  test('a time without an offset is in the given time zone', () => {
    expect(parseDateTime('2026-07-01 12:00:00', 'Europe/Berlin')).toBe(seconds('2026-07-01T10:00:00Z'));
  });

  test('adding a month is clamped to the last day of a shorter month', () => {
    const january = seconds('2026-01-31T00:00:00Z');
    expect(addDuration(january, { months: '1' }, 'UTC')).toBe(seconds('2026-02-28T00:00:00Z'));
    expect(addDuration(january, { months: 'one' }, 'UTC')).toBeUndefined();
  });
});

describe('a rule on node attributes', () => {
  test('is true if the values are equal, ignoring case', () => {
    expect(evaluateRule(rule(attribute('eq', 'A1')), onNode('a1'))).toBe(true);
    expect(evaluateRule(rule(attribute('eq', 'A1')), onNode('b1'))).toBe(false);
  });

  test('with ne is also true if the attribute is missing', () => {
    expect(evaluateRule(rule(attribute('ne', 'a')), onNode())).toBe(true);
    expect(evaluateRule(rule(attribute('lt', '5')), onNode())).toBe(false);
  });

  test('compares integers, decimal numbers, or strings if either value is not a number', () => {
    expect(evaluateRule(rule(attribute('gt', '9')), onNode('10'))).toBe(true);
    expect(evaluateRule(rule(attribute('gt', '9.5')), onNode('9.25'))).toBe(false);
    expect(evaluateRule(rule(attribute('lt', 'b')), onNode('a'))).toBe(true);
  });

  test.each([
    ['2.5', 'gt', '2', false],
    ['2.5', 'eq', '2.9', true],
    ['10.5', 'gt', '9', true],
    ['-2.5', 'eq', '-2', true],
    ['10G', 'gt', '9', false],
  ] as const)('with the type integer, %s %s %s is %s', (actual, operation, value, isTrue) => {
    expect(evaluateRule(rule(attribute(operation, value, { valueType: 'integer' })), onNode(actual))).toBe(isTrue);
  });

  test('supports defined and not_defined, which take no value', () => {
    expect(evaluateRule(rule(attribute('defined')), onNode('x'))).toBe(true);
    expect(evaluateRule(rule(attribute('not_defined')), onNode('x'))).toBe(false);
    expect(evaluateRule(rule(attribute('defined', 'x')), onNode('x'))).toBe(false);
  });

  test('can take its value from the parameters or meta attributes of the resource', () => {
    const fromMeta = rule(attribute('eq', 'wanted', { valueSource: 'meta' }));
    const meta = new Map([['wanted', 'a']]);
    expect(evaluateRule(fromMeta, { ...onNode('a'), meta })).toBe(true);
    expect(evaluateRule(fromMeta, onNode('a'))).toBe(false);
  });

  test('combines expressions with and or or, and can be nested', () => {
    const either: Rule = { booleanOp: 'or', expressions: [attribute('eq', 'a'), attribute('eq', 'b')] };
    expect(evaluateRule(either, onNode('b'))).toBe(true);
    expect(evaluateRule(rule({ type: 'rule', rule: either }, attribute('ne', 'b')), onNode('b'))).toBe(false);
  });
});

describe('a rule on dates', () => {
  const inRange = (start?: string, end?: string): Rule =>
    rule({
      type: 'date',
      operation: 'in_range',
      ...(start === undefined ? {} : { start }),
      ...(end === undefined ? {} : { end }),
    });
  const changesOf = (one: Rule): readonly number[] => {
    const changes: number[] = [];
    evaluateRule(one, context({ noteChange: (at) => changes.push(at) }));
    return changes;
  };

  test('is true within its range, inclusive, and reports when the range ends', () => {
    expect(evaluateRule(inRange('2026-07-01', '2026-07-01T12:00:00Z'), context())).toBe(true);
    expect(changesOf(inRange('2026-07-01', '2026-07-02'))).toEqual([seconds('2026-07-02T00:00:01Z')]);
    expect(changesOf(inRange('2026-08-01'))).toEqual([seconds('2026-08-01T00:00:00Z')]);
    expect(changesOf(inRange(undefined, '2026-06-01'))).toEqual([]);
  });

  test('with a duration ends that long after its start', () => {
    const lasting: Rule = rule({ type: 'date', operation: 'in_range', start: '2026-07-01', duration: { hours: '11' } });
    expect(evaluateRule(lasting, context())).toBe(false);
  });

  test('with a specification is true on the specified days and hours', () => {
    const spec = (dateSpec: Readonly<Record<string, string>>): boolean =>
      evaluateRule(rule({ type: 'date', operation: 'date_spec', dateSpec }), context());
    expect(spec({ hours: '9-16', weekdays: '1-5' })).toBe(true);
    expect(spec({ weekdays: '6-7' })).toBe(false);
    expect(spec({ years: '2027-' })).toBe(false);
    expect(spec({ hours: 'noon' })).toBe(false);
  });

  describe('with a specification', () => {
    const once = (now: number, dateSpec: Readonly<Record<string, string>>, timeZone: string) => {
      let next = Infinity;
      const noteChange = (change: number): void => void (next = change);
      const expression: Expression = { type: 'date', operation: 'date_spec', dateSpec };
      return { holds: evaluateRule(rule(expression), context({ now, timeZone, noteChange })), next };
    };

    /** The result at a time, and when it changes, found by re-evaluating at each reported change time. */
    const at = (text: string, dateSpec: Readonly<Record<string, string>>, timeZone = 'UTC') => {
      const { holds, next } = once(seconds(text), dateSpec, timeZone);
      let now = next;
      for (let looks = 0; looks < 100 && once(now, dateSpec, timeZone).holds === holds; looks += 1)
        now = once(now, dateSpec, timeZone).next;
      return { holds, until: new Date(now * 1000).toISOString().replace('.000Z', 'Z') };
    };

    test('of several days is true on each of them', () => {
      const held = [1, 2, 3, 4, 5, 6, 7].filter((day) => at(`2026-06-0${day}T12:00:00Z`, { weekdays: '1,3,5' }).holds);
      expect(held).toEqual([1, 3, 5]); // June 1 is a Monday
      expect(at('2026-06-06T12:00:00Z', { weekdays: '1-2,6' }).holds).toBe(true);
    });

    test('that wraps around midnight is true before and after it', () => {
      const hours = { hours: '22-6' };
      expect(at('2026-07-01T21:59:59Z', hours)).toEqual({ holds: false, until: '2026-07-01T22:00:00Z' });
      expect(at('2026-07-01T23:30:00Z', hours)).toEqual({ holds: true, until: '2026-07-02T07:00:00Z' });
      expect(at('2026-07-01T03:00:00Z', hours).holds).toBe(true);
      expect(at('2027-01-01T00:00:00Z', { years: '2028-2026' }).holds).toBe(false);
    });

    test('reports its next change to the second', () => {
      expect(at('2026-07-01T12:00:10Z', { seconds: '0-29' }).until).toBe('2026-07-01T12:00:30Z');
      expect(at('2026-07-01T12:00:10Z', { hours: '9-16', minutes: '0-14' }).until).toBe('2026-07-01T12:15:00Z');
      expect(at('2026-07-01T12:00:10Z', { weekdays: '6-7' }).until).toBe('2026-07-04T00:00:00Z');
    });

    test('uses local time across daylight saving changes', () => {
      const workingHours = { hours: '9-16' };
      const zone = 'Europe/Berlin';
      expect(at('2026-03-28T08:00:00Z', workingHours, zone).holds).toBe(true); // 9:00 in winter
      expect(at('2026-03-29T07:00:00Z', workingHours, zone).holds).toBe(true); // 9:00 in summer
      expect(at('2026-03-28T20:00:00Z', workingHours, zone)).toEqual({ holds: false, until: '2026-03-29T07:00:00Z' });
      expect(at('2026-10-24T20:00:00Z', workingHours, zone)).toEqual({ holds: false, until: '2026-10-25T08:00:00Z' });
      // The hour from 2 to 3 occurs twice in autumn and is skipped in spring.
      expect(at('2026-10-25T00:30:00Z', { hours: '2' }, zone).until).toBe('2026-10-25T02:00:00Z');
      expect(at('2026-03-29T00:30:00Z', { hours: '1' }, zone).until).toBe('2026-03-29T01:00:00Z');
      expect(at('2026-03-28T23:30:00Z', { weekdays: '7' }, zone).until).toBe('2026-03-29T22:00:00Z');
    });
  });

  test.each([
    ['weekdays', '1,3,5', undefined],
    ['hours', '22-6', undefined],
    ['hours', '0-24', undefined],
    ['hours', '25', true],
    ['hours', 'noon', true],
    ['weekdays', '0', true],
    ['weekdays', '0-6', false],
    ['years', '2028-2026', true],
    ['years', '2026-', undefined],
  ])('%s=%s is reported as a problem; never matches: %s', (unit, text, isNever) => {
    expect(specificationProblem(unit, text)?.isNever).toBe(isNever);
  });

  test('that is malformed is false', () => {
    expect(evaluateRule(inRange('yesterday'), context())).toBe(false);
    expect(evaluateRule(inRange(), context())).toBe(false);
  });
});

test('resource and operation expressions match an agent, an operation and, if given, its interval', () => {
  const isApache = rule({ type: 'resource', class: 'ocf', agentType: 'apache' });
  expect(evaluateRule(isApache, context({ agent: { class: 'ocf', provider: 'heartbeat', type: 'apache' } }))).toBe(
    true,
  );
  expect(evaluateRule(isApache, context())).toBe(false);
  const isMonitor = rule({ type: 'operation', name: 'monitor', interval: '10s' });
  expect(evaluateRule(isMonitor, context({ operation: { name: 'monitor', intervalMs: 10_000 } }))).toBe(true);
  expect(evaluateRule(isMonitor, context({ operation: { name: 'monitor', intervalMs: 0 } }))).toBe(false);
});

test('versions compare number by number', () => {
  expect(compareVersionTexts('3.9', '3.10')).toBeLessThan(0);
  expect(compareVersionTexts('3.10', '3.10.0')).toBe(0);
  expect(compareValues(undefined, 'a', 'string')).toBeLessThan(0);
});

describe('among several attribute sets', () => {
  const set = (value: string, more: Partial<AttributeSet> = {}): AttributeSet => ({
    pairs: [{ name: 'timeout', value }],
    ...more,
  });

  test('the higher score wins, then the later set', () => {
    expect(valuesOf([set('a', { score: 1 }), set('b', { score: 2 })], context()).get('timeout')).toBe('b');
    expect(valuesOf([set('a'), set('b')], context()).get('timeout')).toBe('b');
  });

  test('the set named by firstId wins over any score', () => {
    const sets = [set('a', { id: 'first' }), set('b', { score: 1_000_000 })];
    expect(valuesOf(sets, context(), { firstId: 'first' }).get('timeout')).toBe('a');
  });

  test('those whose rule is false are ignored', () => {
    expect(valuesOf([set('a'), set('b', { rule: rule(attribute('eq', 'x')) })], onNode('y')).get('timeout')).toBe('a');
  });

  test('existing values are kept', () => {
    const values = new Map([['timeout', 'kept']]);
    mergeSets([set('a')], context(), values);
    expect(values.get('timeout')).toBe('kept');
  });

  test('an id-ref resolves to the set, pair or rule with that id', () => {
    const known = references({
      ...emptyConfiguration,
      operationDefaults: [{ id: 'slow', pairs: [{ id: 'slow-timeout', name: 'timeout', value: '90s' }] }],
    });
    const sets = [{ idRef: 'slow', pairs: [] }];
    expect(valuesOf(sets, context({ references: known })).get('timeout')).toBe('90s');
    const pairs = [{ pairs: [{ idRef: 'slow-timeout', name: 'wait' }] }];
    expect(valuesOf(pairs, context({ references: known })).get('wait')).toBe('90s');
    expect(valuesOf([{ idRef: 'nowhere', pairs: [] }], context({ references: known })).size).toBe(0);
  });
});

test.for([
  [['a', '#default'], undefined],
  [['a', '#DEFAULT', 'b'], 'b'],
] as const)('#default discards the value so far: %j gives %s', ([values, expected]) => {
  const pairs = values.map((value) => ({ name: 'timeout', value }));
  expect(valuesOf([{ pairs }], context()).get('timeout')).toBe(expected);
});
