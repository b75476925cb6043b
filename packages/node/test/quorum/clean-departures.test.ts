import { type Cib, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { CleanDepartures } from '../../src/quorum/clean-departures.ts';

const names = ['n1', 'n2', 'n3'];
const cib = (maintenance: string): Cib => {
  const nodes = names.map((name) => ({ id: name, name, attributes: [], utilization: [] }));
  const options = [{ id: 'o', pairs: [{ name: 'maintenance-mode', value: maintenance }] }];
  return { ...emptyCib, configuration: { ...emptyCib.configuration, nodes, options } };
};
const gone = (name: string, cause: 'left' | 'lost') => ({ name, incarnation: 1, cause });

test("no peer relies on the last node's reset once all others have left during maintenance", () => {
  const cleanDepartures = new CleanDepartures('n3');
  cleanDepartures.viewInstalled(names, [], cib('true'));
  expect(cleanDepartures.isWatchdogReliedOn(cib('true'))).toBe(false);
  cleanDepartures.viewInstalled(['n2', 'n3'], [gone('n1', 'left')], cib('true'));
  cleanDepartures.viewInstalled(['n3'], [gone('n2', 'left')], cib('true'));
  expect(cleanDepartures.isWatchdogReliedOn(cib('true'))).toBe(false);
  expect(cleanDepartures.isWatchdogReliedOn(cib('false'))).toBe(true);
});

test.for([
  ['is lost', 'lost', 'true'],
  ['left before maintenance began', 'left', 'false'],
] as const)('a node that %s relies on it', ([, cause, maintenance]) => {
  const cleanDepartures = new CleanDepartures('n3');
  cleanDepartures.viewInstalled(names, [], cib(maintenance));
  cleanDepartures.viewInstalled(['n2', 'n3'], [gone('n1', cause)], cib(maintenance));
  expect(cleanDepartures.isWatchdogReliedOn(cib('true'))).toBe(true);
  cleanDepartures.viewInstalled(names, [], cib('true'));
  expect(cleanDepartures.isWatchdogReliedOn(cib('true'))).toBe(false);
});
