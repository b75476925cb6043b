/** Creates an application's database and its owner on the primary. */
import { SystoleError } from '@systole/kernel';
import { type LocalServer, query } from './local-server.ts';
import { hasPassword, identifier, scramVerifier } from './replication-user.ts';

/** A role is the cluster's if it has the generated password. It comes first, so that an interrupted attempt is recognized. */
export function provideApplication(
  server: LocalServer,
  { name, password }: { readonly name: string; readonly password: string },
  file: string,
): boolean {
  const exists = (statement: string): boolean => query(server, statement).split('\n').includes(name);
  const [hasRole, hasDatabase] = [exists('SELECT rolname FROM pg_roles'), exists('SELECT datname FROM pg_database')];
  if (hasRole ? !hasPassword(server, name, password) : hasDatabase)
    throw new SystoleError(
      'refused',
      `the ${hasRole ? 'role' : 'database'} ${name} already exists, and was left unchanged; to use it, give the role ${name} the password in ${file}`,
    );
  // The commits wait for the standby, so that a failover keeps what the applications have been told exists.
  if (!hasRole) query(server, `CREATE ROLE ${identifier(name)} LOGIN PASSWORD '${scramVerifier(password)}'`);
  if (!hasDatabase) query(server, `CREATE DATABASE ${identifier(name)} OWNER ${identifier(name)}`);
  return !hasDatabase;
}
