/** Finds the errors in a server's configuration files that would keep it from starting or replicating again, without disturbing it. */
import { X509Certificate } from 'node:crypto';
import { join, resolve } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { readConfig } from './config-files.ts';
import { type LocalServer, query, runAs } from './local-server.ts';

/** Only libraries are loaded, but a command for a key's passphrase may wait for input. */
const timeoutMs = 20_000;

/**
 * To compute `shared_memory_size`, PostgreSQL 15 and later begin a start: they check the settings against each other, and load the
 * libraries and certificates. That locks the data directory, so it uses a directory of links. Version 14 only parses the files.
 */
const script = (options: string): string => `set -e
links=$(mktemp -d); trap 'rm -r "$links"' EXIT
ln -s "$2"/* "$links"; rm -f "$links/postmaster.pid"
[ "$(cat "$2/PG_VERSION")" -ge 15 ] && setting=shared_memory_size || setting=port
"$1" -C $setting ${options} -D "$links" -c data_directory="$links" -c config_file="$3" 2>&1 >/dev/null || echo 'exit code' $?`;

/** The settings file's errors, as PostgreSQL logs them. @param options The resource's `start_opt`. */
function settingErrors({ owner, bin, data, config }: LocalServer, options: string): readonly string[] {
  const output = runAs(owner, ['sh', '-c', script(options), 'sh', join(bin, 'postgres'), data, config], '', timeoutMs);
  if (!/^exit code \d+$/m.test(output)) return [];
  const lines = output.split('\n').map((line) => line.replace(/^.*?(?:LOG|FATAL|DETAIL|HINT): +/, ''));
  return [lines.slice(0, lines.length > 1 ? -1 : undefined).join('; ')];
}

const hbaQuery = `SELECT 'pg_hba.conf, line ' || line_number || ': ' || error FROM pg_hba_file_rules
  WHERE error IS NOT NULL AND type IS NULL`;

/** A server that does not answer cannot check the file, and a restart may fix it. */
function hbaErrors(server: LocalServer): readonly string[] {
  try {
    return query(server, hbaQuery).split('\n').filter(Boolean);
  } catch (error) {
    if (error instanceof SystoleError) return [];
    throw error;
  }
}

/** The object identifiers of Ed25519 and Ed448. Channel binding needs the digest of a certificate's signature, and these have none. */
const edDsaIds: ReadonlySet<string> = new Set(['1.3.101.112', '1.3.101.113']);

function certificateErrors(server: LocalServer): readonly string[] {
  const { owner, bin, data, config, isTlsRequired, connectionOptions } = server;
  if (!isTlsRequired || /channel_binding.*disable/.test(connectionOptions)) return [];
  const setting = (name: string): string =>
    runAs(owner, [join(bin, 'postgres'), '-C', name, '-D', data, '-c', `config_file=${config}`], '', timeoutMs);
  if (setting('ssl') !== 'on') return [];
  const path = resolve(data, setting('ssl_cert_file'));
  if (!edDsaIds.has(new X509Certificate(readConfig(server, path)).signatureAlgorithmOid)) return [];
  return [
    `replication cannot use ${path}, which is signed with Ed25519 or Ed448; use a certificate that is signed with RSA or ECDSA`,
  ];
}

/** The server must be running. */
export function startupErrors(server: LocalServer, options = ''): readonly string[] {
  const errors = settingErrors(server, options);
  return errors.length > 0 ? errors : [...hbaErrors(server), ...certificateErrors(server)];
}
