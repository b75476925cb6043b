import { expect, test } from 'vitest';
import { choiceOf, fieldValueOf, restorableBefore, restorablePeriods } from '../page/model/restore-times.ts';

const at = (time: string): number => Date.parse(`${time}Z`);
const periods = [
  { from: at('2026-10-24T10:00'), to: at('2026-10-25T10:00') },
  { from: at('2026-10-26T10:00'), to: at('2027-04-01T10:00') },
];

test('periods that overlap are shown as one', () => {
  const given = [
    { from: 1, to: 9 },
    { from: 2, to: 5 },
    { from: 8, to: 12 },
    { from: 20, to: 21 },
  ];
  expect(restorablePeriods({ periods: given })).toEqual([
    { from: 1000, to: 12_000 },
    { from: 20_000, to: 21_000 },
  ]);
});

test('the marker never lands in a gap, or later than where it was dropped', () => {
  const dropped = ['2026-10-24T09:00', '2026-10-24T11:00', '2026-10-26T09:59', '2027-05-01T00:00'].map(at);
  expect(dropped.map((one) => restorableBefore(periods, one))).toEqual([
    undefined,
    dropped[1],
    periods[0]?.to,
    periods[1]?.to,
  ]);
});

test('an empty field is no choice, and without known periods any time is', () => {
  expect(choiceOf(periods, '')).toEqual({});
  expect(choiceOf([], fieldValueOf(at('2020-01-01T12:00')))).toEqual({ at: at('2020-01-01T12:00') });
});

test.for([
  ['2026-10-24T09:00', /The earliest is 24 Oct/],
  ['2026-10-26T00:00', /The last one before it is 25 Oct/],
] as const)('%s is refused with the nearest time that can be restored', ([time, problem]) => {
  expect(choiceOf(periods, fieldValueOf(at(time)))).toEqual({ problem: expect.stringMatching(problem) as string });
});
