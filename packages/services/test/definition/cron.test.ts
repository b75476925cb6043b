/** The translations that the refusal of a cron expression offers. */
import { expect, test } from 'vitest';
import { cronProblem } from '../../src/definition/cron.ts';

test.for([
  ['0 3 * * *', 'use "03:00"'],
  ['*/5 * * * *', 'use "*:0/5"'],
  ['33 */6 * * *', 'use "0/6:33"'],
  ['0 9-17 * * mon-fri', 'use "Mon,Tue,Wed,Thu,Fri 09..17:00"'],
  ['5,35 4 */2 jan,7 *', 'use "*-01,07-1/2 04:05,35"'],
  ['10-40/15 0 * * 7', 'use "Sun 00:10,25,40"'],
  ['0 0 1 * 0-6', 'use "00:00"'],
  ['30 4 1,15 * 5', 'two jobs, with "*-*-01,15 04:30" and "Fri 04:30"'],
  ['@weekly', 'use "Sun 00:00"'],
  ['61 * * * *', 'use one such as'],
])('%s: %s', ([expression = '', advice = '']) => {
  expect(cronProblem(expression)).toContain(advice);
});

test.for(['03:00', 'daily', 'Mon *-*-01 04:30 Europe/Berlin', '@1800000000'])(
  '%s is not a cron expression',
  (event) => {
    expect(cronProblem(event)).toBeUndefined();
  },
);
