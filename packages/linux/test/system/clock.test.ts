import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { epoch, instant } from '@systole/kernel';
import { Alarm, SleepWatch } from '../../src/system/clock.ts';

describe('an alarm', () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }));
  afterEach(() => void vi.useRealTimers());

  const rings = (): { readonly alarm: Alarm; readonly times: number[] } => {
    const times: number[] = [];
    const begin = performance.now();
    return { alarm: new Alarm(() => times.push(performance.now() - begin)), times };
  };

  test('fires once, after its delay', () => {
    const { alarm, times } = rings();
    alarm.set(50);
    vi.advanceTimersByTime(200);
    expect(times).toEqual([50]);
  });

  test('that is postponed does not fire at the earlier time', () => {
    const { alarm, times } = rings();
    alarm.set(50);
    vi.advanceTimersByTime(30);
    alarm.set(50);
    vi.advanceTimersByTime(200);
    expect(times).toEqual([80]);
  });

  test('that is brought forward does not wait for the later time', () => {
    const { alarm, times } = rings();
    alarm.set(100);
    alarm.set(20);
    vi.advanceTimersByTime(200);
    expect(times).toEqual([20]);
  });

  test('can be set again after it has fired, including from its callback', () => {
    const times: number[] = [];
    const alarm: Alarm = new Alarm(() => {
      times.push(performance.now());
      if (times.length < 3) alarm.set(10);
    });
    const begin = performance.now();
    alarm.set(10);
    vi.advanceTimersByTime(100);
    expect(times.map((at) => at - begin)).toEqual([10, 20, 30]);
  });

  test('that is cleared does not fire until it is set again', () => {
    const { alarm, times } = rings();
    alarm.set(50);
    alarm.clear();
    vi.advanceTimersByTime(100);
    alarm.set(50);
    vi.advanceTimersByTime(100);
    expect(times).toEqual([150]);
  });

  test('supports delays beyond the limit of a system timer', () => {
    const { alarm, times } = rings();
    alarm.set(3_000_000_000);
    vi.advanceTimersByTime(2_999_999_999);
    expect(times).toEqual([]);
    vi.advanceTimersByTime(1);
    expect(times).toEqual([3_000_000_000]);
  });
});

describe('suspend detection', () => {
  /** Two manual clocks. Each read advances both by `between`, as if the thread had been preempted. */
  function clocks() {
    const at = { now: 1000, wall: 1_700_000_000_000, between: 0 };
    const read = (): void => {
      at.now += at.between;
      at.wall += at.between;
    };
    const clock = { now: () => (read(), instant(at.now)), wall: () => (read(), epoch(at.wall)) };
    return { at, watch: new SleepWatch(clock) };
  }

  test('reports once how long the monotonic clock was stopped', () => {
    const { at, watch } = clocks();
    at.now += 50;
    at.wall += 90_050;
    expect([watch.check(), watch.check()]).toEqual([90_000, 0]);
  });

  test.for([
    ['is being adjusted', 30],
    ['was set back', -3_600_000],
  ] as const)('ignores a wall clock that %s', ([, step]) => {
    const { at, watch } = clocks();
    at.wall += step;
    expect([watch.check(), watch.check()]).toEqual([0, 0]);
  });

  test('does not mistake a preempted thread for a suspended machine', () => {
    const { at, watch } = clocks();
    const looks = [300, 0, 200, 0, 0].map((between) => {
      at.between = between;
      return watch.check();
    });
    expect(looks.slice(1)).toEqual([0, 0, 0, 0]);
  });
});
