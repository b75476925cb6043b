/** Reads the proxy variables of `environment_file` as curl does, because agents use curl with the same variables. */
import { BlockList, isIP } from 'node:net';
import { fail, ok, type Result } from '@systole/kernel/result';

type Environment = Readonly<Record<string, string | undefined>>;

/** curl's default for a proxy without a scheme. */
const defaultPort = 1080;

/** As in systemd, a comment after a value becomes part of it. No proxy setting contains such text. */
const valueOf = (environment: Environment, name: string): string =>
  (environment[name] || environment[name.toUpperCase()] || '').replace(/(?:^|\s)#.*/u, '').trim();

/** The proxy for a protocol, or undefined if there is none. The error never quotes the value, which may have a password. */
export function readProxy(protocol: 'http' | 'https', environment: Environment): Result<URL | undefined, string> {
  const name = `${protocol}_proxy`;
  const value = valueOf(environment, name);
  if (value === '') return ok(undefined);
  const [, scheme, login, place = ''] = /^(?:([a-z\d]+):\/\/)?(?:(.*)@)?(.*)$/iu.exec(value) ?? [];
  const port = scheme === undefined && !/:\d+\/?$/u.test(place) ? `:${defaultPort}` : '';
  const escaped = login?.replaceAll(/[#/?@\\]|%(?![\da-f]{2})/giu, (character) => encodeURIComponent(character));
  const url = URL.parse(
    `${scheme ?? 'http'}://${escaped === undefined ? '' : `${escaped}@`}${place.replace(/\/$/u, '')}${port}`,
  );
  return url?.protocol === 'http:' || url?.protocol === 'https:'
    ? ok(url)
    : fail(`${name} is not an HTTP proxy; write ${name}=http://HOST:PORT`);
}

/** Whether requests to the URL are meant to use a proxy. */
export const hasProxy = (url: URL, environment: Environment): boolean =>
  valueOf(environment, `${protocolOf(url)}_proxy`) !== '' && !bypassesProxy(url, environment);

const protocolOf = (url: URL): 'http' | 'https' => (url.protocol === 'https:' ? 'https' : 'http');

/** The options of an HTTP agent for requests to the URL. @throws if the proxy setting is invalid. */
export function proxyOptions(url: URL, environment: Environment): { readonly proxyEnv?: Environment } {
  if (!hasProxy(url, environment)) return {};
  const proxy = readProxy(protocolOf(url), environment);
  if (!proxy.ok) throw new Error(`environment_file: ${proxy.error}`);
  return { proxyEnv: { [`${protocolOf(url)}_proxy`]: proxy.value?.href } };
}

/** Whether `no_proxy` names the URL's host: by itself, with its port, by its domain, or by its network. */
export function bypassesProxy(url: URL, environment: Environment): boolean {
  const host = url.hostname.replaceAll(/^\[|\]$|\.$/gu, '');
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  const entries = valueOf(environment, 'no_proxy')
    .toLowerCase()
    .split(/[\s,]+/u);
  return entries.some((entry) => {
    if (entry === '*' || entry === `${url.hostname}:${port}`) return true;
    if (isIP(host) !== 0) return containsAddress(entry.replaceAll(/[[\]]/gu, ''), host);
    const domain = entry.replaceAll(/^\*?\.|\.$/gu, '');
    return host === domain || host.endsWith(`.${domain}`);
  });
}

/** `entry` is an address, a network such as 10.0.0.0/8, or a range such as 10.0.0.1-10.0.0.9. */
function containsAddress(entry: string, address: string): boolean {
  const [, first = '', prefix, last = first] = /^([^/-]*)(?:\/(\d+)|-(.*))?$/u.exec(entry) ?? [];
  const family = isIP(address) === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  try {
    if (prefix === undefined) list.addRange(first, last, family);
    else list.addSubnet(first, Number(prefix), family);
  } catch {
    return false; // a host name, or an address of the other family
  }
  return list.check(address, family);
}
