/** Which certificates of other MariaDB servers the agent accepts. */
import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { isTrusted, trustFileOf } from '../agents/mariadb/peer-trust.ts';

const [own = '', foreign = ''] = rootCertificates;

test('a certificate that this node has is trusted, and another one is not', () => {
  const trusted = trustFileOf([`a comment\n${own}`, '']);
  const presented = [new X509Certificate(own), new X509Certificate(foreign), undefined];
  expect(presented.map((one) => isTrusted(one, trusted))).toEqual([true, false, false]);
});
