/** `service add`, `set`, `show` and a stack file agree about every definition, and manual edits survive. */
import {
  allPrimitives,
  type Configuration,
  constraintPurpose,
  emptyConfiguration,
  type Primitive,
  resourcesWithin,
  serviceDefaultsMetaName,
  serviceDefinitionMetaName,
  unconditionalValues,
  writtenWords,
} from '@systole/cib';
import { programOf } from '@systole/diagnostics/findings/programs';
import { printConfiguration } from '@systole/language/session';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { withNewService } from '../../src/definition/apply.ts';
import { stagesOf } from '../../src/definition/change-plan.ts';
import { differingKeys, withoutSecrets } from '../../src/definition/differences.ts';
import { assign, edited } from '../../src/definition/draft-edits.ts';
import { declarationKeys } from '../../src/definition/effects.ts';
import { layoutOf, metaOf, parameterOf } from '../../src/definition/layout.ts';
import { manualEdits } from '../../src/definition/manual-edits.ts';
import {
  type Definition,
  keysOf,
  mapOptions,
  type OptionKey,
  type OptionKind,
  optionKeys,
  serviceOptions,
  withOptions,
} from '../../src/definition/options.ts';
import { programsOf } from '../../src/definition/programs.ts';
import { newRequest, partialRequest, type ServiceRequest, wholeRequest } from '../../src/definition/request.ts';
import { meetsRequirement, parseDefinition } from '../../src/definition/validation.ts';
import { serviceNamed } from '../../src/parts.ts';
import { added, loaded, node, service } from './support.ts';

const settings = { seed: 120, numRuns: 100 };

/** A new row of the table is covered by the values of its kind. */
const samples: Readonly<Record<OptionKind, readonly unknown[]>> = {
  flag: [true],
  switch: [true, false],
  text: ['a', "b 'c' $d"],
  path: ['/srv/a', '/srv/b c'],
  project: ['/srv/a', '/srv/b c'],
  duration: ['10s', '20s', '90s', '100s', '3min'],
  unit: ['plain', 'nginx', 'slow', 'report.timer'],
  service: ['db', 'cache'],
  address: ['10.0.0.100', '10.0.0.100/24', '10.0.0.101', 'fd00::100'],
  disk: ['/dev/vdb'],
  location: ['/mnt/back ups', 's3://bucket/shop'],
  check: ['http://localhost/', 'http://u:hunter2@localhost/?a=1', 'true'],
  words: [[], ['/etc/a'], ['/etc/a', '/etc/b']],
  variables: [{ A: '1' }, { A: "it's hunter2", B: '' }, { B: '$HOME', A: '1' }],
};

function valuesOf(key: OptionKey): fc.Arbitrary<unknown> {
  const { kind, choices, isList, isRecord, isSecret } = serviceOptions[key];
  // A volume has procedures of its own.
  if (isRecord) return fc.constant(undefined);
  const one = fc.constantFrom(
    ...(choices ?? samples[kind]),
    ...(isSecret && kind === 'text' ? ['e --password hunter2'] : []),
  );
  const value = isList || (kind === 'words' && choices) ? fc.array(one, { minLength: 1, maxLength: 3 }) : one;
  return fc.oneof(
    fc.constant(undefined),
    value,
    ...(key === 'compose' ? [fc.constant(undefined), fc.constant(undefined)] : []),
  );
}

/** Drops the options that break a rule. */
function lawful(given: Definition): Definition {
  const based = { ...given, ...(programsOf(given).length === 0 && { units: ['plain'] }) };
  const fits = (key: OptionKey): boolean =>
    meetsRequirement(based, key) && !serviceOptions[key].contradicts?.some((other) => based[other] !== undefined);
  const kept = mapOptions((key) => (fits(key) ? based[key] : undefined));
  const { definition, problems } = parseDefinition({ ...kept, ...(kept['local-data'] && { 'data-from': 'n1' }) });
  return problems.length === 0
    ? definition
    : lawful(
        withOptions(
          kept,
          {},
          problems.map(({ option }) => option as OptionKey),
        ),
      );
}

/** `database.property.ts` covers the options of databases. */
const programOptions = optionKeys.filter(
  (key) => key !== 'database' && serviceOptions[key].requires?.join() !== 'database',
);

const drafts = fc.record(
  Object.fromEntries(programOptions.map((key) => [key, valuesOf(key)])),
) as fc.Arbitrary<Definition>;
const definitions = drafts.map(lawful);

/** A service cannot become stateless in place, and its data is never left undeclared. */
const pairs = fc.tuple(definitions, drafts).map(([a, draft]): readonly [Definition, Definition] => {
  const b = lawful(withOptions(draft, a, ['stateless']));
  const isDeclared = (one: Definition): boolean => declarationKeys.some((key) => one[key]);
  return [a, !isDeclared(a) || isDeclared(b) ? b : { ...b, 'no-data': true }];
});

const slow = { startTimeoutMs: 200_000, stopTimeoutMs: 300_000, configuration: { '/etc/slow.service': 'same' } };

const surveysOf = ({ definition }: ServiceRequest) =>
  programsOf(definition).map((program) => ({
    program,
    nodes: [node('n1', program.value === 'slow.service' ? slow : {})],
  }));

const others = ['db --unit db', 'cache --unit cache --ip 10.0.0.9 --stateless'].reduce(
  (before, line) => added(service(line), before).configuration,
  emptyConfiguration,
);

function add(definition: Definition): Configuration {
  const request = newRequest('web', definition);
  return withNewService(others, request, surveysOf(request));
}

const run = (before: Configuration, request: ServiceRequest): Configuration =>
  stagesOf(before, request, surveysOf(request)).final;

const apply = (before: Configuration, definition: Definition): Configuration =>
  run(before, wholeRequest('web', loaded(before, 'web'), definition));

/** `service set` with every option of the definition, and `--unset` for all others. */
function set(before: Configuration, definition: Definition): Configuration {
  const { current } = loaded(before, 'web');
  const isImplied = (key: OptionKey): boolean =>
    serviceOptions[key].insteadOfUnset !== undefined || key === 'start-order';
  const removals = [
    ...keysOf(current).flatMap((key) => (definition[key] === undefined && !isImplied(key) ? { key } : [])),
    ...Object.keys(current.env ?? {}).flatMap((value) =>
      definition.env?.[value] === undefined ? { key: 'env' as const, value } : [],
    ),
  ];
  return run(before, partialRequest('web', current, definition, removals));
}

/** What the cluster does with the service, without the IDs, which depend on its history. */
function behaviorOf(configuration: Configuration) {
  const web = serviceNamed(configuration, 'web');
  const { own, addresses, top } = layoutOf(configuration, web);
  const valuesIn = (sets: Primitive['meta']) =>
    Object.fromEntries(
      [...unconditionalValues(sets)].map(([name, value]) => [
        name,
        name === 'environment' || name === serviceDefinitionMetaName ? writtenWords(value).toSorted() : value,
      ]),
    );
  const described = ({ agent, parameters, meta, operations }: Primitive) => ({
    agent,
    parameters: valuesIn(parameters),
    meta: valuesIn(meta),
    operations: operations.list.map(({ name, interval, timeout }) => [name, interval, timeout]),
  });
  const nameOf = (id = ''): string => (web.addressTops.includes(id) ? 'addresses' : id);
  return {
    top: [top?.kind, valuesIn(top?.meta ?? [])],
    members: allPrimitives(top ? [top] : []).map((one) => programOf(one) ?? 'address'),
    programs: own.map(described),
    addresses: Object.fromEntries(addresses.map((one) => [`${parameterOf(one, 'ip')}`, described(one)])),
    addressTops: web.addressTops.length,
    constraints: configuration.constraints
      .map((one) => {
        const ends =
          one.kind === 'order'
            ? [one.first, one.then]
            : one.kind === 'colocation'
              ? [one.dependent, one.primary, `${one.score}`]
              : [];
        return [constraintPurpose(one), ...ends.map((id) => nameOf(id))].join(' ');
      })
      .toSorted(),
  };
}

test('a new service has its definition, with no manual edits, also after its text has been loaded again', () =>
  fc.assert(
    fc.property(definitions, (definition) => {
      const text = printConfiguration(add(definition));
      const configuration = configured('load update file', emptyConfiguration, { readFile: () => text });
      const web = loaded(configuration, 'web');
      expect([web.stored, web.current]).toEqual([definition, definition]);
      expect(manualEdits(configuration, serviceNamed(configuration, 'web'), web)).toEqual([]);
      expect(text.match(/systole-def\w+=(?:"(?:[^"\\]|\\.)*"|\S+)/g)?.join()).not.toContain('hunter2');
    }),
    settings,
  ));

test('applying B after adding A equals adding B, and applying it again changes nothing', () =>
  fc.assert(
    fc.property(pairs, ([a, b]) => {
      const after = apply(add(a), b);
      expect(behaviorOf(after)).toEqual(behaviorOf(add(b)));
      expect(apply(after, b)).toBe(after);
      expect(apply(after, withoutSecrets(loaded(after, 'web').current))).toBe(after);
    }),
    settings,
  ));

test('setting B after adding A equals adding B', () =>
  fc.assert(
    fc.property(pairs, ([a, given]) => {
      // An address without a prefix keeps the one that it has.
      const b = {
        ...given,
        ...(given.ip && { ip: given.ip.map((ip) => a.ip?.find((old) => old.startsWith(`${ip}/`)) ?? ip) }),
      };
      const after = set(add(a), b);
      expect(behaviorOf(after)).toEqual(behaviorOf(add(b)));
      expect(set(after, b)).toBe(after);
    }),
    settings,
  ));

test('only the options that the table names restart a program', () =>
  fc.assert(
    fc.property(pairs, ([a, other]) => {
      const restarts = (key: OptionKey) =>
        serviceOptions[key].restarts === true || (serviceOptions[key].restarts && a.commands);
      const b = lawful(withOptions(other, a, optionKeys.filter(restarts)));
      const runtimeOf = (configuration: Configuration) =>
        allPrimitives(configuration.resources).map(({ id, agent, parameters }) => [id, agent, parameters]);
      expect(runtimeOf(apply(add(a), b))).toEqual(runtimeOf(add(a)));
    }),
    settings,
  ));

test('manual edits survive, and are listed', () =>
  fc.assert(
    fc.property(pairs, ([a, b]) => {
      const created = add(a);
      const ids = layoutOf(created, serviceNamed(created, 'web')).own.map(({ id }) => id);
      const script = ids.flatMap((id) => [`set ${id}.monitor.interval 7s`, `set ${id}.start.timeout 17min`]);
      const before = edited(configured([...script, 'location home web 50: n1'].join('\n'), created), (draft) => {
        for (const id of ['web', ...ids]) assign(draft, id, 'meta', 'migration-threshold', '9');
      });
      const after = apply(before, b);
      const web = serviceNamed(after, 'web');
      const { own, top } = layoutOf(after, web);
      const kept = own.filter(({ id }) => ids.includes(id));
      expect(kept).toHaveLength(Math.min(ids.length, own.length));
      for (const one of [top, ...kept]) expect(metaOf(one, 'migration-threshold')).toBe('9');
      for (const { operations } of kept) expect(operations.list.at(-1)?.interval).toBe('7s');
      // Only a change of the same option replaces the edit.
      expect(loaded(after, 'web').current['start-timeout'] === '17min').toBe(a['start-timeout'] === b['start-timeout']);
      expect(differingKeys(loaded(after, 'web').stored, b)).toEqual([]);
      expect(manualEdits(after, web, loaded(after, 'web'))).toEqual(
        expect.arrayContaining(['web migration-threshold: (none) → 9', 'location home was added']),
      );
    }),
    settings,
  ));

test('adopting a service changes none of its resources', async () => {
  const unstored = (configuration: Configuration): Configuration =>
    edited(configuration, (draft) => {
      for (const { id } of configuration.resources.flatMap(resourcesWithin))
        for (const name of [serviceDefinitionMetaName, serviceDefaultsMetaName])
          assign(draft, id, 'meta', name, undefined);
    });
  await fc.assert(
    fc.property(definitions, (given) => {
      const definition = withOptions(given, {}, ['fast-failover']);
      const before = unstored(add(definition));
      expect(apply(before, definition)).toBe(before);
      expect(apply(before, loaded(before, 'web').current)).toBe(before);
      // A job cannot have --fast-failover.
      const option = definition.schedule === undefined ? { 'fast-failover': '1s' } : { 'run-timeout': '7s' };
      const change = (one: Configuration): Configuration =>
        run(one, partialRequest('web', loaded(one, 'web').current, option));
      const after = change(before);
      expect(loaded(after, 'web').isStored).toBe(true);
      expect(behaviorOf(unstored(after))).toEqual(behaviorOf(unstored(change(add(definition)))));
      expect(manualEdits(after, serviceNamed(after, 'web'), loaded(after, 'web'))).toEqual([]);
    }),
    settings,
  );
});
