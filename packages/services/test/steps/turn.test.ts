import { type Cib, type Configuration, diff, emptyCib, proceduresIn } from '@systole/cib';
import { expect, test } from 'vitest';
import { withChangedService } from '../../src/definition/apply.ts';
import { planRemoval } from '../../src/definition/removal.ts';
import { serviceNamed } from '../../src/parts.ts';
import { beginProcedure, ServiceTurn } from '../../src/steps/turn.ts';
import { added, change, service, surveyed } from '../definition/support.ts';

const base = added(service('shop --command run --no-data --env KEY=first --check true')).configuration;

function changed(options: string): Configuration {
  const request = change(base, `shop ${options}`);
  return withChangedService(base, request, surveyed(request));
}

const at = (epoch: number, configuration: Configuration): Cib => ({
  ...emptyCib,
  version: { ...emptyCib.version, epoch },
  configuration,
});

const input = { name: 'shop', change: diff(at(1, base), at(1, changed('--env KEY=second'))) };

const begin = (cib: Cib, isRedefined: boolean): Cib =>
  beginProcedure(
    cib,
    { kind: 'service-set', node: 'n1', command: 'service set shop', input },
    { runId: 'run', user: 'root', holder: 'n1' },
    { now: 0, isRedefined: () => isRedefined },
  );

test('a plan takes the turn despite unrelated changes', () => {
  const other = added(service('web --command serve --no-data'), base).configuration;
  const procedures = proceduresIn(begin(at(2, other), false).status);
  expect(procedures).toHaveLength(1);
});

test.for([
  ['another option has changed', '--check false', true],
  ['its edits no longer apply', '--env KEY=third', false],
] as const)('a command plans again, instead of claiming the whole cluster, if %s', async ([, options, isRedefined]) => {
  const error = await Promise.try(() => begin(at(2, changed(options)), isRedefined)).catch((cause: unknown) => cause);
  expect(error).toMatchObject({ code: 'refused', details: { isOutdated: true } });
  expect(new ServiceTurn('service-set', 'shop').noteRefusal(error)).toBe(true);
});

test('a removal is planned again if its service has been redefined', () => {
  const removal = planRemoval(at(1, base), serviceNamed(base, 'shop'));
  const claim = { kind: 'service-remove', node: 'n1', command: 'service remove shop', input: removal };
  const remove = (isRedefined: boolean) => () =>
    beginProcedure(
      at(2, base),
      claim,
      { runId: 'run', user: 'root', holder: 'n1' },
      { now: 0, isRedefined: () => isRedefined },
    );
  expect(remove(true)).toThrow('another command has changed shop');
  expect(remove(false)).not.toThrow();
});
