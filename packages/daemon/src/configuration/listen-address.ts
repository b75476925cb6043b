/** Parses listen addresses: `5418` for all addresses, or `10.0.0.1:5418` and `[fd00::1]:5418` for one. */
import { isIP } from 'node:net';
import type { ListenAddress } from '@systole/api';
import { fail, ok, type Result } from '@systole/kernel';

/** The error text is meant to follow the name of the setting. */
export function readListenAddress(written: string | number): Result<ListenAddress, string> {
  const [, bracketed, plain, digits = ''] = /^(?:(?:\[([^\]]*)\]|([^:]*)):)?(\d{1,5})$/.exec(String(written)) ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits);
  const isAddress = host === undefined || isIP(host) === (bracketed === undefined ? 4 : 6);
  if (digits === '' || port < 1 || port > 65_535 || !isAddress) {
    return fail(
      `is ${JSON.stringify(written)}; it must be a port, or an address and a port: 10.0.0.1:5418, [fd00::1]:5418`,
    );
  }
  return ok({ ...(host === undefined ? {} : { host }), port });
}

export const listenAddressText = ({ host, port }: ListenAddress): string =>
  host === undefined ? String(port) : hostAndPort(host, port);

export const hostAndPort = (host: string, port: number): string => `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
