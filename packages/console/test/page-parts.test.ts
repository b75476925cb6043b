import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { readText } from '../../language/src/words.ts';
import { ServerEventReader } from '../page/server-events.ts';
import { csvOf } from '../page/csv.ts';
import { linesOfText, quoted } from '../page/form-lines.ts';
import { addressOf, placeOf } from '../page/place.ts';
import { entriesOf } from '../page/story.ts';
import { lengthOf, percentOf, spanOf } from '../page/times.ts';
import { Rate } from '../src/rate.ts';
import { failover, told } from './fake-daemon.ts';

test('events are whole, however they were cut on their way', () => {
  const text = 'event: status\ndata: {"a":1}\n\n: nothing\n\nevent: alive\ndata: 1\ndata: 2\n\nevent: late';
  const reader = new ServerEventReader();
  const found = Array.from(text, (sign) => reader.take(sign)).flat();
  expect(found).toEqual([
    { event: 'status', data: '{"a":1}' },
    { event: 'alive', data: '1\n2' },
  ]);
});

test('an address names a page, whatever signs a resource has', () => {
  expect(placeOf('/')).toEqual({ page: 'now' });
  expect(placeOf('/resource/a%2Fb')).toEqual({ page: 'resource', name: 'a/b' });
  expect(placeOf('/node/n1')).toEqual({ page: 'node', name: 'n1' });
  expect(placeOf('/nowhere')).toEqual({ page: 'unknown' });
  expect(placeOf('/node/%')).toEqual({ page: 'unknown' });
});

test('an address keeps what is chosen, and leaves out what is not', () => {
  expect(addressOf('/timeline', { about: 'a&b', level: '', before: undefined, at: 7 })).toBe(
    '/timeline?about=a%26b&at=7',
  );
  expect(addressOf('/timeline', { about: '' })).toBe('/timeline');
});

test('what belongs to a failover stands in it, newest first', () => {
  const rows = [1000, 3000, 4000, 20_000].map((at) => told(at, 'event', `at ${at}`));
  const one = failover(2000);
  const entries = entriesOf(rows, [one]);
  expect(entries.map((entry) => [entry.failover?.id, entry.rows.map(({ at }) => at)])).toEqual([
    [undefined, [20_000]],
    ['tr_1', [4000, 3000]],
    [undefined, [1000]],
  ]);
});

test('a file for spreadsheets keeps every word, and runs none of them', () => {
  expect(csvOf([['a "b", c', 1.5, '=1+1', 'two\nlines']])).toBe('"a ""b"", c",1.5,\'=1+1,"two\nlines"\r\n');
});

test('lengths are said as exactly as they matter', () => {
  expect([20, 350, 7930, 43_000, 780_000, 20_000_000, 300_000_000].map(lengthOf)).toEqual([
    '0.02 s',
    '0.35 s',
    '7.9 s',
    '43 s',
    '13 min',
    '5.6 h',
    '3 days',
  ]);
  // Never said to be more than it was.
  expect([99.96, 100, 99.99999].map(percentOf)).toEqual(['99.96 %', '100 %', '99.9999 %']);
});

test('ages are said in the unit that people would use', () => {
  expect([0, 180_000, 7_200_000, 3 * 86_400_000].map(spanOf)).toEqual(['just now', '3 min', '2 h', '3 days']);
});

test('signing in is tried so often in a minute, by one and by all', () => {
  const clock = { now: 0 };
  const rate = new Rate(2, 3, () => clock.now);
  expect([rate.take('a'), rate.take('a'), rate.take('a')]).toEqual([0, 0, 60_000]);
  clock.now = 20_000;
  expect([rate.take('b'), rate.take('c')]).toEqual([0, 40_000]);
  clock.now = 60_001;
  expect(rate.take('c')).toBe(0);
});

test.for(['plain', 'two words', '$HOME', `it's "$HOME" \\ #`, 'a=b;c', ''])(
  'a value of a form is the same to the node and to a shell: %s',
  (value) => {
    expect(readText(`set ${quoted(value)}`, 'form').statements[0]?.words.map(({ text }) => text)).toEqual([
      'set',
      value,
    ]);
    expect(execFileSync('sh', ['-c', `printf %s ${quoted(value)}`], { encoding: 'utf8' })).toBe(value);
  },
);

test('text is cut into statements, each with its comments and continued lines', () => {
  expect(linesOfText('# it\'s ours\nprimitive a Dummy \\\n\tparams x="1\n2"\n\ngroup g a\n')).toEqual([
    '# it\'s ours\nconfigure primitive a Dummy \\\n\tparams x="1\n2"',
    'configure group g a',
  ]);
});
