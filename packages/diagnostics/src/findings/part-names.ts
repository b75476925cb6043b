/** What the resources that the `service` commands and `postgresql setup` have created are to their services, in the operator's terms. */
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import type { ResourceRow, ServicePart } from '@systole/api';
import { ResourceNames } from '@systole/api/resource-names';
import {
  allPrimitives,
  type Configuration,
  type Primitive,
  resourceIdOf,
  type ServiceParts,
  servicesOfConfiguration,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import { type Program, programOf } from './programs.ts';

type Parts = ReadonlyMap<string, ServicePart>;
type Entry = readonly [id: string, part: ServicePart];

const known = new WeakMap<Configuration, Parts>();

export function withPartNames(rows: readonly ResourceRow[], configuration: Configuration): readonly ResourceRow[] {
  const parts = partsIn(configuration);
  return rows.map((row) => {
    const partOf = parts.get(resourceIdOf(row.id));
    return partOf === undefined ? row : { ...row, partOf };
  });
}

/** For messages that are written without a status report. If several configurations have a resource, the last one names it. */
export const configuredNames = (...configurations: readonly Configuration[]): ResourceNames =>
  new ResourceNames(configurations.flatMap((one) => [...partsIn(one)]).map(([id, partOf]) => ({ id, partOf })));

function partsIn(configuration: Configuration): Parts {
  const cached = known.get(configuration);
  if (cached !== undefined) return cached;
  const primitives = new Map(allPrimitives(configuration.resources).map((one) => [one.id, one]));
  const databases = new Set(postgresqlPairs(configuration).map(({ id }) => id));
  const parts = new Map(
    servicesOfConfiguration(configuration).flatMap((service) =>
      isPostgresqlSetup(service, databases) ? postgresqlParts(service) : partsOf(service, primitives),
    ),
  );
  known.set(configuration, parts);
  return parts;
}

/** The IDs of a pair without service marks were written by the operator, and stay. */
function isPostgresqlSetup({ name, isMarked, servers }: ServiceParts, databases: ReadonlySet<string>): boolean {
  const [server = ''] = servers;
  return isMarked && servers.length === 1 && databases.has(server) && ['pgsql', `${name}-server`].includes(server);
}

const postgresqlParts = ({ name: service, servers, addresses }: ServiceParts): readonly Entry[] => [
  ...servers.map((id): Entry => [id, { service, kind: 'program', name: 'PostgreSQL' }]),
  ...addresses
    .filter(({ id }) => id === 'address' || id.replace(/\d+$/, '') === `${service}-ip`)
    .map(({ id, ip }): Entry => [id, { service, kind: 'address', name: addressName(ip, addresses.length) }]),
];

const addressName = (ip: string, count: number): string => (count === 1 ? 'address' : `address ${ip}`);

function partsOf(
  { name: service, servers, addresses, volume }: ServiceParts,
  primitives: ReadonlyMap<string, Primitive>,
): readonly Entry[] {
  const isGenerated = (id: string, suffix: string): boolean => id.replace(/\d+$/, '') === `${service}-${suffix}`;
  const entry = (id: string, kind: ServicePart['kind'], name: string | undefined) =>
    [id, { service, kind, ...defined({ name }) }] as const;
  const programs = servers.flatMap((id) => {
    const primitive = primitives.get(id);
    const program = primitive && isGenerated(id, 'server') ? programOf(primitive) : undefined;
    return program === undefined ? [] : [{ id, kind: program.kind, name: programName(program) }];
  });
  return [
    ...programs.map(({ id, kind, name }) => {
      if (servers.length === 1) return entry(id, 'program', kind === 'unit' && name !== service ? name : undefined);
      // Two commands may have the same interpreter.
      const isUnique = programs.filter((one) => one.name === name).length === 1;
      return entry(id, 'program', isUnique && name !== undefined ? name : id);
    }),
    ...addresses
      .filter(({ id }) => programs.length > 0 && isGenerated(id, 'ip'))
      .map(({ id, ip }) => entry(id, 'address', addressName(ip, addresses.length))),
    ...(volume === undefined ? [] : [entry(volume.primitive, 'data', 'data')]),
  ];
}

/** Of a command, only a plain first word is shown, because the rest may contain secrets. */
function programName({ kind, value }: Program): string | undefined {
  if (kind === 'unit') return value.replace(/\.service$/, '');
  return kind === 'compose' ? 'Compose project' : /^(?:[\w.+-]*\/)*([\w.+-]+)(?:\s|$)/.exec(value)?.[1];
}
