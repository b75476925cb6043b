/**
 * Signs requests to S3 with AWS Signature Version 4. Credentials come only from the configured file: never from the
 * environment or an instance metadata service.
 */
import { defined } from '@systole/kernel';
import aws4 from 'aws4';
import type { UnsignedRequest } from './http-request.ts';

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly region?: string;
}

/**
 * Reads the format of `~/.aws/credentials`, or the same names as environment variables. Errors never quote the file.
 * @throws if a key is missing or ambiguous.
 */
export function parseS3Credentials(text: string, path: string): S3Credentials {
  const entries = [
    ...text.matchAll(/^[ \t]*(?:export[ \t]+)?(?:aws_)?(\w+)[ \t]*=[ \t]*(["']?)([!-~]+?)\2[ \t\r]*$/gimu),
  ];
  const valueOf = (name: string): string | undefined => {
    const found = entries.filter(([, key]) => key?.toLowerCase() === name);
    if (found.length > 1) throw new Error(`${path} sets ${name} more than once; it must contain a single profile`);
    return found[0]?.[3];
  };
  const [accessKeyId, secretAccessKey] = [valueOf('access_key_id'), valueOf('secret_access_key')];
  if (accessKeyId === undefined || secretAccessKey === undefined)
    throw new Error(`${path} must contain the lines "aws_access_key_id = ID" and "aws_secret_access_key = SECRET"`);
  const [sessionToken, region] = [valueOf('session_token'), valueOf('region') ?? valueOf('default_region')];
  return { accessKeyId, secretAccessKey, ...defined({ sessionToken, region }) };
}

/** The region in an AWS endpoint such as `bucket.s3.eu-west-1.amazonaws.com`. Other servers default to `us-east-1`. */
export const regionOf = ({ hostname }: URL): string =>
  /(?:^|\.)s3(?:-fips)?(?:\.dualstack)?[.-]([a-z]{2}(?:-[a-z]+)+-\d+)\.(?:vpce\.)?amazonaws\.com(?:\.cn)?$/u.exec(
    hostname,
  )?.[1] ?? 'us-east-1';

/** Returns the request's headers with its signature. */
export function signedHeaders(
  url: URL,
  { method, headers, body = '' }: UnsignedRequest,
  { region = regionOf(url), ...credentials }: S3Credentials,
): Record<string, string> {
  const path = `${url.pathname}${url.search}`;
  const signed = aws4.sign({ service: 's3', region, host: url.host, path, method, headers, body }, credentials);
  return Object.fromEntries(Object.entries(signed.headers ?? {}).map(([name, value]) => [name, String(value)]));
}
