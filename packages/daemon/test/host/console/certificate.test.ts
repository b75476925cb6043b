import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import { ensureCertificate } from '../../../src/host/console/certificate.ts';
import { readCertificateFiles } from '../../../src/host/console/certificate-files.ts';
import { authorityKey, metricsToken } from '../../../src/host/console/derived-secrets.ts';

const clusterKey = (byte: number) => ({ id: 0, key: new Uint8Array(32).fill(byte), primary: true });
const holder = { cluster: 'shop', node: 'n1', names: ['n1', '10.0.0.1', 'fd00::1'] };
const day = 86_400_000;

let directory = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-certificate-test-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const made = (node: string, more: Partial<typeof holder> = {}, byte = 1, now?: number) =>
  ensureCertificate(
    join(directory, node),
    { ...holder, node, ...more },
    () => Promise.resolve(authorityKey(clusterKey(byte))),
    now,
  );

test('nodes derive the same token if and only if they have the same cluster key', () => {
  expect(metricsToken(clusterKey(1))).toBe(metricsToken(clusterKey(1)));
  expect(metricsToken(clusterKey(1))).not.toBe(metricsToken(clusterKey(2)));
});

test('every cluster key yields an authority key, even one with leading zeros', () => {
  for (let byte = 0; byte < 256; byte += 1) expect(authorityKey(clusterKey(byte)).asymmetricKeyType).toBe('ec');
});

const { unmet } = needs('openssl');
describe('the certificate of a node', skipIf(unmet), () => {
  test('is trusted through the authority of any node of the cluster, and of no other cluster', async () => {
    const [one, two, stranger] = [await made('n1'), await made('n2'), await made('n3', {}, 2)];
    const isTrusted = ({ certificate }: typeof one, { authority }: typeof one): boolean => {
      const [read, by] = [new X509Certificate(certificate), new X509Certificate(authority)];
      return read.checkIssued(by) && read.verify(by.publicKey);
    };
    expect([isTrusted(two, one), isTrusted(one, two), isTrusted(one, stranger)]).toEqual([true, true, false]);
    const read = new X509Certificate(one.certificate);
    expect([read.checkHost('n1'), read.checkIP('10.0.0.1'), read.checkIP('fd00::1')]).not.toContain(undefined);
    expect(read.checkHost('n2')).toBeUndefined();
  });

  test('is kept until it lacks a name or expires within a month, and its authority survives a key rotation', async () => {
    const first = await made('n1');
    expect(await made('n1')).toEqual(first);
    const named = await made('n1', { names: [...holder.names, 'shop.example'] }, 2);
    expect(named.certificate).not.toBe(first.certificate);
    expect(named.authority).toBe(first.authority);
    const later = Date.now() + 340 * day;
    expect((await made('n1', {}, 1, later)).certificate).not.toBe(named.certificate);
  });

  test('gets a renewed authority in its last year, and is still trusted through the old one', async () => {
    const first = await made('n1');
    const renewed = await made('n1', {}, 2, Date.now() + 3300 * day);
    expect(renewed.authority).not.toBe(first.authority);
    const [read, by] = [new X509Certificate(renewed.certificate), new X509Certificate(first.authority)];
    expect([read.checkIssued(by), read.verify(by.publicKey)]).toEqual([true, true]);
  });

  test('is rejected, naming the file, if it is supplied externally and is invalid', async () => {
    const [one, two] = [await made('n1'), await made('n2')];
    const file = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    };
    const paths = { certificate: file('c.pem', one.certificate), key: file('k.pem', one.key) };
    expect(await readCertificateFiles(paths)).toEqual({ certificate: one.certificate, key: one.key });
    const refusal = (changed: Partial<typeof paths>, now?: number) =>
      readCertificateFiles({ ...paths, ...changed }, now).then(String, (error: Error) => error.message);
    expect(await refusal({ key: file('other.pem', two.key) })).toContain('other.pem does not match');
    expect(await refusal({ key: file('text.pem', 'secret') })).toContain(
      'text.pem contains no unencrypted private key',
    );
    expect(await refusal({ certificate: join(directory, 'missing.pem') })).toContain('cannot read');
    expect(await refusal({}, Date.now() + 400 * day)).toContain('c.pem expired on');
  });
});
