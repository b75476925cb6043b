/** Translates the health checks of a `real_server` into `check` lines. */
import { duration, type Parameters } from '../output.ts';
import { malformed } from '../report.ts';
import { checkLine, escapePattern } from '../ruleset.ts';
import { onlyCommand, scriptUser } from './scripts.ts';
import type { Directive } from './syntax.ts';
import type { Definitions } from './trackers.ts';

/** The kind of each check in a ruleset, and keepalived's defaults for `retry` and `delay_before_retry` (seconds; 0 means `delay_loop`). */
const kinds: Readonly<Record<string, readonly [kind: string, retries: number, delay: number]>> = {
  TCP_CHECK: ['tcp', 1, 1],
  HTTP_GET: ['http', 1, 3],
  SSL_GET: ['https', 1, 3],
  SMTP_CHECK: ['smtp', 1, 1],
  DNS_CHECK: ['dns', 3, 0],
  UDP_CHECK: ['udp', 1, 1],
  PING_CHECK: ['ping', 1, 1],
  MISC_CHECK: ['script', 0, 1],
};

export const checkKeywords: readonly string[] = Object.keys(kinds);

const valueMax = 1_000_000;

/** Reads a setting from every level, so that all count as used, and returns the innermost. */
export const innermost = <T>(levels: readonly Directive[], read: (level: Directive) => T | undefined): T | undefined =>
  levels.map(read).find((value) => value !== undefined);

/** The ports of a real server: as written, which its checks use, and in the ruleset. 0 means none. */
export interface ServerPorts {
  readonly written: number;
  readonly loaded: number;
}

/** @param outer The real server and its virtual server, from which a check inherits settings. */
export function checkLines(
  check: Directive,
  outer: readonly Directive[],
  { written, loaded }: ServerPorts,
  definitions: Definitions,
): readonly string[] {
  const [kind = '', retries = 0, delay = 0] = kinds[check.keyword] ?? [];
  const levels = [check, ...outer];
  const seconds = (keyword: string, min = 0): number | undefined =>
    innermost(levels, (level) => level.number(keyword, min, valueMax));
  const every = seconds('delay_loop', 0.001) ?? 60;
  const own = check.integer(kind.startsWith('http') ? ['retry', 'nb_get_retry'] : 'retry', 0, valueMax);
  const inherited = innermost(outer, (level) => level.integer('retry', 1, valueMax));
  const down = 1 + (own ?? inherited ?? retries);
  const retry = Math.max(0.001, seconds('delay_before_retry') ?? (delay || every));
  const inheritedTimeout = seconds('connect_timeout', 0.001);
  const timeout = (kind === 'smtp' ? timeoutAbove(levels) : inheritedTimeout) ?? 5;
  const timing = {
    every: duration(every),
    timeout: duration(kind === 'script' ? check.number('misc_timeout', 0, valueMax) || every : timeout),
    down: String(down),
    retry: down > 1 ? duration(retry) : undefined,
    warmup: duration(seconds('warmup') ?? every),
  };
  // Old versions of SMTP_CHECK put the target into host blocks.
  const hosts = kind === 'smtp' ? check.all('host') : [];
  return (hosts.length > 0 ? hosts : [check]).flatMap((host) => {
    const target = kind === 'script' ? {} : targetOf(host, written === loaded || kind === 'ping' ? 0 : written);
    if (written + loaded === 0 && target['port'] === undefined && (kind === 'tcp' || kind === 'udp')) {
      check.report.add(
        'lost',
        check,
        `${check.keyword} is omitted, because neither it nor its server has a port; add connect_port`,
      );
      return [];
    }
    return variantsOf(kind, check, levels, definitions).flatMap((options) =>
      checkLine(kind, { ...options, ...target, ...timing }, check, check.report),
    );
  });
}

/** Unlike the other checks, SMTP_CHECK inherits only a `connect_timeout` that is written above it. */
const timeoutAbove = (levels: readonly Directive[]): number | undefined =>
  levels
    .flatMap(({ children }, index) => {
      const inner = levels[index - 1];
      return children.slice(0, inner && children.indexOf(inner)).toReversed();
    })
    .flatMap((one) => (one.keyword === 'connect_timeout' ? [one.toNumber(one.value)] : []))
    .find((seconds) => seconds > 0);

function targetOf(block: Directive, defaultPort: number): Parameters {
  const address = (keyword: string): string | undefined => {
    const found = block.get(keyword);
    return found?.toAddress(found.value);
  };
  return {
    address: address('connect_ip'),
    port: (block.integer('connect_port', 1, 65_535) ?? (defaultPort || undefined))?.toString(),
    from: address('bindto'),
  };
}

/** Makes a check send what keepalived sends, and accept what it accepts. */
const client = 'keepalived';

/** Without a version, the request is HTTP/1.0 and has no Connection header. */
const httpVersions: Readonly<Record<string, string>> = { '1.0C': '1.0', '1.1': '1.1' };

const recordType = (type: Directive): string | undefined =>
  /^(?:A|NS|CNAME|SOA|MX|TXT|AAAA|RRSIG|DNSKEY)$/i.test(type.value)
    ? type.value.toUpperCase()
    : type.ignore(`it does not know the record type ${type.value}`);

/** The options that are specific to the kind. An HTTP check has one set for each URL. */
function variantsOf(
  kind: string,
  check: Directive,
  levels: readonly Directive[],
  { root, globals }: Definitions,
): readonly Parameters[] {
  switch (kind) {
    case 'http':
    case 'https': {
      const urls = check.all('url').filter((url) => url.all('path').length > 0 || url.ignore('it has no path'));
      if (urls.length === 0)
        check.report.add('different', check, `${check.keyword} has no url, so it is ignored, as in keepalived`);
      const ssl = kind === 'https' ? root.get('SSL') : undefined;
      const tls = { ca: ssl?.get('ca')?.value, cert: ssl?.get('certificate')?.value, key: ssl?.get('key')?.value };
      const hasSni = kind === 'https' && check.flag('enable_sni') === true;
      const version = httpVersions[check.get('http_protocol')?.value ?? ''];
      return urls.map((url) => {
        const host = innermost([url, ...levels], (level) => level.get('virtualhost')?.value);
        return { ...urlOptions(url), host, sni: hasSni ? host : undefined, ...tls, client, version };
      });
    }
    case 'smtp':
      return [{ helo: check.get('helo_name')?.value }];
    case 'dns':
      return [{ name: check.first('name')?.value, type: check.accepted(['type'], recordType), client }];
    case 'udp': {
      const bytes = (keyword: string): string | undefined =>
        check
          .get(keyword)
          ?.args.join('')
          .replaceAll(/../g, (byte) => (/^x/i.test(byte) ? '[^]' : `\\x${byte}`));
      const reply = bytes('require_reply');
      return [{ send: bytes('payload'), expect: reply === undefined ? undefined : `^${reply}` }];
    }
    case 'script': {
      const path = check.get('misc_path');
      if (path === undefined) throw malformed(check, 'MISC_CHECK has no misc_path');
      const words = onlyCommand(path);
      if (words.some((word) => word === '' || /\s/.test(word))) {
        check.report.add(
          'lost',
          path,
          'this check is omitted, because a ruleset cannot pass an argument that is empty or contains a space; move the command into a script',
        );
        return [];
      }
      const user = scriptUser(path, check.get('user')?.args ?? [], globals);
      return [
        {
          run: words.join(' '),
          arguments: 'no',
          weighted: check.flag('misc_dynamic') === true ? 'yes' : 'no',
          user,
          client,
        },
      ];
    }
    default:
      return [{}];
  }
}

function urlOptions(url: Directive): Parameters {
  const codes = url.all('status_code').flatMap((status) => {
    if (!status.args.every((code) => /^\d{3}(?:-\d{3})?$/.test(code)))
      throw malformed(status, 'status_code: expected codes such as 200 or 200-299');
    return status.args;
  });
  const pattern = url.get('regex')?.value;
  return {
    path: url.get('path')?.value.replaceAll(';', '%3B') ?? '/',
    status: codes.join(',') || '200-299',
    md5: url.first('digest')?.value.toLowerCase(),
    [url.flag('regex_no_match') === true ? 'lacks' : 'contains']:
      pattern === undefined ? undefined : escapePattern(pattern),
  };
}
