import { newProcedure } from '@systole/procedures/driven-record';
import { stepOrigin } from '@systole/procedures/driven/driver';
import { expect, test } from 'vitest';
import { kinds } from '../../src/steps/kinds.ts';
import { samples } from './procedure-samples.ts';

const inputOf = (kind: string) => samples.find((one) => one.kind === kind)?.input ?? expect.unreachable();

test.for([
  ['service-add', 'add'],
  ['service-set', 'set'],
  ['deploy', 'deploy'],
  ['service-remove', 'remove'],
  ['service-remove-volume', 'remove'],
  ['service-replace-copy', 'replace-disk'],
] as const)('the changes of %s have the origin "%s"', ([kind, verb]) => {
  const claim = { kind, node: 'n1', command: 'any text', input: inputOf(kind) };
  const procedure = newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1' }, 0);
  expect(stepOrigin(procedure, kinds)).toMatchObject({ type: 'service', verb, service: 'wiki', run: { runId: 'a' } });
});

test('a change of a service waits for its own actions, and for no others', () => {
  const steps = kinds.stepsOf('service-set', inputOf('service-set'), 'n1') ?? [];
  const last = steps.findLast((one) => 'decide' in one);
  const decide = (resource: string) =>
    last && 'decide' in last ? last.decide({ remaining: [{ resource }] } as never) : expect.unreachable();
  expect(decide('wiki')).toBeUndefined();
  expect(decide('other')).toMatchObject({ isDone: true });
});
