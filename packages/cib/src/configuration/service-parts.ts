/** What the resources that the `service` commands and the setup of a database have created are to their services, in the operator's terms. */
import { defined, sh } from '@systole/kernel';
import { traitsOf } from '@systole/ra/traits';
import type { Configuration } from '../model/configuration.ts';
import { type Primitive, type Resource, resourcesWithin } from '../model/resources.ts';
import { unconditionalValues } from '../options/read.ts';
import { constraintPurpose } from './constraint-purpose.ts';
import { namedResources } from './named-resources.ts';
import { allPrimitives } from './primitives.ts';
import {
  type ConstraintMeaning,
  type NamedRow,
  plainIds,
  ResourceNames,
  type ServicePart,
  type ServiceVerb,
} from './resource-names.ts';
import { type ServiceParts, servicesOfConfiguration } from './services.ts';
import { temporaryConstraint } from './temporary-constraints.ts';
import { promotionBanId, volumesOf } from './volumes.ts';

type Entry = readonly [id: string, part: ServicePart];

const knownRows = new WeakMap<Configuration, readonly NamedRow[]>();
const knownNames = new WeakMap<Configuration, ResourceNames>();

/** For messages that are written without a status report. If several configurations have a resource, the last one names it. */
export function configuredNames(configuration: Configuration, ...later: readonly Configuration[]): ResourceNames {
  if (later.length > 0) return new ResourceNames([configuration, ...later].flatMap(rowsIn));
  return knownNames.getOrInsertComputed(configuration, () => {
    const rows = rowsIn(configuration);
    return rows.length === 0 ? plainIds : new ResourceNames(rows, meaningsIn(configuration, new ResourceNames(rows)));
  });
}

const meaningsIn = (configuration: Configuration, names: ResourceNames): ReadonlyMap<string, ConstraintMeaning> =>
  new Map([
    ...configuration.constraints.flatMap((one) => {
      const { isBan } = temporaryConstraint(one.id) ?? {};
      const purpose = constraintPurpose(one);
      const meaning = isBan === undefined ? purpose : isBan ? 'ban' : 'move';
      return meaning !== undefined && namedResources(one).some((id) => names.isOfService(id))
        ? [[one.id, meaning] as const]
        : [];
    }),
    ...volumesOf(configuration).flatMap((volume) =>
      (['sole-copy', 'forced-copy'] as const).map((purpose) => [promotionBanId(volume, purpose), purpose] as const),
    ),
  ]);

/** The shell command that applies a verb to a resource: `systole service move web n2`, or `systole resource move www n2`. */
export const commandFor = (names: ResourceNames, verb: ServiceVerb, id: string, ...args: readonly string[]): string =>
  ['systole', ...names.command(verb, id), ...args].map((word) => sh`${word}`).join(' ');

/** The command that shows the events of a resource, or of its whole service. */
export const historyCommand = (names: ResourceNames, id: string): string =>
  sh`systole history ${names.isOfService(id) ? 'service' : 'resource'} ${names.serviceOf(id)}`;

const rowsIn = (configuration: Configuration): readonly NamedRow[] =>
  knownRows.getOrInsertComputed(configuration, () => {
    const primitives = new Map(allPrimitives(configuration.resources).map((one) => [one.id, one]));
    const parts = new Map(servicesOfConfiguration(configuration).flatMap((service) => partsOf(service, primitives)));
    return configuration.resources.flatMap((top) => rowsOf(top, parts));
  });

function rowsOf(top: Resource, parts: ReadonlyMap<string, ServicePart>): readonly NamedRow[] {
  const inside = resourcesWithin(top);
  const group = inside.find((one) => one !== top && one.kind === 'group')?.id;
  return inside.flatMap(({ id }) => {
    const partOf = parts.get(id);
    return partOf === undefined
      ? []
      : { id, partOf, ...defined({ within: id === top.id ? undefined : top.id, group }) };
  });
}

function partsOf(
  { name: service, isMarked, servers, addresses, readAddress, volume }: ServiceParts,
  primitives: ReadonlyMap<string, Primitive>,
): readonly Entry[] {
  const isGenerated = (id: string, suffix: string): boolean => id.replace(/\d+$/, '') === `${service}-${suffix}`;
  const entry = (id: string, kind: ServicePart['kind'], name: string | undefined): Entry => [
    id,
    { service, kind, ...defined({ name }) },
  ];
  const own = servers.flatMap((id) => primitives.get(id) ?? []);
  // The IDs of a database without service marks were written by the operator, and stay.
  const database = isMarked && own.length === 1 ? traitsOf(own[0]?.agent).database?.title : undefined;
  // A setup without `--name` may call the server after its agent, and the address `address`.
  const programs = own.flatMap((primitive) => {
    const { id } = primitive;
    const program = programOf(primitive);
    const isNamed =
      isGenerated(id, 'server') ||
      isGenerated(id, 'containers') ||
      (isMarked && id === service) ||
      (database !== undefined && id === primitive.agent?.type);
    return isNamed && (isMarked || program.kind !== 'agent') ? { id, ...program } : [];
  });
  const isOwnAddress = (id: string): boolean => isGenerated(id, 'ip') || (database !== undefined && id === 'address');
  return [
    ...programs.map(({ id, kind, name }, index) => {
      if (database !== undefined)
        return entry(id, 'program', database.toLowerCase() === service ? undefined : database);
      if (servers.length === 1) return entry(id, 'program', kind === 'unit' && name !== service ? name : undefined);
      // Two commands may have the same interpreter.
      const isUnique = programs.filter((one) => one.name === name).length === 1;
      return entry(id, 'program', isUnique && name !== undefined ? name : `command ${index + 1}`);
    }),
    ...addresses
      .filter(({ id }) => programs.length > 0 && isOwnAddress(id))
      .map(({ id, ip }) => entry(id, 'address', addresses.length === 1 ? 'address' : `address ${ip}`)),
    ...(readAddress === undefined ? [] : [entry(readAddress.id, 'address', 'read address')]),
    ...(volume === undefined ? [] : [entry(volume.primitive, 'data', 'data')]),
  ];
}

/** Of a command, only a plain first word is shown, because the rest may contain secrets. */
function programOf({ agent, parameters }: Primitive): {
  readonly kind: 'unit' | 'command' | 'agent';
  readonly name: string | undefined;
} {
  const { class: kind, type = '' } = agent ?? {};
  const { feature } = traitsOf(agent);
  if (kind === 'systemd' || kind === 'service') return { kind: 'unit', name: type.replace(/\.service$/, '') };
  if (feature === 'compose') return { kind: 'command', name: 'Compose project' };
  if (feature !== 'command') return { kind: 'agent', name: type };
  const command = unconditionalValues(parameters).get('command') ?? '';
  return { kind: 'command', name: /^(?:[\w.+-]*\/)*([\w.+-]+)(?:\s|$)/.exec(command)?.[1] };
}
