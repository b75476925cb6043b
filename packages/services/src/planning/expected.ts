/** What the last step of a procedure compares its result with. */
import type { Configuration } from '@systole/cib';
import { type Difference, differences, withoutSecrets } from '../definition/differences.ts';
import { type Definition, type OptionKey, serviceOptions, withOptions } from '../definition/options.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { definitionOf } from '../definition/stored.ts';
import type { Planner } from './planner.ts';

export interface Expected {
  readonly service: string;
  /** The options that the command has named. Others may change meanwhile. */
  readonly keys: readonly OptionKey[];
  /** Their values, with secrets masked. */
  readonly definition: Definition;
}

/** A part of the input of any procedure. */
export interface Expecting {
  readonly expected?: Expected;
}

/** @param final The configuration that the procedure should leave. */
export function expecting(
  { isUpgraded }: Pick<Planner, 'isUpgraded'>,
  { name, named, storage }: ServiceRequest,
  final: Configuration,
): Expecting {
  const actual = definitionOf(final, name);
  // The cluster itself maintains the records of any service but a database.
  const isStable = (key: OptionKey): boolean => actual.database !== undefined || serviceOptions[key].isRecord !== true;
  const keys = [...named].filter(isStable).concat(storage ? 'data' : []);
  const definition = withOptions({}, withoutSecrets(actual), keys);
  return isUpgraded ? { expected: { service: name, keys, definition } } : {};
}

/** From the expected values to the actual ones. @throws SystoleError if there is no such service. */
export function unmetOptions(configuration: Configuration, expected: Expected): readonly Difference[] {
  const { service, keys, definition } = expected;
  return differences(definition, withOptions({}, withoutSecrets(definitionOf(configuration, service)), keys));
}
