/** The result and target of a health check, and its TLS options. */
import { readFileSync } from 'node:fs';
import type { Check } from './check-line.ts';

export interface CheckResult {
  readonly ok: boolean;
  readonly reason: string;
  /** A weight that overrides the configured one. */
  readonly weight?: number;
}

export interface Target {
  readonly host: string;
  readonly port: number;
}

export const good: CheckResult = { ok: true, reason: 'answers' };
export const bad = (reason: string): CheckResult => ({ ok: false, reason });

/** A connection to a name with several addresses, such as `localhost`, fails with one error for each, and no message. */
export const connectionFailure = (error: Error): string =>
  error instanceof AggregateError
    ? (error.errors as readonly Error[]).map(({ message }) => message).join(', ')
    : error.message;

/**
 * Certificates are not verified by default, because the check is about availability. The files are read for every
 * check, because certificates get renewed.
 */
export function tlsOptions({ options }: Check): object {
  const { sni, verify, ca, cert, key } = options;
  const read = (path: string | undefined): Buffer | undefined => (path === undefined ? undefined : readFileSync(path));
  return {
    rejectUnauthorized: verify === 'yes',
    ...(sni === undefined ? {} : { servername: sni }),
    ca: read(ca),
    cert: read(cert),
    key: read(key),
  };
}
