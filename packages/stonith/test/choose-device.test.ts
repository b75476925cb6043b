import { describe, expect, test } from 'vitest';
import type { OfferedDevice } from '../src/contract/message.ts';
import {
  afterFailure,
  afterSuccess,
  atBegin,
  choose,
  type FencingPlan,
  type FencingStep,
  isDecided,
  isLast,
  plannedMs,
} from '../src/fencing/choose-device.ts';

const offer = (id: string, more: Partial<OfferedDevice> = {}): OfferedDevice => ({
  id,
  isVerified: true,
  isUnfencing: false,
  timeoutMs: {},
  delayMs: 0,
  supports: ['on', 'off', 'reboot'],
  isRebootOff: false,
  ...more,
});
const [a, b] = [offer('a'), offer('b')];
const unverified = offer('a', { isVerified: false });

type Offers = Readonly<Record<string, readonly OfferedDevice[]>>;

/** n1 reboots n3. */
const planOf = (offers: Offers, more: Partial<FencingPlan> = {}): FencingPlan => ({
  self: 'n1',
  target: 'n3',
  action: 'reboot',
  timeoutMs: 100,
  delayMs: 0,
  levels: [],
  offers: new Map(Object.entries(offers)),
  hasWatchdog: false,
  ...more,
});

/** Executes a plan. The steps that match `failing` fail. A step that would complete the fencing ends with "!". */
function execute(plan: FencingPlan, failing = /^$/u, wasHeard = true) {
  const steps: FencingStep[] = [];
  const texts: string[] = [];
  let choice = choose(plan, atBegin);
  while (choice.type === 'step' || choice.type === 'watchdog') {
    const { progress } = choice;
    const step = choice.type === 'step' ? choice.step : undefined;
    const text = step === undefined ? 'watchdog' : `${step.action} ${step.device}@${step.peer}`;
    const device = step?.device ?? 'watchdog';
    if (step !== undefined) steps.push(step);
    texts.push(step?.action !== 'on' && isLast(plan, progress, device) ? `${text}!` : text);
    choice = choose(
      plan,
      failing.test(text) ? afterFailure(plan, progress, wasHeard) : afterSuccess(plan, progress, device),
    );
  }
  return { text: [...texts, choice.type].join(', '), steps, missing: choice.progress.missing };
}

describe('without a topology', () => {
  const attempts = (offers: Offers, more: Partial<FencingPlan> = {}): string =>
    execute(planOf(offers, more), /./u).text.replaceAll(/reboot |!|, exhausted/gu, '');

  test('every device is tried once before any is tried from a second node', () => {
    expect(attempts({ n2: [a, b], n1: [a, b] })).toBe('a@n1, b@n1, a@n2, b@n2');
  });

  test('a node that has verified the device comes first, one that has failed later, and the target last', () => {
    expect(attempts({ n3: [a], n1: [unverified], n2: [a] })).toBe('a@n2, a@n1, a@n3');
    expect(attempts({ n1: [a], n2: [unverified] }, { failedBefore: ['a@n1'] })).toBe('a@n2, a@n1');
  });

  test('departed nodes and rejected devices are not used', () => {
    expect(attempts({ n1: [a, b], n2: [a, b] }, { departed: ['n2'], rejected: ['a'] })).toBe('b@n1');
  });
});

describe('a topology', () => {
  const both = { levels: [['a', 'b']] };

  test.for([
    ['reboots with a single device', { levels: [['a']] }, 'reboot a@n1!, fenced'],
    ['ends when all devices are off', both, 'off a@n1, off b@n1!, fenced'],
    ['does not power on after "off"', { ...both, action: 'off' }, 'off a@n1, off b@n1!, fenced'],
    ['waits for the watchdog once', { levels: [['a', 'watchdog']], hasWatchdog: true }, 'off a@n1, watchdog!, fenced'],
    ['skips a watchdog that the target does not have', { levels: [['watchdog']] }, 'exhausted'],
  ] as const)('%s', ([, more, expected]) => {
    expect(execute(planOf({ n1: [a, b] }, more)).text).toBe(expected);
  });

  test('asks a second node only if the first has not answered', () => {
    const plan = planOf({ n1: [a, b], n2: [a] }, { levels: [['a'], ['b']] });
    expect(execute(plan, /a@n1/u).text).toBe('reboot a@n1!, reboot b@n1!, fenced');
    expect(execute(plan, /a@n1/u, false).text).toBe('reboot a@n1!, reboot a@n2!, fenced');
  });

  test('reports a device that no node offers, but not one that has failed', () => {
    expect(execute(planOf({ n1: [a] }, { levels: [['b'], ['a']] }), /./u, false).missing).toEqual(['b']);
  });

  test('is replaced by all unfencing devices for "on"', () => {
    const offers = { n3: [a, ...['c', 'd'].map((id) => offer(id, { isUnfencing: true }))] };
    expect(execute(planOf(offers, { action: 'on', levels: [['a']] })).text).toBe('on c@n3, on d@n3, fenced');
    expect(execute(planOf(offers, { action: 'on' })).text).toBe('on c@n3, on d@n3, fenced');
    expect(execute(planOf({ n1: [a] }, { action: 'on' })).text).toBe('on a@n1, fenced');
  });
});

describe('the times', () => {
  const timed = offer('a', { timeoutMs: { off: 10, reboot: 20 }, delayMs: 3 });
  const timesOf = (plan: FencingPlan): readonly string[] =>
    execute(plan).steps.map(({ timeoutMs, ownDelayMs, delayMs }) => `${timeoutMs} ${ownDelayMs} ${delayMs}`);

  test.for([
    [{ delayMs: 5 }, ['20 3 5'], 128],
    [{ delayMs: -1 }, ['20 0 -1'], 120],
    [{ action: 'off' }, ['10 3 0'], 113],
    [{ action: 'on', delayMs: 5 }, ['100 0 0'], 205],
    [{ levels: [['missing'], ['a']] }, ['20 3 0'], 23],
    [{ levels: [['b'], ['missing', 'a']] }, ['100 0 0'], 113],
    [{ levels: [['a', 'b']], delayMs: 5 }, ['10 3 5', '100 0 0'], 118],
    [{ levels: [['missing']] }, [], 100],
  ] as const)('of the steps and of the whole plan follow from %j', ([more, steps, totalMs]) => {
    const plan = planOf({ n1: [timed, b] }, more);
    expect([timesOf(plan), plannedMs(plan)]).toEqual([steps, totalMs]);
  });

  test('of "off" apply to a device that cannot reboot', () => {
    expect(timesOf(planOf({ n1: [{ ...timed, supports: ['off'] }] }))).toEqual(['10 3 0']);
  });
});

test.for([
  ['a verified device', true, { n1: [offer('b', { isVerified: false }), a] }, {}],
  ['an unverified device', false, { n1: [unverified] }, {}],
  ["the target's own offer", false, { n3: [a] }, {}],
  ['a device that has failed from that node', false, { n1: [a] }, { failedBefore: ['a@n1'] }],
  ['a device, for unfencing', false, { n1: [a] }, { action: 'on' }],
  ['all devices of the topology', true, { n1: [unverified, b] }, { levels: [['a'], ['b', 'watchdog']] }],
  ['only some devices of the topology', false, { n1: [a] }, { levels: [['a'], ['b']] }],
  ['all devices of the topology, for unfencing', false, { n1: [a] }, { levels: [['a']], action: 'on' }],
] as const)('with %s, fencing starts without waiting for other offers: %s', ([, expected, offers, more]) => {
  expect(isDecided(planOf(offers, more))).toBe(expected);
});
