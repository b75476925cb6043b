/** Checks that exchange messages over one connection: TCP, TLS, and protocols that begin with a greeting. */
import { connect as connectTcp, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { Check } from './check-line.ts';
import { sharedLookup } from './lookup.ts';
import { compilePattern } from './pattern.ts';
import { bad, type CheckResult, connectionFailure, good, type Target, timedOut, timeoutReason } from './result.ts';
import { tlsOptions } from './tls.ts';

/** An optional request, and the expected response. */
interface Step {
  readonly send?: string;
  readonly expect: RegExp;
}

/** The maximum number of characters buffered for one response. */
const responseMax = 65_536;

/** Builds a binary message, with one character per byte. */
const bytes = (...numbers: readonly number[]): string => String.fromCharCode(...numbers);

/** The steps of each protocol. The login is omitted if no user is configured. */
function dialogue({ kind, options }: Check): readonly Step[] {
  const { user, password = '', helo = 'localhost' } = options;
  switch (kind) {
    case 'smtp':
      return [
        { expect: /^220(?!-)[^]/mu },
        { send: `HELO ${helo}\r\n`, expect: /^250/mu },
        { send: 'QUIT\r\n', expect: /(?:)/u },
      ];
    case 'submission':
      return [
        { expect: /^220[ -]/mu },
        { send: `EHLO ${helo}\r\n`, expect: /^250 /mu },
        { send: 'QUIT\r\n', expect: /(?:)/u },
      ];
    case 'ftp': {
      const login = [
        { send: `USER ${user}\r\n`, expect: /^(?:331|230)[ -]/mu },
        { send: `PASS ${password}\r\n`, expect: /^230[ -]/mu },
      ];
      return [{ expect: /^220[ -]/mu }, ...(user === undefined ? [] : login), { send: 'QUIT\r\n', expect: /(?:)/u }];
    }
    case 'imap':
    case 'imaps': {
      const login = [{ send: `a1 LOGIN "${user}" "${password}"\r\n`, expect: /^a1 OK/mu }];
      return [
        { expect: /^\* (?:OK|PREAUTH)/mu },
        ...(user === undefined ? [] : login),
        { send: 'a2 LOGOUT\r\n', expect: /(?:)/u },
      ];
    }
    case 'pop':
    case 'pops': {
      const login = [
        { send: `USER ${user}\r\n`, expect: /^\+OK/mu },
        { send: `PASS ${password}\r\n`, expect: /^\+OK/mu },
      ];
      return [{ expect: /^\+OK/mu }, ...(user === undefined ? [] : login), { send: 'QUIT\r\n', expect: /(?:)/u }];
    }
    case 'nntp':
      return [{ expect: /^20[01] /mu }, { send: 'QUIT\r\n', expect: /(?:)/u }];
    case 'ldap':
    case 'ldaps':
      // An anonymous LDAPv3 bind. The expected reply is a bind response (0x61) with the result "success".
      return [
        {
          send: bytes(0x30, 0x0c, 0x02, 0x01, 0x01, 0x60, 0x07, 0x02, 0x01, 0x03, 0x04, 0x00, 0x80, 0x00),
          expect: new RegExp(String.raw`^\x30[^]*\x61[^]+\x0a\x01\x00`, 'u'),
        },
      ];
    case 'mysql':
      // The handshake has sequence number 0 and begins with protocol version 10. An error would begin with 255.
      return [{ expect: new RegExp(String.raw`^[^]{3}\x00\x0a`, 'u') }];
    case 'pgsql':
      // An SSLRequest, which any server that accepts connections answers with S or N.
      return [{ send: bytes(0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f), expect: /^[SN]/u }];
    case 'redis': {
      const login = [{ send: `AUTH ${password}\r\n`, expect: /^\+OK/mu }];
      return [
        ...(password === '' ? [] : login),
        { send: 'PING\r\n', expect: password === '' ? /^\+PONG|^-NOAUTH/mu : /^\+PONG/mu },
      ];
    }
    default: {
      const { send, expect } = options;
      if (send === undefined && expect === undefined) return [];
      return [
        {
          ...(send === undefined ? {} : { send: unescape(send) }),
          expect: expect === undefined ? /(?:)/u : compilePattern(expect),
        },
      ];
    }
  }
}

/** A complete line, other than the continuation lines of an SMTP or FTP reply. */
const hasFinalLine = /(?:^|\n)(?!\d{3}-)[^\n]*\n/u;

const alwaysTls = new Set(['imaps', 'pops', 'ldaps']);

function open(check: Check, target: Target, tls: ConnectionOptions | undefined, isConnected: () => void): Socket {
  const { from } = check.options;
  const where = {
    host: target.host,
    port: target.port,
    lookup: sharedLookup,
    ...(from === undefined ? {} : { localAddress: from }),
  };
  if (tls === undefined) return connectTcp(where, isConnected);
  return connectTls({ ...where, ...tls }, isConnected);
}

/** Runs the protocol's steps. If no response is expected, connecting is enough. */
export async function converse(check: Check, target: Target, watch?: (socket: Socket) => void): Promise<CheckResult> {
  const steps = dialogue(check);
  const tls = check.options['tls'] === 'yes' || alwaysTls.has(check.kind) ? await tlsOptions(check) : undefined;
  return await new Promise((resolve) => {
    let step = 0;
    let received = '';
    const done = (result: CheckResult): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    /** Sends requests until one needs a response. */
    const advance = (): void => {
      for (;;) {
        const next = steps[step];
        if (next === undefined) return done(good);
        if (next.send !== undefined) socket.write(next.send, 'latin1');
        if (next.expect.source !== '(?:)') return;
        step += 1;
      }
    };
    const timer = setTimeout(() => done(timedOut(timeoutReason(check.timeoutMs))), check.timeoutMs);
    const socket = open(check, target, tls, advance);
    watch?.(socket);
    socket.setEncoding('latin1');
    socket.on('error', (error) => done(bad(connectionFailure(error))));
    socket.on('end', () => done(bad('the connection closed before the expected response')));
    socket.on('data', (part: string) => {
      const wanted = steps[step];
      if (wanted === undefined) return;
      received = (received + part).slice(-responseMax);
      if (wanted.expect.test(received)) {
        received = '';
        step += 1;
        advance();
      } else if (check.kind !== 'tcp' && hasFinalLine.test(received)) {
        done(bad(`unexpected response: ${received.split('\n')[0]?.trim() ?? ''}`));
      }
    });
  });
}

/** Expands the escape sequences `\r`, `\t`, `\xNN` and that for a newline. */
export const unescape = (text: string): string =>
  text.replaceAll(
    /\\(?:x([0-9a-fA-F]{2})|([rnt\\]))/gu,
    (_whole, hex: string | undefined, letter: string | undefined) =>
      hex === undefined
        ? ({ r: '\r', n: '\n', t: '\t' }[letter ?? ''] ?? '\\')
        : String.fromCharCode(Number.parseInt(hex, 16)),
  );
