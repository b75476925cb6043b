/** The setup of each kind of database. A new kind that uses the replication core needs no entry. */
import type { DatabaseName } from '../databases/kinds.ts';
import { coreSetup } from './database-setup-core.ts';
import { postgresqlSetup } from './database-setup-postgresql.ts';
import type { Setup } from './database-setup.ts';

const own: Partial<Record<DatabaseName, Setup>> = { postgresql: postgresqlSetup };

export const setupOf = (kind: DatabaseName): Setup => own[kind] ?? coreSetup;
