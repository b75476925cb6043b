/** Parses a health check statement: `check http path=/health every=5s down=3`. */
import { patternProblem } from './pattern-syntax.ts';
import { milliseconds, RulesError, wholeNumber } from './words.ts';

export interface Check {
  readonly kind: CheckKind;
  readonly everyMs: number;
  /** The interval after a result that contradicts the server's current state. */
  readonly retryMs: number;
  readonly timeoutMs: number;
  /** The first check runs at a random time within this period. */
  readonly warmUpMs: number;
  /** The number of consecutive failures that mark a server down, and of successes that mark it up. */
  readonly down: number;
  readonly up: number;
  /** The remaining options, as written. */
  readonly options: Readonly<Record<string, string>>;
  /** The line number, for error messages. */
  readonly line: number;
}

/**
 * `verify=yes` verifies the server's certificate, against `ca` if it is set. `cert` and `key` are the client
 * certificate's files.
 */
const tlsOptions = ['sni', 'verify', 'ca', 'cert', 'key'] as const;

/** The check types and their specific options. */
const kinds = {
  tcp: ['send', 'expect', 'tls', ...tlsOptions],
  http: ['path', 'method', 'host', 'status', 'contains', 'lacks', 'md5', 'user', 'password', 'client', 'version'],
  https: [
    'path',
    'method',
    'host',
    'status',
    'contains',
    'lacks',
    'md5',
    'user',
    'password',
    'client',
    'version',
    ...tlsOptions,
  ],
  smtp: ['helo', 'tls', ...tlsOptions],
  submission: ['helo', 'tls', ...tlsOptions],
  ftp: ['user', 'password'],
  imap: ['user', 'password'],
  imaps: ['user', 'password', ...tlsOptions],
  pop: ['user', 'password'],
  pops: ['user', 'password', ...tlsOptions],
  nntp: [],
  ldap: [],
  ldaps: [...tlsOptions],
  mysql: [],
  pgsql: [],
  redis: ['password'],
  sip: ['user'],
  dns: ['name', 'type', 'expect', 'client'],
  udp: ['send', 'expect'],
  ping: [],
  script: ['run', 'user', 'weighted', 'arguments', 'client'],
  file: ['path'],
} as const;

export type CheckKind = keyof typeof kinds;

const ofAll: readonly string[] = ['every', 'retry', 'timeout', 'warmup', 'down', 'up', 'address', 'port', 'from'];

const isKind = (word: string): word is CheckKind => Object.hasOwn(kinds, word);

/** `words` are the words after `check`. @throws RulesError if one is invalid. */
export function parseCheck(words: readonly string[], line: number): Check {
  const [kind = '', ...rest] = words;
  if (!isKind(kind)) {
    throw new RulesError(line, `unknown check type "${kind}"; the types are ${Object.keys(kinds).join(', ')}`);
  }
  const options: Record<string, string> = {};
  const known: readonly string[] = kinds[kind];
  for (const word of rest) {
    const equals = word.indexOf('=');
    if (equals < 1) throw new RulesError(line, `"${word}" is not of the form name=value`);
    const name = word.slice(0, equals);
    if (!ofAll.includes(name) && !known.includes(name)) {
      throw new RulesError(
        line,
        `the ${kind} check has no option ${name}; its options are ${[...known, ...ofAll].join(', ')}`,
      );
    }
    options[name] = word.slice(equals + 1);
  }
  if (kind === 'script' && options['run'] === undefined) throw new RulesError(line, 'a script check needs run=PATH');
  if (kind === 'file' && options['path'] === undefined) throw new RulesError(line, 'a file check needs path=FILE');
  const { every = '5s', retry = every, timeout = '3s', warmup = '200ms', down = '3', up = '1', ...own } = options;
  validateOptions(own, line);
  return {
    kind,
    everyMs: positive(milliseconds(every, line), 'every', line),
    retryMs: positive(milliseconds(retry, line), 'retry', line),
    timeoutMs: positive(milliseconds(timeout, line), 'timeout', line),
    warmUpMs: milliseconds(warmup, line),
    down: positive(wholeNumber(down, line), 'down', line),
    up: positive(wholeNumber(up, line), 'up', line),
    options: own,
    line,
  };
}

function positive(number: number, name: string, line: number): number {
  if (number === 0) throw new RulesError(line, `${name} must be greater than 0`);
  return number;
}

/** Validates options in advance. At run time, an invalid option would look like a failure of the server. */
function validateOptions(options: Readonly<Record<string, string>>, line: number): void {
  const { port, status, expect, contains, lacks, tls, verify, client, version } = options;
  if (client !== undefined && client !== 'keepalived') throw new RulesError(line, 'client must be keepalived');
  if (version !== undefined && version !== '1.0' && version !== '1.1')
    throw new RulesError(line, 'version must be 1.0 or 1.1');
  if (port !== undefined && !(wholeNumber(port, line) <= 65_535))
    throw new RulesError(line, `port ${port} is too high`);
  if (status !== undefined && !/^\d{3}(?:-\d{3})?(?:,\d{3}(?:-\d{3})?)*$/u.test(status)) {
    throw new RulesError(line, `"${status}" is not a list of status codes; write 200-299,304`);
  }
  for (const pattern of [expect, contains, lacks]) {
    const problem = patternProblem(pattern ?? '');
    if (problem !== undefined) throw new RulesError(line, `"${pattern}" is not a valid regular expression: ${problem}`);
  }
  for (const word of [tls, verify, options['weighted'], options['arguments']]) {
    if (word !== undefined && word !== 'yes' && word !== 'no') throw new RulesError(line, `"${word}" is not yes or no`);
  }
}
