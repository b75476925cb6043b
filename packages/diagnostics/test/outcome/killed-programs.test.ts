import type { StatusReport } from '@systole/api';
import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { killedPrograms } from '../../src/outcome/killed-programs.ts';
import { type Verdict, verdictOf } from '../../src/outcome/verdict.ts';
import { report, resource } from '../status-report.ts';
import { configured } from '../support.ts';

const cib = {
  ...emptyCib,
  configuration: configured('primitive web ocf:heartbeat:Dummy\nprimitive other ocf:heartbeat:Dummy'),
};
const resources = [resource('web'), resource('other')];
const kill = { resource: 'web', node: 'n1', at: 1000, reason: 'forced stop: too slow' };

/** The verdict on a restart of `web`. */
const verdict = (before: Partial<StatusReport>, now: Partial<StatusReport>, isForced = false): Verdict =>
  verdictOf(
    {
      change: {
        before: { cib, status: report({ resources, ...before }) },
        after: cib,
        forecast: { touched: ['web'], stops: [] },
      },
      isForced,
    },
    { cib, status: report({ resources, ...now }) },
  );

test.for([false, true])('a request fails if a working program was killed; forced: %s', (isForced) => {
  expect(verdict({}, { forcedStops: [kill] }, isForced)).toMatchObject({
    headline: expect.stringContaining('was killed'),
    unmet: ['web on n1: forced stop: too slow'],
    lost: [],
  });
});

test.for<[string, Partial<StatusReport>, Partial<StatusReport>]>([
  ['an earlier kill', { forcedStops: [kill] }, { forcedStops: [kill] }],
  ['the kill of another resource', {}, { forcedStops: [{ ...kill, resource: 'other' }] }],
  ['the kill of a failed program', { resources: [resource('web', { failed: true })] }, { forcedStops: [kill] }],
  ['the kill of a copy that started meanwhile', {}, { forcedStops: [{ ...kill, node: 'n2' }] }],
])('%s does not count', ([, before, now]) => {
  expect(verdict(before, now).headline).toBeUndefined();
});

test.for([
  ['meta allow-duplicates=true', 0],
  ['meta data-storage=none', 0],
  ['\ngroup site web meta data-storage=none', 0],
  ['meta data-storage=shared', 1],
  ['\nprimitive other ocf:heartbeat:Dummy meta data-storage=none', 1],
] as const)('a kill counts only if the program may have data: %j', ([more, count]) => {
  const configuration = configured(`primitive web systemd:nginx ${more}`);
  const before = { cib: { configuration }, status: report({ resources }) };

  expect(killedPrograms(before, { forcedStops: [kill] }, () => true)).toHaveLength(count);
});
