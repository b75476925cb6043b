import type { StandbyProblem } from '@systole/api';
import { restartCheckPrefix } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { stateOf } from '@systole/procedures/services';
import { expect, test } from 'vitest';
import { cluster, present } from '../../../status/test/resilience-support.ts';
import { serviceNamed } from '../../src/parts.ts';
import { hasConfigurationTest } from '../../src/recipes/configuration-test.ts';
import { releaseProblems } from '../../src/steps/release-problems.ts';

const cib = cluster(['primitive web ocf:heartbeat:Dummy']);
const web = serviceNamed(cib.configuration, 'web');
const passed = withAttributeUpdate(cib, { node: 'n2', values: { [`${restartCheckPrefix}web`]: '{}' } });

test.for([
  ['a failed command', 'command', cib, true],
  ['a check that has passed beside a running instance before', 'restart', passed, true],
  ['a check that has never passed beside a running instance', 'restart', cib, false],
  ['a difference in the files', 'files', cib, false],
] as const)('whether %s stops a deploy', ([, kind, seen, blocks]) => {
  const problem: StandbyProblem = { kind, resource: 'web', primitives: ['web'], node: 'n2', text: '', fix: '' };
  const found = releaseProblems(web, [problem], [], stateOf(seen, present));
  expect(found).toEqual({ all: [problem], blocking: blocks ? [problem] : [] });
});

test.for([
  ['nginx -t', true],
  ['test -e /etc/app/license', false],
] as const)('a failure of "%s" proves that the server cannot start: %s', ([command, expected]) => {
  const { configuration } = cluster([`primitive app ocf:heartbeat:Dummy meta standby-check="${command}"`]);
  expect(hasConfigurationTest(configuration, 'app')).toBe(expected);
});
