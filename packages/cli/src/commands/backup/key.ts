/** `systole backup-key`: creates the key of the services' backups, gives it to every member, and writes the operator's copy. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { factByNode, nodeFacts } from '@systole/cib';
import { listed, SystoleError } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import {
  type BackupKey,
  formatKey,
  keyFilePath,
  keyId,
  newKey,
  parseS3Login,
  readKey,
} from '@systole/machine/backups/key-file';
import { needRoot } from '@systole/machine/postgresql/local-server';
import { refused } from '@systole/procedures/run';
import { backupTargets } from '@systole/services/backups/targets';
import { backupKeyOptions } from '../../options/root.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import { readBytes } from '../../shell/compressed-file.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { until } from '../../shell/until.ts';

const spreadMs = 30_000;
const pollMs = 300;

/** A second key would lock the cluster out of its backups. */
async function currentKey({ client }: Context): Promise<BackupKey> {
  const cib = await client.cib();
  const own = existsSync(keyFilePath) ? readKey() : undefined;
  const [newer] =
    [...factByNode(cib, nodeFacts.backupKey)].find(([, revision]) => revision > (own?.revision ?? -1)) ?? [];
  if (newer !== undefined) throw refused(`this node has not received the backup key of ${newer} yet; try again`);
  if (own === undefined && backupTargets(cib.configuration).length > 0)
    throw refused(`no node that is online has the backup key; copy the file that you have saved to ${keyFilePath}`);
  return own ?? newKey();
}

function withLogin(key: BackupKey, path: string | undefined): BackupKey {
  if (path === undefined) return key;
  const s3 = parseS3Login(Buffer.from(readBytes(path)).toString(), path);
  if (s3 !== undefined) return { ...key, s3 };
  throw new SystoleError(
    'invalid',
    `${path} must contain the lines "aws_access_key_id = ID" and "aws_secret_access_key = SECRET"`,
  );
}

export async function backupKey(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, backupKeyOptions, { allowPositionals: true });
  const [file, extra] = positionals;
  if (file === undefined || extra !== undefined) throw new UsageError('backup-key: expected one file to write');
  if (dirname(resolve(file)) === dirname(keyFilePath))
    throw new UsageError(`backup-key: ${file} is your own copy, so choose a path outside ${dirname(keyFilePath)}`);
  needRoot();
  const current = await currentKey(context);
  const wanted = withLogin(current, values['s3-credentials']);
  const isChanged = current.revision === 0 || formatKey(wanted) !== formatKey(current);
  const key = isChanged
    ? { ...wanted, revision: Math.max(current.revision + 1, Math.floor(Date.now() / 1000)) }
    : current;
  if (existsSync(file) && readFileSync(file).length > 0 && keyId(readKey(file)) !== keyId(key))
    throw refused(
      `${file} has another backup key, and is not overwritten; to use that key, copy the file to ${keyFilePath}`,
    );
  if (context.options.isDryRun)
    return context.answer({ file, isDryRun: true }, `would write the backup key to ${file}`);
  // The operator's copy comes first, so that no key is in use without one.
  await replaceFile(file, formatKey(key), 0o600);
  if (isChanged) await replaceFile(keyFilePath, formatKey(key), 0o600);
  await context.client.reloadBackupKey();
  let lacking: readonly string[] = [];
  await until({ what: 'the other nodes', timeoutMs: spreadMs, pollMs }, async () => {
    const cib = await context.client.cib();
    const revisions = factByNode(cib, nodeFacts.backupKey);
    const members = cib.status.nodes.filter(({ inCluster, isRemote }) => inCluster === 'true' && isRemote !== true);
    lacking = members.map(({ id, name = id }) => name).filter((node) => revisions.get(node) !== key.revision);
    return lacking.length === 0;
  });
  if (lacking.length > 0)
    throw new SystoleError(
      'timedOut',
      `${file} was written, but the key has not reached ${listed(lacking)}; see: systole history events`,
    );
  context.answer(
    { file, changed: isChanged },
    `Every node that is online has the backup key.\nMove ${file} to a safe place outside the cluster: no backup can be restored without it.`,
  );
}
