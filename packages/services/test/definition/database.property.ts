/** The properties of definitions hold for databases, and those of a setup without a stored definition are adopted unchanged. */
import {
  allPrimitives,
  type Configuration,
  constraintPurpose,
  emptyConfiguration,
  unconditionalValues,
  writtenWords,
} from '@systole/cib';
import { printConfiguration } from '@systole/language/session';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { type DatabaseName, databaseNames, hasOption, postgresqlPaths } from '../../src/databases/kinds.ts';
import { parametersOf } from '../../src/definition/database-layout.ts';
import { withNewService } from '../../src/definition/apply.ts';
import { stagesOf } from '../../src/definition/change-plan.ts';
import { manualEdits } from '../../src/definition/manual-edits.ts';
import { type Definition, keysOf, mapOptions } from '../../src/definition/options.ts';
import { newRequest, partialRequest, wholeRequest } from '../../src/definition/request.ts';
import { parseDefinition } from '../../src/definition/validation.ts';
import { serviceNamed } from '../../src/parts.ts';
import { loaded } from './support.ts';

const settings = { seed: 135, numRuns: 60 };
const cluster = configured('node n1\nnode n2\nnode n3', emptyConfiguration);

const installations = {
  postgresql: { ...postgresqlPaths('15/main'), pgdata: '/var/lib/postgresql/15/main' },
  mariadb: { port: '3306', credentials: '/etc/systole/databases/db-server' },
  redis: { config: '/etc/redis/redis.conf', credentials: '/etc/systole/databases/db-server' },
};

const maybe = <Value>(...values: readonly Value[]) => fc.constantFrom(undefined, ...values);

const definitionsOf = (database: DatabaseName): fc.Arbitrary<Definition> =>
  fc
    .record({
      nodes: fc.shuffledSubarray(['n1', 'n2', 'n3'], { minLength: 2 }),
      ip: fc.constantFrom(['10.0.0.100/24'], ['10.0.0.100/16'], ['10.0.0.100/24', 'fd00::100/64']),
      nic: maybe('eth0'),
      tls: maybe(true, false),
      strict: maybe(true, false),
      allow: fc.constantFrom(['samenet'], ['10.1.0.0/24', '10.2.0.0/24']),
      databases: maybe(['shop'], ['shop', 'wiki']),
      'read-ip': maybe('10.0.0.101/24', '10.0.0.102'),
      settings: maybe<Definition['settings']>({ timeout: '5' }, { timeout: '', masked_secret: `it's "a" b` }),
      check: maybe('tcp://localhost:5432'),
      'start-timeout': maybe('3min'),
      'stop-timeout': maybe('10min'),
      'standby-files': maybe([], ['/etc/a']),
    })
    .map(({ nodes: [first, ...standby], ...options }) => {
      const given = { database, 'data-from': first, standby, ...options } as Definition;
      const { definition, problems } = parseDefinition(
        mapOptions((key) => (hasOption(database, key) ? given[key] : undefined)),
      );
      expect(problems).toEqual([]);
      return definition;
    });

const pairs = fc.constantFrom(...databaseNames).chain((kind) => fc.tuple(definitionsOf(kind), definitionsOf(kind)));

const add = (definition: Definition): Configuration =>
  withNewService(
    cluster,
    { ...newRequest('db', definition), installation: installations[definition.database ?? 'redis'] },
    [],
  );

const apply = (before: Configuration, definition: Definition, name = 'db'): Configuration =>
  stagesOf(before, wholeRequest(name, loaded(before, name), definition), []).final;

function set(before: Configuration, definition: Definition): Configuration {
  const { current } = loaded(before, 'db');
  const removals = keysOf(current).flatMap((key) => (definition[key] === undefined ? { key } : []));
  const dropped = Object.keys(current.settings ?? {}).filter((name) => definition.settings?.[name] === undefined);
  const all = [...removals, ...dropped.map((value) => ({ key: 'settings' as const, value }))];
  return stagesOf(before, partialRequest('db', current, definition, all), []).final;
}

const editsOf = (configuration: Configuration, name = 'db'): readonly string[] =>
  manualEdits(configuration, serviceNamed(configuration, name), { ...loaded(configuration, name), isStored: true });

/** Without the IDs of constraints, and the order of sets, which depend on the history. */
function behaviorOf(configuration: Configuration) {
  const { addressTops, readAddress } = serviceNamed(configuration, 'db');
  const unordered = (values: Iterable<readonly [string, string]>) =>
    Object.fromEntries([...values].map(([name, value]) => [name, writtenWords(value).toSorted()]));
  const nameOf = (id = ''): string => (addressTops.includes(id) ? 'addresses' : id);
  return {
    clone: unordered(unconditionalValues(configuration.resources.find(({ id }) => id === 'db')?.meta ?? [])),
    primitives: allPrimitives(configuration.resources)
      .toSorted((a, b) => Number(a.id === readAddress?.id) - Number(b.id === readAddress?.id))
      .map(({ id, agent, parameters, meta, operations }) => [
        id,
        agent,
        unordered(unconditionalValues(parameters)),
        unordered(unconditionalValues(meta)),
        operations.list.map(({ name, role, interval, timeout }) => [name, role, interval, timeout]),
      ]),
    constraints: configuration.constraints
      .map((one) => {
        const ends =
          one.kind === 'location'
            ? one.rules[0]?.expressions.map((each) => (each.type === 'attribute' ? each.value : '')).toSorted()
            : one.kind === 'order'
              ? [one.first, one.firstAction, nameOf(one.then), one.thenAction]
              : one.kind === 'colocation' && [nameOf(one.dependent), one.primary, one.primaryRole];
        return JSON.stringify([constraintPurpose(one), ends]);
      })
      .toSorted(),
  };
}

test('a new database has its definition, with no manual edits, also after its text has been loaded again', () =>
  fc.assert(
    fc.property(pairs, ([definition]) => {
      const text = printConfiguration(add(definition));
      const configuration = configured('load update file', emptyConfiguration, { readFile: () => text });
      const { stored, current, isStored } = loaded(configuration, 'db');
      expect([stored, current, isStored]).toEqual([definition, definition, true]);
      expect(editsOf(configuration)).toEqual([]);
    }),
    settings,
  ));

test.for([
  ['applying', apply],
  ['setting', set],
] as const)('%s B after adding A equals adding B, and repeating it changes nothing', ([, change]) =>
  fc.assert(
    fc.property(pairs, ([a, b]) => {
      const after = change(add(a), b);
      expect(behaviorOf(after)).toEqual(behaviorOf(add(b)));
      expect(change(after, b)).toBe(after);
    }),
    settings,
  ),
);

describe('a database without a stored definition', () => {
  const address = (id: string, clone: string): string => `
    primitive ${id} ocf:systole:vip params ip=10.0.0.100 op monitor interval=10s timeout=20s meta allow-duplicates=false
    colocation ${id}-with-primary inf: ${id} ${clone}:Promoted
    order demote-then-${id}-stop Optional: ${clone}:demote ${id}:stop symmetrical=false`;
  const monitors = (one: number, promoted: number): string =>
    `op monitor interval=3s timeout=${one}s op monitor interval=2s role=Promoted timeout=${promoted}s`;
  const clone = (name: string): string => `
    clone ${name} ${name}-server meta promotable=true notify=true promoted-max=1 interleave=true priority=10 allow-duplicates=false clone-max=2
    location ${name}-nodes ${name} resource-discovery=never rule -inf: #uname ne n1 and #uname ne n2${address(`${name}-ip`, name)}`;
  const setups = [
    [
      'database',
      { database: 'postgresql', cluster: '15/second', tls: false },
      `primitive pgsql ocf:systole:pgsql params pgctl=/usr/lib/postgresql/15/bin/pg_ctl pgdata=/srv/second config=/etc/postgresql/15/second/postgresql.conf socketdir=/run/postgresql logfile=/var/log/postgresql/postgresql-15-second.log repuser=replicator node_list="n1 n2" master_ip=10.0.0.100 pgport=5433 require_tls=false strict_sync=false op start timeout=60s op stop timeout=60s op promote timeout=1h op demote timeout=60s op notify timeout=60s ${monitors(60, 60)}
      clone database pgsql meta promotable=true notify=true promoted-max=1 clone-max=2 priority=10 self-healing=true allow-duplicates=false standby-files=/etc/postgresql/15/second
      location database-not-on-n3 database resource-discovery=never -inf: n3${address('address', 'database')}`,
    ],
    [
      'mariadb',
      { database: 'mariadb', strict: true },
      `primitive mariadb-server ocf:systole:mariadb params port=3306 credentials=/etc/systole/databases/mariadb-server strict=true meta standby-files=/etc/mysql/mariadb.conf.d op start timeout=120s op stop timeout=300s op promote timeout=60s op demote timeout=60s op notify timeout=30s ${monitors(60, 30)}${clone('mariadb')}
      order promote-then-mariadb-ip Mandatory: mariadb:promote mariadb-ip:start symmetrical=false`,
    ],
    [
      'redis',
      { database: 'redis' },
      `primitive redis-server ocf:systole:redis params config=/etc/redis/redis.conf appendonly=true credentials=/etc/systole/databases/redis-server tls=true meta standby-files=/etc/redis/redis.conf op start timeout=60s op stop timeout=120s op promote timeout=30s op demote timeout=60s op notify timeout=30s ${monitors(30, 30)}${clone('redis')}`,
    ],
  ] as const;
  const common = { ip: ['10.0.0.100'], 'data-from': 'n1', standby: ['n2'] };

  test.for(setups)('%s has the options of its setup, and matches them', ([name, options, text]) => {
    const before = configured(text, cluster);
    expect(loaded(before, name).current).toEqual({ ...common, ...options });
    expect(editsOf(before, name)).toEqual([]);
    expect(apply(before, { ...common, ...options }, name)).toBe(before);
  });

  test.for(setups)(
    '%s keeps its IDs, its parameters and its manual edits when it gets a standby',
    ([name, options, text]) => {
      const before = configured(text.replace('op start timeout=', 'op start timeout=1'), cluster);
      const after = apply(before, { ...common, ...options, standby: ['n2', 'n3'] }, name);
      const runtimeOf = ({ resources }: Configuration) =>
        allPrimitives(resources).map((one) => [one.id, { ...parametersOf(one), node_list: '' }, one.operations]);
      expect(runtimeOf(after)).toEqual(runtimeOf(before));
      expect(loaded(after, name)).toMatchObject({ isStored: true, stored: { ...options, standby: ['n2', 'n3'] } });
      expect(after.constraints.filter(({ kind }) => kind === 'location').map(({ id }) => id)).toEqual([
        `${name}-nodes`,
      ]);
      expect(editsOf(after, name)).toEqual([expect.stringContaining('--start-timeout')]);
    },
  );
});

test('a kind refuses the options of the others', () => {
  const { problems } = parseDefinition({ database: 'redis', ip: '10.0.0.1', allow: 'samenet', units: 'a' });
  expect(problems.map(({ text }) => text)).toEqual(['database contradicts units', 'allow does not apply to Redis']);
});
