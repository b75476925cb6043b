import { areInConflict, type Configuration, diff, emptyCib, emptyConfiguration, type Scope } from '@systole/cib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { edited } from '../../../status/test/resilience-support.ts';
import { claimScope, serviceScope } from '../../src/steps/scope.ts';
import { added, service } from '../definition/support.ts';

const plain = (name: string, index: number): string =>
  `${name} --unit ${name} --ip 10.0.0.${100 + index} --check http://localhost:${8000 + index}/ --no-data`;

const withServices = (lines: readonly string[], before = emptyConfiguration): Configuration =>
  lines.reduce((all, line) => added(service(line), all).configuration, before);

const cibOf = (configuration: Configuration) => ({ ...emptyCib, configuration });
const names = ['a', 'b', 'c', 'd', 'e'];
const base = withServices(names.map(plain));
const configured = (...lines: readonly string[]): Configuration =>
  edited(
    cibOf(base),
    lines.map((line) => `configure ${line}`),
  ).configuration;

const scopeOfChange = (kind: string, name: string, before: Configuration, after: Configuration): Scope | undefined =>
  claimScope(before, { kind, input: { name, change: diff(cibOf(before), cibOf(after)) } });

test('services conflict exactly if a chain of orders or colocations connects them', async () => {
  const links = fc.uniqueArray(fc.subarray(names, { minLength: 2, maxLength: 2 }), { maxLength: 4, selector: String });
  await fc.assert(
    fc.property(links, fc.boolean(), (pairs, isOrder) => {
      const constraints = pairs.map(([first = '', then = '']) => {
        const common = { id: `${first}-${then}`, lifetime: [] };
        return isOrder
          ? { ...common, kind: 'order', first, then }
          : { ...common, kind: 'colocation', primary: first, dependent: `${then}-ip` };
      });
      const configuration = { ...base, constraints } as Configuration;
      const reaches = (from: string, to: string, seen: readonly string[] = []): boolean =>
        from === to ||
        pairs
          .filter((pair) => pair.includes(from))
          .flat()
          .some((next) => !seen.includes(next) && reaches(next, to, [...seen, from, next]));
      const scopes = names.map((name) => serviceScope(configuration, name));
      expect(scopes.map((one) => scopes.map((other) => areInConflict(one, other)))).toEqual(
        names.map((one) => names.map((other) => reaches(one, other))),
      );
    }),
    { numRuns: 40 },
  );
});

test.for([
  ['nothing', 'g --unit g --ip 10.0.0.121 --check http://localhost:8021/', false],
  ['an address', 'g --unit g --ip 10.0.0.120 --check http://localhost:8021/', true],
  ['a port', 'g --unit g --ip 10.0.0.121 --check http://localhost:8020/', true],
  ['a unit', 'g --unit f --ip 10.0.0.121 --check http://localhost:8021/', true],
] as const)('two additions that share %s', ([, line, isConflict]) => {
  const [f, g] = [plain('f', 20), `${line} --no-data`].map((one) =>
    scopeOfChange('service-add', one.slice(0, 1), base, withServices([one], base)),
  );
  expect(areInConflict(f, g)).toBe(isConflict);
});

test('a change covers a service that is needed only before it, or only after it', () => {
  const needing = configured('order a-after-b Mandatory: b a symmetrical=false');
  for (const scope of [
    scopeOfChange('service-set', 'a', base, needing),
    scopeOfChange('service-set', 'a', needing, base),
  ])
    expect(names.filter((name) => areInConflict(scope, serviceScope(base, name)))).toEqual(['a', 'b']);
});

test('a constraint on a tag relates its members', () => {
  const tagged = configured('tag both: b c', 'order a-last Mandatory: both a');
  expect(names.filter((name) => areInConflict(serviceScope(tagged, 'a'), serviceScope(tagged, name)))).toEqual([
    'a',
    'b',
    'c',
  ]);
});

test('a procedure runs alone if it changes more than services, works on disks, or restarts a guest node', () => {
  expect(scopeOfChange('service-set', 'a', base, configured('property batch-limit=3'))).toBeUndefined();
  expect(claimScope(base, { kind: 'service-remove-volume', input: { name: 'a' } })).toBeUndefined();
  expect(serviceScope(configured('primitive vm ocf:heartbeat:Dummy meta remote-node=guest'), 'vm')).toBeUndefined();
});
