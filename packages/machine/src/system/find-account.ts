/** Looks up a user or a group in every database that the machine uses, such as LDAP. */
import { type Account, type AccountDatabase, parseAccounts } from '@systole/linux/system/accounts';
import { type RunFailure, runFile } from './run-file.ts';

const exitNotFound = 2;

/** `key` is a name or an ID. Returns undefined if there is no such account. @throws if the lookup fails or times out. */
export async function findAccount(
  database: AccountDatabase,
  key: string,
  timeout = 30_000,
): Promise<Account | undefined> {
  try {
    return parseAccounts((await runFile('getent', [database, '--', key], { timeout })).stdout)[0];
  } catch (error) {
    if ((error as RunFailure).code === exitNotFound) return undefined;
    throw error;
  }
}
