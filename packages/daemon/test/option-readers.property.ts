/** Whatever sets, rules, names and letter case a configuration has, all parts of the cluster read the same options from it. */
import { lint } from '@systole/admission/lint/lint';
import {
  type AttributeSet,
  type Cib,
  clusterOptions,
  emptyCib,
  exportCib,
  findOption,
  importCib,
  isAclEnabled,
  readClusterOptions,
  type Rule,
  withAssignment,
  withFencingAlias,
} from '@systole/cib';
import { clusterOptionsOf } from '@systole/language/model/cluster-options';
import { fromConfiguration } from '@systole/language/model/items';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readClusterState } from '../../../test/support/engine.ts';
import { fencerOptions } from '../../node/src/routing/fencer-settings.ts';
import { ticketTimes } from '../../node/src/sites/cib-tickets.ts';

const booleans = { true: true, yes: true, on: true, '1': true, false: false, no: false, off: false, '0': false };

/** For each option, what may be written and what that means, stated independently of the reader. */
const meanings = {
  'fencing-enabled': booleans,
  'start-failure-is-fatal': booleans,
  'concurrent-fencing': booleans,
  'enable-acl': booleans,
  'no-quorum-policy': { stop: 'stop', ignore: 'ignore', freeze: 'freeze', fence: 'fence', suicide: 'fence' },
  'fencing-watchdog-timeout': { '0': 0, '10': 10_000, '10secs': 10_000, '1min': 60_000, PT20S: 20_000 },
  'ticket-lease': { '30s': 30_000, '2mins': 120_000 },
} as const satisfies Record<string, Record<string, unknown>>;
type Name = keyof typeof meanings;

const defaults: Readonly<Record<Name, unknown>> = {
  'fencing-enabled': true,
  'start-failure-is-fatal': true,
  'concurrent-fencing': true,
  'enable-acl': false,
  'no-quorum-policy': 'stop',
  'fencing-watchdog-timeout': 0,
  'ticket-lease': 60_000,
};
const namesOf = (name: Name): readonly string[] => [name, ...(findOption(clusterOptions, name)?.formerNames ?? [])];

const rules = {
  none: undefined,
  holds: { expressions: [{ type: 'attribute', attribute: 'x', operation: 'not_defined' }] },
  fails: { expressions: [{ type: 'attribute', attribute: 'x', operation: 'defined' }] },
  date: { expressions: [{ type: 'date', operation: 'gt', start: '2000-01-01' }] },
} as const satisfies Record<string, Rule | undefined>;

const pair = fc.constantFrom(...(Object.keys(meanings) as Name[])).chain((name) =>
  fc.record({
    name: fc.constantFrom(...namesOf(name)),
    value: fc.mixedCase(fc.constantFrom(...Object.keys(meanings[name]), 'nonsense')),
  }),
);

const optionSets = fc
  .uniqueArray(
    fc.record({
      id: fc.constantFrom('cib-bootstrap-options', 'a', 'b', 'c'),
      score: fc.constantFrom(0, 0, 100, -1),
      rule: fc.constantFrom(rules.none, rules.none, rules.holds, rules.fails, rules.date),
      pairs: fc.uniqueArray(pair, { selector: ({ name }) => name, maxLength: 6 }),
    }),
    { selector: ({ id }) => id },
  )
  .map((sets) => sets.map(({ rule, ...set }): AttributeSet => (rule === undefined ? set : { ...set, rule })));

function expected(sets: readonly AttributeSet[], name: Name): unknown {
  const rank = (set: AttributeSet): number =>
    set.id === 'cib-bootstrap-options' ? Infinity : (set.score ?? 0) * 10 + sets.indexOf(set);
  const pairs = sets
    .filter(({ rule }) => rule === undefined || rule === rules.holds)
    .toSorted((a, b) => rank(b) - rank(a))
    .flatMap((set) => set.pairs);
  const [written] = namesOf(name).flatMap((each) => pairs.filter((one) => one.name === each));
  const [, meaning = defaults[name]] =
    Object.entries<unknown>(meanings[name]).find(([text]) => text.toLowerCase() === written?.value?.toLowerCase()) ??
    [];
  return meaning;
}

const cibWith = (options: readonly AttributeSet[]): Cib => ({
  ...emptyCib,
  header: { hasQuorum: true },
  configuration: { ...emptyCib.configuration, options },
});

const now = Date.UTC(2026, 0, 1);

test('the policy engine, controller, fencer, sites, access control, shell and verify read the same values', async () => {
  await fc.assert(
    fc.property(optionSets, (sets) => {
      const cib = cibWith(sets);
      const { configuration } = cib;
      const value = (name: Name): unknown => expected(sets, name);
      const [isFencing, policy] = [value('fencing-enabled'), value('no-quorum-policy')];

      for (const reader of [readClusterOptions(configuration), clusterOptionsOf(fromConfiguration(configuration))])
        for (const name of Object.keys(meanings) as Name[]) expect(reader.get(name), name).toBe(value(name));
      expect(readClusterState(cib, now).options).toMatchObject({
        isFencingEnabled: isFencing,
        isStartFailureFatal: value('start-failure-is-fatal'),
        hasConcurrentFencing: value('concurrent-fencing'),
        noQuorumPolicy: policy === 'fence' && isFencing === false ? 'stop' : policy,
      });
      expect(fencerOptions(cib, { isTwoNode: false, watchdogMs: 0, outdatedQuorumMs: 0 })).toMatchObject({
        watchdogTimeoutMs: value('fencing-watchdog-timeout'),
        isConcurrent: value('concurrent-fencing'),
      });
      expect(ticketTimes(cib).lengthMs).toBe(value('ticket-lease'));
      expect(isAclEnabled(configuration)).toBe(value('enable-acl'));

      const findings = lint(configuration, now).map(({ text }) => text);
      const reports = (text: string): boolean => findings.some((finding) => finding.toLowerCase().includes(text));
      expect(reports('fencing is disabled: a node')).toBe(isFencing === false);
      expect(reports('no-quorum-policy=ignore:')).toBe(policy === 'ignore');
      expect(reports('=nonsense')).toBe(
        sets.some(({ pairs }) => pairs.some((one) => one.value?.toLowerCase() === 'nonsense')),
      );
    }),
  );
});

test('a value that is set under any name takes effect', async () => {
  const unconditional = optionSets.map((sets) => sets.filter(({ rule }) => rule === undefined));
  await fc.assert(
    fc.property(unconditional, pair, (sets, { name, value }) => {
      const { configuration } = cibWith(withAssignment(sets, { name, value, table: clusterOptions }));
      expect(readClusterOptions(configuration).written(name)).toBe(value);
    }),
  );
});

test("the alias that Pacemaker's programs are shown is never stored", async () => {
  const stored = (cib: Cib): unknown => {
    const imported = importCib(exportCib(cib));
    return imported.ok ? imported.value.cib.configuration.options : expect.fail(imported.error.message);
  };
  await fc.assert(
    fc.property(optionSets, (sets) => {
      expect(stored(withFencingAlias(cibWith(sets)))).toEqual(stored(cibWith(sets)));
    }),
  );
});
