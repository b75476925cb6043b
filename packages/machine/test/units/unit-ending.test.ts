/** A run of a unit has succeeded only if systemd has run it to its end. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ownPlaces } from '../../../../test/support/executor.ts';
import { endingProperties, stoppedUnitEnding } from '../../src/units/unit-ending.ts';

const clean = 'Result=success SubState=dead ExecMainCode=1 ExecMainStatus=0 ConditionResult=yes AssertResult=yes';
/** The first value of a property counts. */
const ending = (changed: string, isStarted = true) =>
  stoppedUnitEnding('dump.service', `${changed} ${clean}`.replaceAll(' ', '\n'), isStarted);

test.for([
  ['ConditionResult=no ConditionTimestampMonotonic=5', 'failed', 'systemd skipped dump.service'],
  ['Result=exec-condition', 'failed', 'systemd skipped dump.service'],
  ['AssertResult=no AssertTimestampMonotonic=5', 'failed', 'an assertion'],
  ['Result=exit-code ExecMainStatus=3', 'failed', 'exit code 3'],
  ['Result=', 'failed', 'has not reported'],
  ['ExecMainCode=2 ExecMainStatus=15', 'interrupted', 'it was stopped'],
  ['SubState=exited', 'failed', 'left processes running'],
])('%s is not a success', ([changed = '', result, cause = '']) => {
  expect(ending(changed)).toEqual({ result, cause: expect.stringContaining(cause) });
});

test('a clean result is a success only if the start has succeeded', () => {
  expect(ending('')).toEqual({ result: 'succeeded' });
  expect(ending('', false).result).toBe('failed');
});

test('the job agent reports the properties that are judged', () => {
  expect(readFileSync(`${ownPlaces().own}/job/job`, 'utf8')).toContain(`unit_properties=${endingProperties}\n`);
});
