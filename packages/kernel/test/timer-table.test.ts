import { instant } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { TimerTable } from '../src/timer-table.ts';

describe('timers', () => {
  test('expire in deadline order, then in start order', () => {
    const timers = new TimerTable<string>();
    timers.start('late', instant(30), 'late');
    timers.start('b', instant(20), 'b');
    timers.start('a', instant(20), 'a');
    expect(timers.next()).toBe(20);
    expect([timers.takeDue(instant(25)), timers.takeDue(instant(25)), timers.takeDue(instant(25))]).toEqual([
      'b',
      'a',
      undefined,
    ]);
  });

  test('are replaced when restarted, and never expire once stopped', () => {
    const timers = new TimerTable<string>();
    timers.start('a', instant(10), 'a');
    timers.start('a', instant(40), 'a');
    timers.start('b', instant(10), 'b');
    timers.stop('b');
    expect(timers.takeDue(instant(30))).toBeUndefined();
    expect(timers.takeDue(instant(40))).toBe('a');
  });
});
