/** A volume, a hot standby, `--needs` and the service commands in one cluster. `npm run sim -- --services` runs more seeds. */
import { type Fault, planFor, quickLimits, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const drawn = planFor(23, { ...quickLimits, hasServices: true });
const LOSS_MS = 26_300;
const set: Fault = { kind: 'operator', command: { type: 'service', verb: 'set', resource: 'wiki', node: 1 } };
const staysOff: Fault = { kind: 'power', node: 1, forMs: 80_000 };

test('a service with a volume fails over if its node is lost during "service set", and stays off', () => {
  const entries = [
    { at: 25_000, fault: set },
    { at: LOSS_MS, fault: staysOff },
  ];
  const { violation, transcript } = run({ ...drawn, faultsMs: 70_000, entries }, shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines(LOSS_MS, 70_000).join('\n')).toMatch(/n2 +wiki-server: starting → started/u);
});
