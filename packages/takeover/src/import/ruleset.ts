/** Writes the lines of an `ocf:systole:ipvs` ruleset, for both importers. */
import { isIPv4, isIPv6 } from 'node:net';
import { valueLengthMax } from '@systole/cib';
import type { NodeParameters, Output, Parameters } from './output.ts';
import { malformed, type Place, type Report } from './report.ts';

/** Without a port, or with port 0, returns only the address. */
export function endpoint(address: string, port: number | undefined): string {
  const host = isIPv6(address) ? `[${address}]` : address;
  return port === undefined || port === 0 ? host : `${host}:${port}`;
}

/** The address of a real server. ipvsadm does not accept an IPv6 address without a port. */
export const serverEndpoint = (address: string, port: number | undefined): string =>
  isIPv6(address) ? `[${address}]:${port ?? 0}` : endpoint(address, port);

/** The most addresses in a range. A larger one is almost certainly a typing mistake. */
const rangeMax = 4096;

/** Lists the addresses from `first` to the one whose last byte (IPv4) or last group (IPv6) is `last`. */
export function addressRange(first: string, last: string, place: Place): readonly string[] {
  const [separator, radix, limit] = isIPv4(first) ? ['.', 10, 255] : [':', 16, 0xffff];
  const prefix = first.slice(0, first.lastIndexOf(separator) + 1);
  const from = Number.parseInt(first.slice(prefix.length) || '0', radix);
  const to = Number.parseInt(last.startsWith(prefix) ? last.slice(prefix.length) : last, radix);
  const isSameNetwork = last.startsWith(prefix) || !last.includes(separator);
  if (!isSameNetwork || !(to >= from && to <= limit && to - from < rangeMax)) {
    throw malformed(
      place,
      `invalid address range from ${first} to ${last}; only the last part may differ, and it must increase`,
    );
  }
  return Array.from({ length: to - from + 1 }, (_, index) => `${prefix}${(from + index).toString(radix)}`);
}

/** Lists the addresses of a prefix, or none if `first` is not its first address. */
export function prefixRange(first: string, length: number, place: Place): readonly string[] {
  const count = 2 ** ((isIPv4(first) ? 32 : 128) - length);
  if (!(count >= 1 && count <= rangeMax))
    throw malformed(place, `invalid prefix length ${length}; a prefix can have up to ${rangeMax} addresses`);
  const parts = isIPv4(first) ? first.split('.').map(Number) : [Number.parseInt(first.replace(/^.*:/, '0'), 16)];
  const start = parts.reduce((sum, part) => sum * 256 + part);
  const spell = (number: number): string =>
    isIPv4(first)
      ? [24, 16, 8, 0].map((shift) => (number >>> shift) & 0xff).join('.')
      : first.replace(/[^:]*$/, number.toString(16));
  return start % count === 0 ? Array.from({ length: count }, (_, index) => spell(start + index)) : [];
}

/** Escapes the characters of a regular expression that have a meaning in a ruleset. */
export const escapePattern = (pattern: string): string =>
  pattern.replaceAll(/\\[^]|[";]/g, (match) => {
    const character = match.at(-1) ?? '';
    if (character === '"' || character === ';') return `\\x${character.charCodeAt(0).toString(16)}`;
    // Perl and PCRE allow a backslash before any punctuation, but JavaScript's Unicode mode does not.
    return /[\w^$\\.*+?()[\]{}|/]/.test(character)
      ? match
      : `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
  });

function isPattern(pattern: string): boolean {
  try {
    return new RegExp(pattern, 'u') instanceof RegExp;
  } catch {
    return false;
  }
}

/** Returns the `check` line, or no line if a ruleset cannot express the check. */
export function checkLine(kind: string, options: Parameters, place: Place, report: Report): readonly string[] {
  const words = ['check', kind];
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (/[";\n]/.test(value)) {
      report.add(
        'lost',
        place,
        `this check is omitted, because a ruleset cannot contain a double quote or semicolon in ${name}=; move the check into a script`,
      );
      return [];
    }
    if (['contains', 'lacks', 'expect'].includes(name) && !isPattern(value)) {
      report.add(
        'lost',
        place,
        `the response is not matched, because the pattern is not a valid JavaScript regular expression; add ${name}= to the check`,
      );
      continue;
    }
    words.push(/\s/.test(value) ? `${name}="${value}"` : `${name}=${value}`);
  }
  return [words.join(' ')];
}

/** Returns a `notify-up` or `notify-down` line, or no line if a ruleset cannot express the command. */
export function notifyLine(
  what: 'up' | 'down',
  words: readonly string[],
  place: Place,
  report: Report,
): readonly string[] {
  if (words.some((word) => /[";]/.test(word))) {
    report.add(
      'lost',
      place,
      'this command is omitted, because a ruleset cannot contain a double quote or semicolon; move it into a script',
    );
    return [];
  }
  return [[`notify-${what}`, ...words.map((word) => (/^\S+$/.test(word) ? word : `"${word}"`))].join(' ')];
}

export interface RealServer {
  /** The arguments of `ipvsadm` from `-r` on. */
  readonly options: string;
  readonly checks: readonly string[];
  readonly directives?: readonly string[];
}

/** The lines of one virtual service. Checks that all its servers share are written once. */
export function serviceLines(
  service: string,
  options: readonly string[],
  directives: readonly string[],
  servers: readonly RealServer[],
): readonly string[] {
  const shared = new Set(servers.map(({ checks }) => checks.join('\n'))).size === 1 ? servers[0]?.checks : undefined;
  return [
    ['-A', service, ...options].join(' '),
    ...directives,
    ...(shared ?? []),
    ...servers.flatMap((server) => [
      `-a ${service} ${server.options}`,
      ...(server.directives ?? []),
      ...(shared === undefined ? server.checks : []),
    ]),
  ];
}

/** Divides the services among as few values of the parameter `rules` as its size limit allows. */
function rulesetTexts(services: readonly (readonly string[])[]): readonly string[] {
  const texts = [''];
  for (const lines of services) {
    const text = lines.map((line) => `\n        ${line}`).join('');
    const last = texts.pop() ?? '';
    texts.push(...(last === '' || last.length + text.length <= valueLengthMax ? [last + text] : [last, text]));
  }
  return texts;
}

/** Writes the clones of `ocf:systole:ipvs` for each node's services. @returns their ids. */
export function writeDirectors(
  byNode: ReadonlyMap<
    string,
    { readonly services: readonly (readonly string[])[]; readonly timeouts?: string | undefined }
  >,
  output: Output,
): readonly string[] {
  const parts = [...byNode].flatMap(([node, { services, timeouts }]) =>
    rulesetTexts(services).map((rules, index) => ({ node, index, parameters: { timeouts, rules } })),
  );
  const resources = [...Map.groupBy(parts, ({ index }) => index).values()].map(
    (part): NodeParameters => new Map(part.map(({ node, parameters }) => [node, parameters])),
  );
  if (resources.length > 0)
    output.section('Virtual servers. Every director has the rules and checks the real servers.');
  return resources.map((parameters) => output.cloned(output.id('ipvs'), 'ipvs', parameters));
}

export const notes = {
  ipvsadm: 'install ipvsadm on every director',
  mark: (mark: number): string =>
    `the firewall rules that set mark ${mark} are not part of this file; keep them on every director`,
  udp: 'UDP clients stay with a failed server until their entry expires; to move them immediately, add the parameter expire_nodest_conn=true',
  persistence:
    'persistent clients stay with a failed server that has weight 0; to move them, add the parameter expire_quiescent_template=true',
} as const;
