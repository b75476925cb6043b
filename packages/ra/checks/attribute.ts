/**
 * Parses the meta attribute `health-check`: a URL with options, or a shell command. Validation (`cib`) and the checker
 * both use this parser, so a value that is accepted always runs. It does no I/O.
 */
import { httpCheck, type NetworkCheck, tcpCheck } from './endpoint.ts';
import { literalPattern, patternProblem } from './pattern-syntax.ts';
import { RulesError } from './words.ts';

export type ParsedHealthCheck =
  | { readonly kind: 'command' }
  | (NetworkCheck & {
      /** The URL for messages. It omits the login and the query, which may contain secrets. */
      readonly label: string;
      /** Set if the check may not run as its author intended. */
      readonly warning?: Remark;
    })
  | { readonly kind: 'invalid'; readonly problem: string };

interface Remark {
  /** Completes the sentence "health-check=VALUE …". */
  readonly reason: string;
  readonly advice: string;
}

type UrlCheck = NetworkCheck & { readonly warning?: Remark };

export function parseHealthCheck(value: string): ParsedHealthCheck {
  const [url = '', ...options] = value.trim().split(/\s+/u);
  if (!/^\w+:\/\//u.test(url)) return { kind: 'command' };
  if (!/^(?:https?:|tcp:)/iu.test(url))
    return {
      kind: 'invalid',
      problem: 'the URL must begin with http://, https:// or tcp://; for any other protocol, use a command',
    };
  const label = url.replace(/(?<=\/\/)[^/]*@/u, '').replace(/\?.*/u, '');
  try {
    return { ...(url.startsWith('tcp://') ? parseTcp(url, options) : parseHttp(url, options)), label };
  } catch (error) {
    if (!(error instanceof RulesError)) throw error;
    return { kind: 'invalid', problem: error.problem };
  }
}

function parseTcp(url: string, words: readonly string[]): UrlCheck {
  const address = URL.parse(url)?.host ?? url.slice('tcp://'.length);
  if (!/:\d+$/u.test(words.at(-1) ?? '')) return tcpCheck(address, words);
  const warning = { reason: 'checks only its first address', advice: 'use a shell command to check several' };
  return { ...tcpCheck(address, []), warning };
}

/** Text such as `C++` or `[OK` is not a regular expression, but its meaning is clear. */
function parseHttp(url: string, words: readonly string[]): UrlCheck {
  const isPattern = (word: string): boolean => word.startsWith('contains=');
  const options = ['status=200-399', ...words.filter((word) => !isPattern(word))];
  const pattern = words.findLast(isPattern)?.slice('contains='.length);
  if (pattern === undefined) return httpCheck(url, options);
  const problem = patternProblem(pattern);
  if (problem === undefined) return httpCheck(url, [...options, `contains=${pattern}`]);
  const warning = {
    reason: `searches for the literal text "${pattern}", which is not a valid regular expression (${problem})`,
    advice: 'correct the expression, or escape its special characters with a backslash',
  };
  return { ...httpCheck(url, [...options, `contains=${literalPattern(pattern)}`]), warning };
}
