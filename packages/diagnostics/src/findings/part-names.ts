/** What the resources that the `service` commands have created are to their services, in the operator's terms. */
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

const known = new WeakMap<Configuration, Parts>();

export function withPartNames(rows: readonly ResourceRow[], configuration: Configuration): readonly ResourceRow[] {
  const parts = partsIn(configuration);
  return rows.map((row) => {
    const partOf = parts.get(resourceIdOf(row.id));
    return partOf === undefined ? row : { ...row, partOf };
  });
}

/** For messages that are written without a status report. */
export const configuredNames = (configuration: Configuration): ResourceNames =>
  new ResourceNames([...partsIn(configuration)].map(([id, partOf]) => ({ id, partOf })));

function partsIn(configuration: Configuration): Parts {
  const cached = known.get(configuration);
  if (cached !== undefined) return cached;
  const primitives = new Map(allPrimitives(configuration.resources).map((one) => [one.id, one]));
  const parts = new Map(servicesOfConfiguration(configuration).flatMap((service) => partsOf(service, primitives)));
  known.set(configuration, parts);
  return parts;
}

function partsOf(
  { name: service, servers, addresses, volume }: ServiceParts,
  primitives: ReadonlyMap<string, Primitive>,
): readonly (readonly [id: string, part: ServicePart])[] {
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
      .map(({ id, ip }) => entry(id, 'address', addresses.length === 1 ? 'address' : `address ${ip}`)),
    ...(volume === undefined ? [] : [entry(volume.primitive, 'data', 'data')]),
  ];
}

/** Of a command, only a plain first word is shown, because the rest may contain secrets. */
function programName({ kind, value }: Program): string | undefined {
  if (kind === 'unit') return value.replace(/\.service$/, '');
  return kind === 'compose' ? 'Compose project' : /^(?:[\w.+-]*\/)*([\w.+-]+)(?:\s|$)/.exec(value)?.[1];
}
