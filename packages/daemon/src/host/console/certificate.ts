/**
 * The TLS certificate of this node, unless the configuration file names one. It is signed by a certificate authority
 * that all nodes share. The `openssl` program does the X.509 work.
 */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  X509Certificate,
} from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { existsBounded } from '@systole/linux/system/bounded-files';
import { replaceFile } from '@systole/linux/system/replace-file';
import { runFile } from '@systole/machine/system/run-file';
import { tokenDigest } from './derived-secrets.ts';

const authorityDays = 3650;
/** Browsers reject certificates with a much longer validity. */
const certificateDays = 365;
/** A certificate is renewed when it has less time left than this. */
const renewBeforeMs = 30 * 86_400_000;
const opensslTimeoutMs = 20_000;

export interface Certificate {
  /** In PEM, like the key. */
  readonly certificate: string;
  readonly key: string;
  /** The certificate of the signing authority. Absent if the configuration file names the certificate. */
  readonly authority?: string;
}

/** The subject of a certificate. */
export interface Holder {
  readonly cluster: string;
  readonly node: string;
  /** The host names and IP addresses under which the node is reached. */
  readonly names: readonly string[];
}

/** Returns the stored certificate, or issues a new one if it is missing, expires soon or lacks a name. */
export async function ensureCertificate(
  directory: string,
  holder: Holder,
  makeAuthorityKey: () => Promise<KeyObject>,
  now = Date.now(),
): Promise<Certificate & { readonly authority: string }> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const authority = await ensureAuthority(directory, holder.cluster, makeAuthorityKey, now);
  const place = { certificate: join(directory, 'certificate.pem'), key: join(directory, 'key.pem') };
  const existing = await readPair(place.certificate, place.key);
  if (existing !== undefined && isGood(existing.certificate, authority.certificate, holder, now)) {
    return { ...existing, authority: authority.certificate };
  }
  const made = await signed(holder, authority);
  await replaceFile(place.key, made.key, 0o600);
  await replaceFile(place.certificate, made.certificate, 0o600);
  return { ...made, authority: authority.certificate };
}

/**
 * The authority keeps its key when the cluster key changes, because clients that trust it would have to be reconfigured.
 * Its certificate is renewed, with the same key and name, early enough to outlast every certificate that it signs.
 */
async function ensureAuthority(
  directory: string,
  cluster: string,
  makeKey: () => Promise<KeyObject>,
  now: number,
): Promise<Certificate> {
  const place = { certificate: join(directory, 'authority.pem'), key: join(directory, 'authority-key.pem') };
  const existing = await readPair(place.certificate, place.key);
  const leftMs = existing === undefined ? 0 : Date.parse(new X509Certificate(existing.certificate).validTo) - now;
  if (existing !== undefined && leftMs > certificateDays * 86_400_000) return existing;
  const secret = existing === undefined ? await makeKey() : createPrivateKey(existing.key);
  const key = pem(secret);
  // The same key yields the same name on all nodes, so trusting any node's authority certificate covers every node.
  const print = tokenDigest(createPublicKey(secret).export({ type: 'spki', format: 'pem' })).slice(0, 8);
  const name = `Systole ${plainName(cluster)}${print}`;
  const certificate = await withKeyFiles(async (file) => {
    const config = await file(
      'openssl.cnf',
      `${subject(name)}[extensions]\nbasicConstraints=critical,CA:TRUE,pathlen:0\nkeyUsage=critical,keyCertSign\nsubjectKeyIdentifier=hash\n`,
    );
    const keyFile = await file('key', key);
    const days = String(authorityDays);
    return await openssl(
      ['req', '-x509', '-new', '-sha256', '-key', keyFile, '-days', days, '-config', config],
      ['-extensions', 'extensions'],
    );
  });
  await replaceFile(place.key, key, 0o600);
  await replaceFile(place.certificate, certificate, 0o600);
  return { certificate, key };
}

async function signed({ cluster, node, names }: Holder, authority: Certificate): Promise<Certificate> {
  const key = pem(generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey);
  const places = names.map((name) => `${isIP(name) === 0 ? 'DNS' : 'IP'}:${name}`).join(',');
  const certificate = await withKeyFiles(async (file) => {
    const config = await file(
      'openssl.cnf',
      `${subject(`${plainName(cluster)}${node}`)}[extensions]\nbasicConstraints=critical,CA:FALSE\nkeyUsage=critical,digitalSignature\nextendedKeyUsage=serverAuth\nsubjectKeyIdentifier=hash\nauthorityKeyIdentifier=keyid\nsubjectAltName=${places}\n`,
    );
    const keyFile = await file('key', key);
    const request = await file(
      'request',
      await openssl(['req', '-new', '-sha256', '-key', keyFile], ['-config', config]),
    );
    const [by, byKey] = [await file('authority', authority.certificate), await file('authority-key', authority.key)];
    const serial = `0x${randomBytes(15).toString('hex')}`;
    return await openssl(
      ['x509', '-req', '-sha256', '-in', request, '-CA', by, '-CAkey', byKey, '-set_serial', serial],
      ['-days', String(certificateDays), '-extfile', config, '-extensions', 'extensions'],
    );
  });
  return { certificate, key };
}

const subject = (name: string): string =>
  `[req]\nprompt=no\ndistinguished_name=name\n[name]\nCN=${name.slice(0, 64)}\n`;

/**
 * Special characters have a meaning in openssl's configuration files, so a cluster name that contains any is omitted.
 */
const plainName = (cluster: string): string => (/^[\w.-]{1,32}$/.test(cluster) ? `${cluster} ` : '');

const pem = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' });

function isGood(certificate: string, authority: string, { names }: Holder, now: number): boolean {
  const read = new X509Certificate(certificate);
  const isFor = (name: string): boolean =>
    isIP(name) === 0 ? read.checkHost(name) !== undefined : read.checkIP(name) !== undefined;
  return (
    read.verify(new X509Certificate(authority).publicKey) &&
    Date.parse(read.validTo) - now > renewBeforeMs &&
    names.every(isFor)
  );
}

async function readPair(certificate: string, key: string): Promise<Certificate | undefined> {
  if (existsBounded(certificate) === false || existsBounded(key) === false) return undefined;
  return { certificate: await readFile(certificate, 'utf8'), key: await readFile(key, 'utf8') };
}

/** Passes keys to openssl as files that only this user can read. */
async function withKeyFiles(
  make: (file: (name: string, text: string) => Promise<string>) => Promise<string>,
): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'systole-certificate-'));
  try {
    return await make(async (name, text) => {
      const path = join(directory, name);
      await writeFile(path, text, { mode: 0o600 });
      return path;
    });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function openssl(...args: readonly (readonly string[])[]): Promise<string> {
  try {
    return (await runFile('openssl', args.flat(), { timeout: opensslTimeoutMs })).stdout;
  } catch (error) {
    const { code, stderr } = error as NodeJS.ErrnoException & { readonly stderr?: string };
    const message =
      code === 'ENOENT'
        ? 'cannot create a certificate: openssl is not installed; install it, or set console.certificate and console.key in the configuration file'
        : `openssl could not create a certificate: ${stderr?.trim() ?? String(error)}`;
    throw new SystoleError('failed', message, { cause: error });
  }
}
