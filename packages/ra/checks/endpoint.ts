/** Turns a URL or HOST:PORT into a check and the address that it connects to. */
import { type Check, parseCheck } from './check-line.ts';
import { RulesError } from './words.ts';

export interface NetworkCheck {
  readonly kind: 'network';
  readonly check: Check;
  readonly address: string;
}

/** @throws RulesError if the address or an option is invalid. */
export function tcpCheck(address: string, options: readonly string[]): NetworkCheck {
  const port = /^(?:\[[^\s]+\]|[^\s:/]+):([1-9]\d*)$/u.exec(address)?.[1];
  if (port === undefined) throw new RulesError(0, `"${address}" must have the form HOST:PORT`);
  return { kind: 'network', check: parseCheck(['tcp', `port=${port}`, ...options], 0), address };
}

/** Like browsers, keeps a percent sign that begins no valid escape sequence. */
const percentDecode = (text: string): string =>
  text.replaceAll(/(?:%[\da-f]{2})+/giu, (escapes) => {
    try {
      return decodeURIComponent(escapes);
    } catch {
      return escapes;
    }
  });

/** @throws RulesError if the URL or an option is invalid. */
export function httpCheck(text: string, options: readonly string[]): NetworkCheck {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/u.test(url.protocol))
    throw new RulesError(0, 'the URL must begin with http:// or https://');
  const { protocol, host, pathname, search, username, password } = url;
  const login =
    username === '' && password === ''
      ? []
      : [`user=${percentDecode(username)}`, `password=${percentDecode(password)}`];
  const words = [protocol.slice(0, -1), `path=${pathname}${search}`, ...login, ...options];
  return { kind: 'network', check: parseCheck(words, 0), address: host };
}
