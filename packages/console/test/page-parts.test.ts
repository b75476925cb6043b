import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { readText } from '../../language/src/text/words.ts';
import { ServerEventReader } from '../page/server-events.ts';
import { csvOf } from '../page/model/csv.ts';
import { linesOfText, quoted } from '../page/model/form-lines.ts';
import { urlOf, routeOf } from '../page/router.ts';
import { durationOf, percentOf, ageOf } from '../page/format.ts';
import { Rate } from '../src/rate.ts';

test('server-sent events are reassembled from arbitrary chunks', () => {
  const text = 'event: status\ndata: {"a":1}\n\n: nothing\n\nevent: alive\ndata: 1\ndata: 2\n\nevent: late';
  const reader = new ServerEventReader();
  const found = Array.from(text, (char) => reader.push(char)).flat();
  expect(found).toEqual([
    { event: 'status', data: '{"a":1}' },
    { event: 'alive', data: '1\n2' },
  ]);
});

test('a path selects a page, whatever characters a resource name contains', () => {
  expect(routeOf('/')).toEqual({ page: 'overview' });
  expect(routeOf('/resource/a%2Fb')).toEqual({ page: 'resource', name: 'a/b' });
  expect(routeOf('/node/n1')).toEqual({ page: 'node', name: 'n1' });
  expect(routeOf('/nowhere')).toEqual({ page: 'unknown' });
  expect(routeOf('/node/%')).toEqual({ page: 'unknown' });
});

test('a URL encodes its query and omits empty values', () => {
  expect(urlOf('/timeline', { about: 'a&b', level: '', before: undefined, at: 7 })).toBe('/timeline?about=a%26b&at=7');
  expect(urlOf('/timeline', { about: '' })).toBe('/timeline');
});

test('CSV export quotes cells and escapes formulas', () => {
  expect(csvOf([['a "b", c', 1.5, '=1+1', 'two\nlines']])).toBe('"a ""b"", c",1.5,\'=1+1,"two\nlines"\r\n');
});

test('durations are rounded to a useful precision', () => {
  expect([20, 350, 7930, 43_000, 780_000, 20_000_000, 300_000_000].map(durationOf)).toEqual([
    '0.02 s',
    '0.35 s',
    '7.9 s',
    '43 s',
    '13 min',
    '5.6 h',
    '3 days',
  ]);
  // Availability is never rounded up.
  expect([99.96, 100, 99.99999].map(percentOf)).toEqual(['99.96%', '100%', '99.9999%']);
});

test('ages use the largest fitting unit', () => {
  expect([0, 180_000, 7_200_000, 3 * 86_400_000].map(ageOf)).toEqual([
    'just now',
    '3 min ago',
    '2 h ago',
    '3 days ago',
  ]);
});

test('sign-in attempts are limited per address and in total', () => {
  const clock = { now: 0 };
  const rate = new Rate(2, 3, () => clock.now);
  expect([rate.take('a'), rate.take('a'), rate.take('a')]).toEqual([0, 0, 60_000]);
  clock.now = 20_000;
  expect([rate.take('b'), rate.take('c')]).toEqual([0, 40_000]);
  clock.now = 60_001;
  expect(rate.take('c')).toBe(0);
});

test.for(['plain', 'two words', '$HOME', `it's "$HOME" \\ #`, 'a=b;c', ''])(
  'the configuration parser and a shell read a quoted value alike: %s',
  (value) => {
    expect(readText(`set ${quoted(value)}`, 'form').statements[0]?.words.map(({ text }) => text)).toEqual([
      'set',
      value,
    ]);
    expect(execFileSync('sh', ['-c', `printf %s ${quoted(value)}`], { encoding: 'utf8' })).toBe(value);
  },
);

test('text is split into statements with their comments and continuation lines', () => {
  expect(linesOfText('# it\'s ours\nprimitive a Dummy \\\n\tparams x="1\n2"\n\ngroup g a\n')).toEqual([
    '# it\'s ours\nconfigure primitive a Dummy \\\n\tparams x="1\n2"',
    'configure group g a',
  ]);
});
