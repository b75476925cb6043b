/**
 * Whether another server's certificate is one of ours. Any certificate that this node has is an anchor, so `ssl-ca` may name an intermediate
 * authority. Dates are ignored, because an expired certificate must not stop replication. The certificate names no node.
 */
import { X509Certificate } from 'node:crypto';

const chainLengthMax = 8;

/** What `openssl x509 -addtrust serverAuth` appends to a certificate. */
const trustedForServers = Buffer.from('300c300a06082b06010505070301', 'hex');

const certificatesIn = (text: string): readonly X509Certificate[] =>
  (text.match(/-+BEGIN CERTIFICATE-+[^-]+-+END CERTIFICATE-+/gu) ?? []).map((one) => new X509Certificate(one));

/** The file for a standby's own connection. OpenSSL accepts an intermediate authority as an anchor only if it is marked as trusted. */
export function trustFileOf(texts: readonly string[]): string {
  const certificates = certificatesIn(texts.join('\n'));
  const marked = certificates
    .filter((one) => one.ca && !one.checkIssued(one))
    .map(({ raw }) =>
      Buffer.concat([raw, trustedForServers])
        .toString('base64')
        .replaceAll(/.{1,64}/gu, '$&\n'),
    )
    .map((lines) => `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`);
  return [...marked, ...certificates.map(String)].join('');
}

const isSignedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  issuer.ca && certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

export function isTrusted(presented: X509Certificate | undefined, trusted: string): boolean {
  const anchors = certificatesIn(trusted);
  for (let [one, length] = [presented, 0]; one !== undefined && length < chainLengthMax; length += 1) {
    const certificate = one;
    if (anchors.some((anchor) => anchor.raw.equals(certificate.raw) || isSignedBy(certificate, anchor))) return true;
    one = one.issuerCertificate && isSignedBy(one, one.issuerCertificate) ? one.issuerCertificate : undefined;
  }
  return false;
}
