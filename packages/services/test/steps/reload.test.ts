import { expect, test } from 'vitest';
import { admitReload, judgeReload } from '../../src/steps/reload.ts';

const reload = { name: 'web', order: ['n2', 'n1'], verdicts: [], isForced: false };
const passed = { problems: [], units: ['nginx.service'], unsupported: [] };
const checks = (changes = {}) => new Map(Object.entries({ n1: passed, n2: passed, ...changes }));
const blocked = (node: string, service = 'web') =>
  ({
    service,
    node,
    state: 'unreachable',
    reason: 'no-answer',
    cause: 'timed out',
    isAvoided: true,
    callId: 1,
  }) as const;

test('a reload begins only after every chosen node has responded', () => {
  expect(admitReload(reload, checks())).toEqual([]);
  expect(() => admitReload({ ...reload, isForced: true }, new Map([['n1', passed]]))).toThrow('n2 did not respond');
});

test('a failed configuration check needs --force, even on a node that is not reloaded', () => {
  const results = checks({ n3: { ...passed, problems: ['typo'] } });
  expect(() => admitReload(reload, results)).toThrow('on n3: typo');
  expect(admitReload({ ...reload, isForced: true }, results)).toEqual([expect.stringContaining('fails on n3: typo')]);
});

test('a unit without a reload command is skipped, unless a node has no other', () => {
  const partly = { ...passed, unsupported: ['php.service'] };
  expect(admitReload(reload, checks({ n1: partly }))).toEqual([expect.stringContaining('is skipped')]);
  expect(() => admitReload(reload, checks({ n1: { ...partly, units: [] } }))).toThrow('php.service cannot be reloaded');
});

test('reloading only the last reachable instance prints a warning', () => {
  const one = { ...reload, order: ['n1'], verdicts: [blocked('n2')] };
  expect(admitReload(one, checks())).toEqual([expect.stringContaining('unreachable on every other node')]);
  expect(admitReload({ ...one, order: ['n2', 'n1'] }, checks())).toEqual([]);
  expect(admitReload({ ...one, verdicts: [blocked('n2', 'mail')] }, checks())).toEqual([]);
  const reachable = { service: 'web', node: 'n3', state: 'reachable', callId: 1 } as const;
  expect(admitReload({ ...one, verdicts: [blocked('n2'), reachable] }, checks())).toEqual([]);
});

test('a reload ends at a node that fails or does not respond, even with --force', () => {
  const forced = { ...reload, isForced: true };
  expect(judgeReload(forced, 'n2', passed).problems).toEqual([]);
  expect(judgeReload(forced, 'n2', { ...passed, problems: ['it exited'] }).problems).toEqual(['it exited']);
  expect(judgeReload(forced, 'n2', undefined).problems).toEqual(['the node did not respond']);
});

test.for([
  ['ends at an instance that has become unreachable', 'no-answer', {}, true],
  [
    'ends there although others were unreachable',
    'no-answer',
    { verdicts: [blocked('n1'), blocked('n2', 'mail')] },
    true,
  ],
  ['continues past an earlier firewall', 'no-answer', { verdicts: [blocked('n2')] }, false],
  ['ends again at an instance without a socket', 'not-listening', { verdicts: [blocked('n2')] }, true],
  ['continues with --force', 'not-listening', { isForced: true }, false],
] as const)('a reload %s', ([, reason, changes, ends]) => {
  const text = 'web is unreachable on n2: no reply';
  expect(
    judgeReload({ ...reload, ...changes }, 'n2', { ...passed, unreachable: { reason, cause: 'no reply' } }),
  ).toEqual(ends ? { problems: [text] } : { problems: [], warning: text });
});
