/** A database service, with the primitive that runs its servers. */
import type { Configuration } from '@systole/cib';
import { invariant } from '@systole/kernel';
import type { Definition } from './options.ts';
import { loadService } from './stored.ts';
import { serviceNamed } from '../parts.ts';
import type { DatabaseName, Parameters } from '../databases/kinds.ts';

export interface Database {
  readonly kind: DatabaseName;
  readonly name: string;
  /** The ID of its primitive. */
  readonly resource: string;
  readonly parameters: Parameters;
  readonly definition: Definition;
}

export function databaseNamed(configuration: Configuration, name: string): Database {
  const { current: definition, facts } = loadService(configuration, serviceNamed(configuration, name));
  invariant(definition.database !== undefined && facts.database !== undefined, 'the service is a database');
  return {
    kind: definition.database,
    name,
    resource: facts.checked ?? '',
    parameters: facts.database.found,
    definition,
  };
}
