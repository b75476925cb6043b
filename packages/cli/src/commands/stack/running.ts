/** The cluster's services, as far as a stack file can describe them. */
import { type Configuration, dataNodeOf, type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import { declaredStorage } from '@systole/services/definition/effects';
import type { Definition } from '@systole/services/definition/options';
import { programsOf } from '@systole/services/definition/programs';
import { definitionOf } from '@systole/services/definition/stored';

export interface RunningService {
  readonly name: string;
  readonly parts: ServiceParts;
  /** It contains secrets. */
  readonly definition: Definition;
  /** The node to which its local data binds it, whether that data was declared or found. */
  readonly dataNode: string | undefined;
  /** An entry can describe it. */
  readonly isExpressible: boolean;
  /** A command has created or adopted all of it, so a file that omits it asks for its removal. */
  readonly isManaged: boolean;
}

export const runningServices = (configuration: Configuration): readonly RunningService[] =>
  servicesOfConfiguration(configuration).map((parts) => {
    const { name, isMarked, servers } = parts;
    const definition = definitionOf(configuration, name);
    const programs = definition.database === undefined ? programsOf(definition).length : 1;
    return {
      name,
      parts,
      definition,
      dataNode: dataNodeOf(configuration, name),
      isExpressible: programs > 0,
      isManaged: isMarked && programs > 0 && programs >= servers.length,
    };
  });

/** Whether a new service with this definition would be refused until it specifies where it keeps its data. */
export const lacksDataOption = (definition: Definition): boolean =>
  (definition.stateless ?? definition.data ?? definition.database) === undefined &&
  declaredStorage(definition) === undefined;

export const dataOptions = '"no-data: true", "local-data: true", "shared-data: true", or "data" with "disk"';

/**
 * The definition that adds the service again. Only local data is taken from what the nodes have found: the search can miss files, and
 * any other option would let the service fail over without them.
 */
export const definitionToRebuild = ({ definition, dataNode }: RunningService): Definition =>
  lacksDataOption(definition) && dataNode !== undefined ? { ...definition, 'local-data': true } : definition;
