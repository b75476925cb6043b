/** An operator's typos, through every route, against Debian's agents. `npm run soak -- --mistakes 300` applies more. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { routes } from '../mistakes/routes.ts';
import { describeResult, type Result, Trial } from '../mistakes/trial.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const agent = '/usr/lib/ocf/resource.d/heartbeat/IPaddr2';
const reason = notHere ?? (existsSync(agent) ? undefined : `no ${agent}: apt install resource-agents`);

test('a mistake is refused, or harms only what it names', skipIf(reason), async () => {
  await using trial = await Trial.open({ profile: 'wan' });
  const results: Result[] = [];
  for (let index = 1; index <= 30; index += 1) results.push(await trial.apply(1, index));
  expect(results.filter(({ harms }) => harms.length > 0).map(describeResult)).toEqual([]);
  expect(new Set(results.map(({ route }) => route)).size).toBe(routes.length);
  expect(new Set(results.map(({ isAccepted }) => isAccepted)).size).toBe(2);
});
