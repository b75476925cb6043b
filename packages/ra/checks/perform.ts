/** Runs one health check and returns the result with a reason. Never throws. */
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIPv6, type Socket } from 'node:net';
import type { Check, CheckKind } from './check-line.ts';
import { converse, unescape } from './conversation.ts';
import { withDeadline } from './deadline.ts';
import { checkHttp } from './http.ts';
import { compilePattern } from './pattern.ts';
import { killGraceMs, runCommandLine, runProgram, shellLine, stuckReason } from './program.ts';
import { bad, type CheckResult, good, type Target, timedOut, timeoutReason } from './result.ts';
import { splitWords } from './words.ts';

/**
 * `address` is the real server in ipvsadm's notation. The check's `address` and `port` options override it. `watch`
 * receives the socket of a check over TCP.
 */
export async function perform(
  check: Check,
  address: string,
  service = '',
  watch?: (socket: Socket) => void,
): Promise<CheckResult> {
  const target = targetOf(check, address);
  try {
    switch (check.kind) {
      case 'http':
      case 'https':
        return await checkHttp(check, target, { watch });
      case 'dns':
        return await (asksOnlyForStatus(check) ? dnsStatus(check, target) : dns(check, target));
      case 'udp':
        return await udp(check, target);
      case 'sip':
        return await udp(sip(check, target), target);
      case 'ping':
        return await ping(check, target);
      case 'script':
        return await script(check, target, address, service);
      case 'file':
        return await withDeadline(
          JSON.stringify([service, address, check]),
          check.timeoutMs + killGraceMs,
          timedOut(stuckReason(check.timeoutMs)),
          () => file(check),
        );
      default:
        return await converse(check, target, watch);
    }
  } catch (error) {
    return bad(error instanceof Error ? error.message : String(error));
  }
}

export function targetOf(check: Check, address: string): Target {
  const match = /^\[(.+)\](?::(\d+))?$|^([^:]+)(?::(\d+))?$/u.exec(address);
  const host = match?.[1] ?? match?.[3] ?? address;
  const written = Number(match?.[2] ?? match?.[4] ?? 0);
  const port = check.options['port'] === undefined ? written : Number(check.options['port']);
  return { host: check.options['address'] ?? host, port: port === 0 ? (standardPorts[check.kind] ?? 0) : port };
}

const standardPorts: Partial<Record<CheckKind, number>> = {
  http: 80,
  https: 443,
  smtp: 25,
  submission: 587,
  ftp: 21,
  imap: 143,
  imaps: 993,
  pop: 110,
  pops: 995,
  nntp: 119,
  ldap: 389,
  ldaps: 636,
  mysql: 3306,
  pgsql: 5432,
  redis: 6379,
  sip: 5060,
  dns: 53,
};

async function dns(check: Check, target: Target): Promise<CheckResult> {
  const resolver = new Resolver({ timeout: check.timeoutMs, tries: 1 });
  const { name = '.', type = 'SOA', expect, from } = check.options;
  if (from !== undefined)
    resolver.setLocalAddress(...(isIPv6(from) ? (['0.0.0.0', from] as const) : ([from] as const)));
  resolver.setServers([isIPv6(target.host) ? `[${target.host}]:${target.port}` : `${target.host}:${target.port}`]);
  const answer = await resolver.resolve(name, type);
  if (expect === undefined || compilePattern(expect).test(JSON.stringify(answer))) return good;
  return bad(`the response does not match ${expect}`);
}

const asksOnlyForStatus = ({ options }: Check): boolean =>
  options['client'] === 'keepalived' && options['expect'] === undefined;

const recordTypes: Readonly<Record<string, number>> = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  MX: 15,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  RRSIG: 46,
  DNSKEY: 48,
};

/** Passes on any response with the code NOERROR, even one without records, which a resolver would treat as an error. */
function dnsStatus(check: Check, target: Target): Promise<CheckResult> {
  const { name = '.', type = 'SOA' } = check.options;
  const number = recordTypes[type];
  if (number === undefined) throw new Error(`the record type ${type} is not supported`);
  const id = Math.floor(Math.random() * 0x1_00_00);
  const labels = name
    .split('.')
    .flatMap((label) => (label === '' ? [] : [Buffer.byteLength(label), ...Buffer.from(label)]));
  // The header asks for recursion and announces one question, whose class is IN.
  const query = Buffer.from([id >> 8, id & 0xff, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, 0, number, 0, 1]);
  return exchange(check, target, query, false, (response) => {
    if (response.length < 4 || response.readUInt16BE(0) !== id || response.readUInt8(2) < 0x80) return undefined;
    const code = response.readUInt8(3) & 0xf;
    return code === 0 ? good : bad(`DNS response code ${code}`);
  });
}

/** Without `expect`, a timeout counts as success, and only an ICMP error shows that no server is listening. */
function udp(check: Check, target: Target): Promise<CheckResult> {
  const { send = '', expect } = check.options;
  return exchange(check, target, Buffer.from(unescape(send), 'latin1'), expect === undefined, (response) =>
    expect === undefined || compilePattern(expect).test(response.toString('latin1')) ? good : undefined,
  );
}

/** Sends one datagram. `judge` returns undefined to wait for another response. */
function exchange(
  check: Check,
  target: Target,
  request: Buffer,
  passesAtTimeout: boolean,
  judge: (response: Buffer) => CheckResult | undefined,
): Promise<CheckResult> {
  const { from } = check.options;
  return new Promise((resolve) => {
    const socket = createSocket(isIPv6(target.host) ? 'udp6' : 'udp4');
    const done = (result: CheckResult): void => {
      clearTimeout(timer);
      socket.close();
      resolve(result);
    };
    const timer = setTimeout(
      () => done(passesAtTimeout ? good : timedOut(timeoutReason(check.timeoutMs))),
      check.timeoutMs,
    );
    socket.once('error', (error) => done(bad(error.message)));
    socket.on('message', (message) => {
      const result = judge(message);
      if (result !== undefined) done(result);
    });
    const ask = (): void => {
      socket.connect(target.port, target.host, () => socket.send(request));
    };
    if (from === undefined) ask();
    else socket.bind(0, from, ask);
  });
}

/** An OPTIONS request, which a SIP server answers without authentication. */
function sip(check: Check, { host, port }: Target): Check {
  const { user = 'systole' } = check.options;
  const where = isIPv6(host) ? `[${host}]` : host;
  const send = [
    `OPTIONS sip:${user}@${where}:${port} SIP/2.0`,
    'Via: SIP/2.0/UDP localhost;branch=z9hG4bKsystole',
    `From: <sip:${user}@localhost>;tag=systole`,
    `To: <sip:${user}@${where}>`,
    `Call-ID: ${process.pid}-${Date.now()}@localhost`,
    'CSeq: 1 OPTIONS',
    'Max-Forwards: 70',
    'Content-Length: 0',
    '',
    '',
  ].join(String.raw`\r\n`);
  return { ...check, options: { ...check.options, send, expect: '^SIP/2\\.0 2' } };
}

async function ping(check: Check, target: Target): Promise<CheckResult> {
  const { from } = check.options;
  const timeoutS = String(check.timeoutMs / 1000);
  const argv = [
    'ping',
    '-n',
    '-q',
    '-c',
    '1',
    '-W',
    timeoutS,
    ...(from === undefined ? [] : ['-I', from]),
    target.host,
  ];
  const { code, why } = await runProgram(argv, check.timeoutMs);
  return code === 0 ? good : bad(why);
}

/**
 * Exit code 0 means up. Any other code means down, except that with `weighted=yes`, 2 to 255 mean up with a weight
 * of the code minus 2, like keepalived's `misc_dynamic`.
 */
async function script(check: Check, target: Target, server: string, service: string): Promise<CheckResult> {
  const { run: program = '', user, weighted, arguments: hasArguments } = check.options;
  const argv = [...splitWords(program), ...(hasArguments === 'no' ? [] : [target.host, String(target.port)])];
  const environment = { SYSTOLE_SERVER: server, SYSTOLE_SERVICE: service };
  const { code, why } = await (user === undefined
    ? runProgram(argv, check.timeoutMs, environment)
    : runCommandLine(`exec ${shellLine(argv)}`, user, check.timeoutMs, environment));
  if (code === 0) return good;
  return weighted === 'yes' && code !== undefined && code >= 2 ? { ...good, weight: code - 2 } : bad(why);
}

/** The file contains the server's weight, or `down`. If it does not exist, the check passes. */
async function file(check: Check): Promise<CheckResult> {
  let text: string;
  try {
    text = (await readFile(check.options['path'] ?? '', 'utf8')).trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return good;
    throw error;
  }
  if (text === 'down') return bad('the check file contains "down"');
  if (/^\d{1,5}$/u.test(text)) return { ok: true, reason: 'answers', weight: Number(text) };
  return bad(`the check file contains neither a weight nor "down": ${text.slice(0, 40)}`);
}
