import { describe, expect, test } from 'vitest';
import { WatchdogFeeder } from '../../src/quorum/watchdog-feeder.ts';

class Scene {
  nowMs = 100_000;
  isHeld = true;
  mayFeed = true;
  isWatchdogReliedOn = true;
  isExclusive = true;
  isBeingFenced = false;
  isReachable = true;
  fencingMs = 0;
  sleptMs = 0;
  readonly overdue: string[] = [];
  fed = 0;
  disarmed = 0;
  readonly deaths: string[] = [];
  readonly problems: unknown[] = [];
  readonly reasons: (string | undefined)[] = [];
  feeder: WatchdogFeeder;

  constructor({ hasDisks = false, hasWatchdog = true, fails = false } = {}) {
    const scene = () => this;
    this.feeder = new WatchdogFeeder({
      ...(hasWatchdog
        ? {
            watchdog: {
              feed: () => {
                if (fails) throw new Error('gone');
                this.fed += 1;
              },
              disarm: () => (this.disarmed += 1),
            },
          }
        : {}),
      countdownS: 5,
      ...(hasDisks ? { disks: { isReachable: () => this.isReachable } } : {}),
      node: {
        get mayFeedWatchdog() {
          return scene().mayFeed;
        },
        get isWatchdogReliedOn() {
          return scene().isWatchdogReliedOn;
        },
        get watchdogFencingMs() {
          return scene().fencingMs;
        },
        get isQuorumExclusive() {
          return scene().isExclusive;
        },
        get isBeingFenced() {
          return scene().isBeingFenced;
        },
      },
      isQuorumHeldNow: () => this.isHeld,
      nowMs: () => this.nowMs,
      uptimeMs: () => this.nowMs + this.sleptMs,
      overdue: (reason) => this.overdue.push(reason),
      die: (reason) => this.deaths.push(reason),
      starving: (reason) => this.reasons.push(reason),
      problem: (error) => this.problems.push(error),
    });
  }

  /** Whether a check now feeds the watchdog. */
  feeds(afterMs = 0): boolean {
    this.nowMs += afterMs;
    const before = this.fed;
    this.feeder.feedIfAllowed();
    return this.fed > before;
  }
}

const scene = (...options: ConstructorParameters<typeof Scene>): Scene => new Scene(...options);

describe('the watchdog is fed', () => {
  test('while the node may act', () => {
    const one = scene();
    expect(one.feeds()).toBe(true);
    one.mayFeed = false;
    expect(one.feeds()).toBe(false);
  });

  test('for one watchdog timeout on stale quorum state, and no longer if services are running', () => {
    const one = scene();
    one.feeds();
    one.isHeld = false;
    expect(one.feeds(4900)).toBe(true);
    expect(one.feeds(200)).toBe(false);
    one.isWatchdogReliedOn = false;
    expect(one.feeds()).toBe(true);
  });

  test('while the node can read reset messages from its disks', () => {
    const one = scene({ hasDisks: true });
    one.isHeld = false;
    one.isWatchdogReliedOn = false;
    expect(one.feeds()).toBe(true);
    one.isReachable = false;
    expect(one.feeds()).toBe(false);
  });

  test('without access to its disks only if no other partition can have quorum', () => {
    const one = scene({ hasDisks: true });
    one.isReachable = false;
    expect(one.feeds()).toBe(true);
    one.isExclusive = false; // one of two, with two_node
    expect(one.feeds()).toBe(false);
    one.isExclusive = true;
    one.isHeld = false; // the node's own state is not sufficient
    expect(one.feeds()).toBe(false);
  });

  test('without access to its disks only until its own partition fences it', () => {
    const one = scene({ hasDisks: true });
    one.isBeingFenced = true;
    expect(one.feeds()).toBe(true);
    one.isReachable = false;
    expect(one.feeds()).toBe(false);
    one.isBeingFenced = false; // fencing has failed
    expect(one.feeds()).toBe(true);
  });

  test('never again once the machine must be reset', () => {
    const one = scene();
    one.feeder.withhold();
    expect(one.feeds()).toBe(false);
  });

  test('even after one write has failed', () => {
    const one = scene({ fails: true });
    one.feeds();
    one.feeds();
    expect(one.problems).toHaveLength(2);
  });

  test('until exit, and is disarmed only after a graceful shutdown', () => {
    const one = scene();
    one.feeder.stop(false);
    expect(one.disarmed).toBe(0);
    const other = scene();
    other.feeder.stop(true);
    expect(other.disarmed).toBe(1);
  });
});

describe('without a watchdog', () => {
  test('a node without disk access and quorum resets itself when a watchdog would have fired', () => {
    const one = scene({ hasDisks: true, hasWatchdog: false });
    one.isReachable = false;
    one.isHeld = false;
    one.feeds(4900);
    expect(one.deaths).toEqual([]);
    one.feeds(200);
    one.feeds(200);
    expect(one.deaths).toHaveLength(1);
  });

  test('a node with a watchdog leaves the reset to it', () => {
    const one = scene({ hasDisks: true });
    one.isReachable = false;
    one.isHeld = false;
    one.feeds(60_000);
    expect(one.deaths).toEqual([]);
  });
});

test('reports once why feeding has stopped, and when it resumes', () => {
  const scene = new Scene();
  for (const mayFeed of [true, false, false, true, true]) {
    scene.mayFeed = mayFeed;
    expect(scene.feeds(250)).toBe(mayFeed);
  }
  expect(scene.reasons).toEqual(['it had no quorum and had not stopped its services', undefined]);
});

describe('a machine whose watchdog stood still', () => {
  const fenced = (): Scene => Object.assign(scene(), { fencingMs: 12_000 });

  test('resets itself once if it was suspended for as long as the others wait, even if it believes to have quorum', () => {
    const one = fenced();
    expect([one.feeds(11_999), one.feeds(12_000), one.feeds(250)]).toEqual([true, false, false]);
    expect(one.overdue).toEqual([
      'it was suspended, so its watchdog was not fed for 12 s, and the other nodes take over its services after 12 s',
    ]);
  });

  test('counts the time without quorum before the suspension', () => {
    const one = Object.assign(fenced(), { mayFeed: false });
    one.feeds(4000);
    expect(one.overdue).toEqual([]);
    one.feeds(8000);
    expect(one.overdue).toHaveLength(1);
  });

  test('counts sleep, in which the monotonic clock stops', () => {
    const one = Object.assign(fenced(), { sleptMs: 60_000 });
    expect(one.feeds(250)).toBe(false);
    expect(one.overdue).toHaveLength(1);
  });

  test.for([{ isWatchdogReliedOn: false }, { fencingMs: 0 }])(
    'keeps running if nobody relies on a reset: %o',
    (facts) => {
      const one = fenced();
      Object.assign(one, facts);
      expect(one.feeds(60_000)).toBe(true);
      expect(one.overdue).toEqual([]);
    },
  );
});

test('a daemon that starts beside running services has one timeout to find quorum', () => {
  const started = Object.assign(scene(), { isHeld: false });
  expect([started.feeds(4999), started.feeds(1)]).toEqual([true, false]);
});
