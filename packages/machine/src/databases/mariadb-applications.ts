/** Creates an application's database and its owner on the primary. */
import { hash } from 'node:crypto';
import { SystoleError } from '@systole/kernel';
import type { MariadbClient } from './mariadb-client.ts';
import type { Application } from './node-driver.ts';

/** What the server stores instead of a password. Sending this keeps the password out of the binary log. */
const nativeHash = (password: string): string => `*${hash('sha1', hash('sha1', password, 'buffer')).toUpperCase()}`;

/** An administrator can write to a standby too, which would then need a new copy. A demotion closes the session. */
const onlyOnPrimary = `EXECUTE IMMEDIATE IF(@@read_only, 'SIGNAL SQLSTATE ''45000'' SET MESSAGE_TEXT = ''the server is read-only''', 'DO 0')`;

/** An account is the cluster's if it has the generated password. It comes first, so that an interrupted attempt is recognized. */
export function provideApplication(server: MariadbClient, { name, password }: Application, file: string): boolean {
  const [account, stored] = [`'${name}'@'%'`, nativeHash(password)];
  const accounts = server.query(`SELECT authentication_string = '${stored}' FROM mysql.user WHERE user = '${name}'`);
  const hasDatabase = server.query('SHOW DATABASES').includes(name);
  if (accounts.length > 0 ? !accounts.includes('1') : hasDatabase)
    throw new SystoleError(
      'refused',
      `the ${accounts.length > 0 ? 'account' : 'database'} ${name} already exists, and was left unchanged; to use it, give the account ${name} the password in ${file}`,
    );
  if (hasDatabase) return false;
  // In a grant, an underscore would match any character.
  const grant = `GRANT ALL ON \`${name.replaceAll('_', String.raw`\_`)}\`.* TO ${account} IDENTIFIED BY PASSWORD '${stored}'`;
  server.query(`${onlyOnPrimary}; ${grant}; CREATE DATABASE \`${name}\``);
  return true;
}
