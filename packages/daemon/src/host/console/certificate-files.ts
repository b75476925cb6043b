/**
 * Reads a certificate that is managed externally, for example by certbot, and validates it so that a bad one is never
 * served.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { SystoleError } from '@systole/kernel';
import type { Certificate } from './certificate.ts';

/** @throws SystoleError naming the file and the problem. */
export async function readCertificateFiles(
  paths: { readonly certificate: string; readonly key: string },
  now = Date.now(),
): Promise<Certificate> {
  const certificate = await readText(paths.certificate);
  const key = await readText(paths.key);
  const read = parsed(paths.certificate, 'certificate', () => new X509Certificate(certificate));
  const secret = parsed(paths.key, 'unencrypted private key', () => createPrivateKey(key));
  if (!read.checkPrivateKey(secret)) {
    throw new SystoleError('invalid', `the key in ${paths.key} does not match the certificate in ${paths.certificate}`);
  }
  if (Date.parse(read.validTo) < now) {
    throw new SystoleError('invalid', `the certificate in ${paths.certificate} expired on ${read.validTo}`);
  }
  return { certificate, key };
}

async function readText(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    throw new SystoleError('notFound', `cannot read ${path}: ${(error as Error).message}`, { cause: error });
  }
}

function parsed<T>(path: string, what: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new SystoleError('invalid', `${path} contains no ${what} in PEM format`, { cause: error });
  }
}
