import { describe, expect, test } from 'vitest';
import { exitReason, ocfExitCode, operationResult } from '../src/index.ts';
import { reasonIn } from '../src/result.ts';

describe('exit codes', () => {
  test.for([
    [0, 0],
    [7, 7],
    [9, 9],
    [10, 1],
    [150, 1],
    [190, 190],
    [191, 191],
    [193, 1],
    [255, 1],
  ] as const)('an OCF agent’s %i is %i', ([code, meaning]) => {
    expect(ocfExitCode('ocf', 'monitor', code)).toBe(meaning);
  });

  test.for([
    [0, 0],
    [1, 7],
    [2, 7],
    [3, 7],
    [4, 1],
    [7, 1],
    [150, 5],
    [151, 4],
    [99, 1],
  ] as const)('status of an init script: %i is %i', ([code, meaning]) => {
    expect(ocfExitCode('lsb', 'monitor', code)).toBe(meaning);
  });

  test.for([
    [0, 0],
    [1, 1],
    [3, 3],
    [5, 5],
    [7, 7],
    [8, 1],
    [150, 1],
  ] as const)('other actions of an init script: %i is %i', ([code, meaning]) => {
    expect(ocfExitCode('lsb', 'start', code)).toBe(meaning);
  });

  test('a fence agent either succeeds or fails', () => {
    expect([0, 1, 2, 255].map((code) => ocfExitCode('fence', 'monitor', code))).toEqual([0, 1, 1, 1]);
  });
});

describe('exit reasons', () => {
  test('the last non-empty one is used, wherever it begins in its line', () => {
    expect(exitReason('ocf-exit-reason:first\nx ocf-exit-reason:second\nlog\nocf-exit-reason:\n')).toBe('second');
    expect(exitReason('only a log line\n')).toBeUndefined();
  });

  test('an agent refuses a stop with the code, or with the marker', () => {
    const reasons = ['no space [code=stop-refused]', 'refused to stop: no space [code=full]', 'no space'];
    const codes = reasons.map((text) => reasonIn(`ocf-exit-reason:${text}`).reasonCode);
    expect(codes).toEqual(['stop-refused', 'stop-refused', undefined]);
  });
});

describe('results', () => {
  const of = (outcome: Parameters<typeof operationResult>[2]['outcome']): unknown =>
    operationResult('ocf', 'start', { outcome, stderr: '' }, 1500);

  test('a timeout, a signal and a program that cannot run are each reported as such', () => {
    expect(of({ type: 'timedOut' })).toMatchObject({ status: 2, exitCode: 1 });
    expect(of({ type: 'signalled', signal: 'SIGTERM' })).toMatchObject({ status: 4, exitCode: 1 });
    expect(of({ type: 'notStarted', code: 'ENOENT', message: 'no interpreter' })).toMatchObject({
      status: 0,
      exitCode: 5,
    });
    expect(of({ type: 'notStarted', code: 'EACCES', message: 'not executable' })).toMatchObject({
      status: 0,
      exitCode: 4,
    });
    expect(of({ type: 'notStarted', code: 'EAGAIN', message: 'no processes' })).toMatchObject({
      status: 4,
      exitCode: 1,
    });
  });
});
