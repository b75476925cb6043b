/** The cluster's services, as far as a stack file can describe them. */
import { type Configuration, type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import type { Definition } from '@systole/services/definition/options';
import { programsOf } from '@systole/services/definition/programs';
import { definitionOf } from '@systole/services/definition/stored';
import { databaseKindOf } from './databases.ts';

export interface RunningService {
  readonly name: string;
  readonly parts: ServiceParts;
  /** It contains secrets. */
  readonly definition: Definition;
  /** The key of its kind. */
  readonly database: string | undefined;
  /** An entry can describe it. */
  readonly isExpressible: boolean;
  /** A command has created or adopted all of it, so a file that omits it asks for its removal. */
  readonly isManaged: boolean;
}

export const runningServices = (configuration: Configuration): readonly RunningService[] =>
  servicesOfConfiguration(configuration).map((parts) => {
    const { name, isMarked, servers } = parts;
    const [definition, database] = [definitionOf(configuration, name), databaseKindOf(configuration, name)];
    const programs = database === undefined ? programsOf(definition).length : 1;
    return {
      name,
      parts,
      definition,
      database,
      isExpressible: programs > 0,
      isManaged: isMarked && programs > 0 && programs >= servers.length,
    };
  });
