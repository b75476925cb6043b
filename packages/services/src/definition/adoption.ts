/**
 * Reads a definition from the resources of a service. That adopts a service without a stored definition, and tells which manual edits
 * an option can express.
 */
import {
  type Configuration,
  type Constraint,
  constraintPurpose,
  parseBoolean,
  type Primitive,
  type Resource,
  type ServiceParts,
} from '@systole/cib';
import { programOf } from '@systole/diagnostics/findings/programs';
import { defined } from '@systole/kernel';
import { databaseOf, nodesIn, withNodes } from './database-layout.ts';
import { defaultTimeoutMs, type Defaults } from './defaults.ts';
import { declarationKeys, readValues, valuesOf } from './effects.ts';
import { type Layout, layoutOf, metaOf, parameterOf, timeoutOf } from './layout.ts';
import { type Definition, withOptions } from './options.ts';
import { withPrograms } from './programs.ts';

export const isPromotable = ({ containers }: Layout): boolean =>
  containers.some((one) => parseBoolean(metaOf(one, 'promotable') ?? '') === true);

/** The constraints of `--with`. */
export const companionOf = ({ constraints }: Configuration, { name }: ServiceParts): readonly Constraint[] =>
  constraints.filter(
    (one) =>
      ((one.kind === 'colocation' && one.dependent === name) || (one.kind === 'order' && one.then === name)) &&
      constraintPurpose(one) === 'with',
  );

const listOf = (all: readonly string[]): readonly string[] | undefined => (all.length === 0 ? undefined : all);

/** The options that the resources amount to. A default cannot be told from a value that the operator has chosen, so it is included. */
export function readOptions(configuration: Configuration, service: ServiceParts): Definition {
  const layout = layoutOf(configuration, service);
  const { volume, addresses, readAddress, needs, isCloned } = service;
  const withPrefix = (ip: string, resource: Resource | undefined): string =>
    [ip, Number(parameterOf(resource, 'cidr_netmask')) || []].flat().join('/');
  const structure = defined({
    ip: listOf(addresses.map(({ ip }, index) => withPrefix(ip, layout.addresses[index]))),
    'read-ip':
      readAddress &&
      withPrefix(
        readAddress.ip,
        configuration.resources.find(({ id }) => id === readAddress.id),
      ),
    stateless: (isCloned && !isPromotable(layout)) || undefined,
    needs: listOf([...new Set(needs.flatMap((one) => (one.isSetting ? one.service : [])))]),
    with: companionOf(configuration, service).some(({ kind }) => kind === 'colocation')
      ? needs.find(({ isWith }) => isWith)?.service
      : undefined,
    data: listOf(volume?.directories ?? []),
    disk: volume?.copies.map(({ node, disk }) => `${node}=${disk}`),
    encrypt: volume && (volume.encrypt ?? false),
    strict: volume && (volume.strict ?? false),
  });
  const programs = layout.own.flatMap((one) => programOf(one) ?? []);
  const database = databaseOf(layout);
  const ofDatabase = database && withNodes({ database }, nodesIn(configuration, database, layout));
  return withoutDeclarations(withPrograms({ ...readValues(layout), ...structure, ...ofDatabase }, programs), service);
}

/** A volume replaces whatever was declared about the data. */
export const withoutDeclarations = (definition: Definition, { volume }: ServiceParts): Definition =>
  volume === undefined ? definition : withOptions(definition, {}, [...declarationKeys, 'data-from']);

/**
 * The values of a program that came from a survey, as far as the resources show it. An option explains the timeouts of all programs or
 * of none, and gives its files to only one. A survey lists a unit's own file, and the files that differ.
 */
export function guessedDefaults(layout: Layout, primitive: Primitive): Defaults {
  const options = readValues(layout);
  const timeout = (action: 'start' | 'stop'): number | undefined => {
    const isWritten = (one: Primitive): boolean =>
      valuesOf(options, { kind: programOf(one)?.kind ?? 'server' }).timeouts[action] === timeoutOf(one, action);
    const ms = timeoutOf(primitive, action);
    return layout.own.every(isWritten) || ms === defaultTimeoutMs ? undefined : ms;
  };
  const isSurveyed = layout.own.some((one) => {
    const files = metaOf(one, 'standby-files')?.split(' ');
    const hasUnitFile = files?.some((path) => path.endsWith(`/${programOf(one)?.value}`));
    return files !== undefined && (one !== layout.main || hasUnitFile || metaOf(one, 'standby-files-exclude'));
  });
  return defined({
    start: timeout('start'),
    stop: timeout('stop'),
    ...(isSurveyed && {
      files: metaOf(primitive, 'standby-files'),
      excluded: metaOf(primitive, 'standby-files-exclude'),
    }),
  });
}
