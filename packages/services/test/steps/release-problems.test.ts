import type { StandbyProblem } from '@systole/api';
import { expect, test } from 'vitest';
import { cluster } from '../../../status/test/resilience-support.ts';
import { serviceNamed } from '../../src/parts.ts';
import { releaseProblems } from '../../src/steps/release-problems.ts';

const web = serviceNamed(cluster(['primitive web ocf:heartbeat:Dummy']).configuration, 'web');

test.for([
  ['command', true],
  ['restart', true],
  ['files', false],
] as const)('a standby problem of the kind %s stops a deploy before it stops an instance: %s', ([kind, blocks]) => {
  const problem: StandbyProblem = { kind, resource: 'web', primitives: ['web'], node: 'n2', text: '', fix: '' };
  expect(releaseProblems(web, [problem], [])).toEqual({ all: [problem], blocking: blocks ? [problem] : [] });
});
