import { type Cib, diff, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { mayWriteFromOutside } from '../../src/agent-commands/writes-from-outside.ts';

const withOptions = (values: Readonly<Record<string, string>>): Cib => {
  const options = Object.entries(values).map(([name, value]) => ({
    id: `${name}-set`,
    pairs: [{ id: name, name, value }],
  }));
  return { ...emptyCib, configuration: { ...emptyCib.configuration, options } };
};

test('of the cluster’s options an agent outside writes only its note of whom to follow', () => {
  const fencing = { 'fencing-enabled': 'true' };
  const before = withOptions(fencing);
  const may = (values: Readonly<Record<string, string>>): boolean =>
    mayWriteFromOutside({ type: 'change', change: diff(before, withOptions(values)), user: 'root' }, before);

  expect(may({ ...fencing, redis_REPL_INFO: 'n1' })).toBe(true);
  expect(may({ 'fencing-enabled': 'false', redis_REPL_INFO: 'n1' })).toBe(false);
  expect(may({ redis_REPL_INFO: 'n1' })).toBe(false);
  expect(may({ ...fencing, 'maintenance-mode': 'true' })).toBe(false);
});
