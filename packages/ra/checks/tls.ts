/** The TLS options of a check. */
import { readFile } from 'node:fs/promises';
import { type ConnectionOptions, createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { Check } from './check-line.ts';

/** A context costs more than the handshake. There is one for each set of certificates, so only renewals reach the limit. */
const contextsMax = 100;
const contexts = new Map<string, SecureContext>();
/** Checks share the read of a file, so that one on hung storage occupies only one thread. */
const reads = new Map<string, Promise<string>>();

const read = async (path: string | undefined): Promise<string | undefined> =>
  path === undefined
    ? undefined
    : await reads.getOrInsertComputed(path, () => readFile(path, 'utf8').finally(() => reads.delete(path)));

/**
 * Certificates are not verified by default, because the check is about availability. The files are read for every
 * check, because certificates get renewed. @throws if they cannot be read within the check's timeout.
 */
export async function tlsOptions(
  { options, timeoutMs }: Check,
  protocol: SecureContextOptions = {},
): Promise<ConnectionOptions> {
  const { sni, verify } = options;
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => reject(new Error('reading the certificates does not finish; check the storage')),
    timeoutMs,
  );
  const files = Promise.all([read(options['ca']), read(options['cert']), read(options['key'])]);
  const [ca, cert, key] = await Promise.race([files, late]).finally(() => clearTimeout(timer));
  const settings = { ...protocol, ca, cert, key };
  if (contexts.size > contextsMax) contexts.clear();
  return {
    rejectUnauthorized: verify === 'yes',
    ...(sni !== undefined && { servername: sni }),
    secureContext: contexts.getOrInsertComputed(JSON.stringify(settings), () => createSecureContext(settings)),
  };
}
