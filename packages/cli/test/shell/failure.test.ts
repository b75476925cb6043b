import { SystoleError } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { LanguageProblem } from '@systole/language/text/problem';
import { describeFailure, UsageError } from '../../src/shell/failure.ts';

describe('failures', () => {
  test.each([
    [new UsageError('x'), 2],
    [new SystoleError('notFound', 'x'), 3],
    [new SystoleError('permission', 'x'), 4],
    [new SystoleError('noQuorum', 'x'), 5],
    [new SystoleError('timedOut', 'x'), 6],
    [new SystoleError('unavailable', 'x'), 7],
    [new SystoleError('conflict', 'x'), 1],
    [new LanguageProblem('x', { code: 'notFound' }), 3],
    [new LanguageProblem('x'), 1],
  ])('%s has the exit status that scripts rely on', (error, status) => {
    expect(describeFailure(error)?.status).toBe(status);
  });

  test('a conflict shows the expected and the current value', () => {
    const conflicts = [
      { path: 'configuration.x', expected: 1, found: 2 },
      {
        path: 'configuration.options[cib-bootstrap-options].pairs[cib-bootstrap-options-batch-limit]',
        found: { id: 'cib-bootstrap-options-batch-limit', name: 'batch-limit', value: '40' },
      },
      { path: 'configuration.constraints[l1].score', expected: 100, found: 200 },
    ];
    const text = describeFailure(new SystoleError('conflict', 'changed', { details: { conflicts } }))?.text;
    expect(text).toContain('was 1 when you started, is now 2');
    expect(text).toContain('batch-limit in cib-bootstrap-options: was not set when you started, is now "40"');
    expect(text).toContain('l1 score: was 100 when you started, is now 200');
  });

  test('an internal error is not disguised as a user error', () => {
    expect(describeFailure(new TypeError('x'))).toBeUndefined();
  });
});
