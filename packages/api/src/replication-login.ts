/** How a PostgreSQL standby gets the replication password from the other node, without storing it in the CIB. */
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

export interface ReplicationLoginRequest {
  /** The ID of an `ocf:systole:pgsql` primitive. */
  readonly resource: string;
  /** The node whose login is wanted. */
  readonly node: string;
}

const name = Type.String({ maxLength: 1024 });

export const replicationLoginSchema = strictObject({ resource: name, node: name });

export interface ReplicationLogin {
  /** Absent if the node's `.pgpass` file has none. */
  readonly password?: string;
  /** The text of the node's `pg_hba.conf`; absent if its configuration cannot be read. */
  readonly hba?: string;
}
