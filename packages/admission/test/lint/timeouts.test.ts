import { allPrimitives, emptyCib } from '@systole/cib';
import { editByLines } from '@systole/language/edits/line';
import { parseDescription } from '@systole/ra';
import { expect, test } from 'vitest';
import { withRecommendedTimeouts } from '../../src/lint/timeouts.ts';

const metadata = `<resource-agent name="db"><parameters/><actions>
  <action name="start" timeout="120s"/><action name="stop" timeout="90s"/><action name="promote" timeout="60s"/>
  <action name="monitor" timeout="30s" interval="10s"/></actions></resource-agent>`;

function timeouts(operations: string, implied: readonly string[] = []): readonly string[] {
  const known = { now: 0, node: 'n1', nodes: [], resources: [] };
  const lines = [`configure primitive db ocf:test:db ${operations}`];
  const [primitive] = allPrimitives(editByLines(emptyCib, lines, known).draft.finish().resources);
  const description = parseDescription(metadata);
  if (primitive === undefined || !description.ok) throw new Error('invalid test input');
  return withRecommendedTimeouts(primitive, description.value, implied).map((one) => `${one.name} ${one.timeout}`);
}

test('recommended timeouts are also set for start and stop, which run without being configured', () => {
  expect(timeouts('op monitor interval=5s')).toEqual(['monitor 30s', 'start 120s', 'stop 90s']);
  expect(timeouts('op stop timeout=5s')).toEqual(['stop 90s', 'start 120s']);
});

test('further operations are added only if the agent recommends a timeout', () => {
  expect(timeouts('', ['promote', 'demote'])).toEqual(['start 120s', 'stop 90s', 'promote 60s']);
});
