/**
 * Reads the certificate authorities that webhooks trust, for use inside the daemon. Webhooks run in a process of their
 * own, to which Node.js applies these variables at startup.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { getCACertificates } from 'node:tls';

/** The bundles of Debian, Red Hat and SUSE, and OpenSSL's default. */
const systemBundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const systemDirectory = '/etc/ssl/certs';
const certificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu;

/** As in OpenSSL, a location that cannot be read contributes no certificates. */
export async function trustedCertificates(environment: Readonly<Record<string, string>>): Promise<string[]> {
  const {
    SSL_CERT_FILE: bundle,
    SSL_CERT_DIR: directories = systemDirectory,
    NODE_EXTRA_CA_CERTS: extra,
  } = environment;
  const listed = await Promise.all(directories.split(':').map(filesIn));
  const paths = [bundle ?? systemBundles, extra ?? [], ...listed].flat();
  const found = [...getCACertificates('default')];
  for (const path of paths) found.push(...((await readFile(path, 'latin1').catch(() => '')).match(certificate) ?? []));
  return [...new Map(found.map((pem) => [pem.replaceAll(/\s/gu, ''), pem])).values()];
}

const filesIn = async (directory: string): Promise<readonly string[]> =>
  (await readdir(directory).catch(() => [])).map((name) => join(directory, name));
