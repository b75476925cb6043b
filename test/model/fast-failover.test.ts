/** The protocol of a fast failover protects the writes without any assumption about time. */
import { expect, test } from 'vitest';
import { rules, searchFailovers } from './fast-failover.ts';

test('no history loses an acknowledged write or has two writers', async ({ annotate }) => {
  const { states, takeovers, violation } = searchFailovers(rules);
  await annotate(`${states} states`);
  expect(violation).toBeUndefined();
  expect(takeovers).toBeGreaterThan(0);
});

test.for(Object.keys(rules))('the protocol is unsafe without the rule %s', (rule) => {
  expect(searchFailovers({ ...rules, [rule]: false }).violation).toMatch(/two writers|is lost/);
});
