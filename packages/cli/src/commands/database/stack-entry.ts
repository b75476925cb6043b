/** A Redis or MariaDB database as an entry of a stack file. */
import type { Configuration } from '@systole/cib';
import { defined } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import type { Item } from '@systole/language/model/items';
import { readValues } from '@systole/language/model/values';
import type { DatabaseKind as Kind } from '@systole/procedures/database-task';
import { clusterMembers, type Database, databasesIn, isOn, withDatabase } from '@systole/services/databases/definition';
import { databaseKinds } from '@systole/services/databases/kinds';
import { databaseSetupOptions } from '../../options/database.ts';
import type { DatabaseKind, SetupValues } from './database-kind.ts';
import type { SetupOptions } from './request.ts';
import { matchDatabase } from './setup.ts';

/** The setup, and the commands that stop or move a service, write these. */
const isState = (key: string): boolean =>
  /^(?:config|bin|user|port|credentials|tls|strict|clone-max|target-role|is-managed|maintenance|systole-.*)$/u.test(
    key,
  );

const valuesOf = (item: Item): ReadonlyMap<string, string> =>
  new Map([
    ...readValues(item, 'parameters'),
    ...readValues(item, 'meta'),
    ...(item.kind === 'primitive' ? item.value.operations.list : []).map(
      ({ role, name, interval, timeout }) =>
        [`the ${[role, name].filter(Boolean).join(' ')} operation`, `${interval} ${timeout}`] as const,
    ),
  ]);

/** Compares the database with the one that the setup would create. */
function manualEdits(configuration: Configuration, database: Database & { address: object }): readonly string[] {
  const { kind, name, resource, address } = database;
  const parameters = {
    ...Object.fromEntries(Object.entries(database.parameters).filter(([key]) => isState(key))),
    ...databaseKinds[kind].parameters,
  };
  const [actual, model] = [
    configuration,
    withDatabase({ ...configuration, resources: [], constraints: [] }, { ...database, parameters }),
  ].map((one) => new Draft(one)) as [Draft, Draft];
  const ids = [name, resource, address.id];
  const edits = ids.flatMap((id) => {
    const [expected, found] = [valuesOf(model.need(id)), valuesOf(actual.need(id))];
    const keys = [...new Set([...expected.keys(), ...found.keys()])];
    return keys.filter((key) => !isState(key) && expected.get(key) !== found.get(key)).map((key) => `${key} of ${id}`);
  });
  const locations = configuration.constraints.filter(
    (one) =>
      one.kind === 'location' && ids.includes(one.resource ?? '') && !model.find(one.id) && !one.id.startsWith('cli-'),
  );
  return [...edits, ...locations.map(({ id }) => `the constraint ${id}`)].map((edit) => `a manual edit: ${edit}`);
}

/** Leaves out what the setup would choose by itself, so that the entry also fits machines with other names. */
function exportDatabase(
  configuration: Configuration,
  database: Database,
): { readonly values?: SetupValues; readonly omissions: readonly string[] } {
  const { kind, nodes, address, parameters } = database;
  if (address === undefined) return { omissions: ['it has no floating IP address'] };
  const [first, ...others] = nodes;
  const { config = '' } = parameters;
  const values = defined({
    ip: address.ip,
    nic: address.nic,
    ...(nodes.join() === clusterMembers(configuration).join() ? {} : { 'data-from': first, standby: others }),
    'server-config': kind !== 'redis' || /^(?:\/etc\/(redis|valkey)\/\1\.conf)?$/u.test(config) ? undefined : config,
    'no-tls': ('tls' in databaseKinds[kind].options && !isOn(database, 'tls')) || undefined,
    strict: isOn(database, 'strict') || undefined,
  });
  return { values, omissions: manualEdits(configuration, { ...database, address }) };
}

export function stackEntryOf(kind: Kind): DatabaseKind {
  const named = (configuration: Configuration, name: string): Database | undefined =>
    databasesIn(configuration, kind).find((one) => one.name === name);
  return {
    summary: `A ${databaseKinds[kind].title} primary with standbys.`,
    options: databaseSetupOptions[kind],
    problems: ({ standby, 'data-from': first }: SetupOptions) => ({
      standby: standby?.some((node) => node === first) === true ? 'must differ from data-from' : undefined,
    }),
    isRunningAs: (configuration, name) => named(configuration, name) !== undefined,
    match: (context, options, how) => matchDatabase(context, { ...how, kind, options, isDeclared: true }),
    export: (_context, configuration, name) => {
      const database = named(configuration, name);
      if (database === undefined) throw new Error(`${name} is no ${kind} database`);
      return Promise.resolve(exportDatabase(configuration, database));
    },
  };
}
