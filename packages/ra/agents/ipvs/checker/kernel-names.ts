/** Names services and real servers as the kernel lists them, which may differ from how a ruleset spells them. */
import { isIPv6, SocketAddress } from 'node:net';

function split(endpoint: string): { readonly host: string; readonly port: string | undefined } {
  if (isIPv6(endpoint)) return { host: `[${endpoint}]`, port: undefined };
  const [, host = endpoint, port] = /^(\[.+\]|[^:]+)(?::(\d+))?$/u.exec(endpoint) ?? [];
  return { host, port };
}

function canonicalHost(host: string): string {
  const address = host.slice(1, -1);
  return host.startsWith('[') && isIPv6(address) ? `[${new SocketAddress({ address, family: 'ipv6' }).address}]` : host;
}

/** `[2001:0DB8::0080]:080` becomes `[2001:db8::80]:80`. */
export function canonicalEndpoint(endpoint: string): string {
  const { host, port } = split(endpoint);
  return port === undefined ? endpoint : `${canonicalHost(host)}:${Number(port)}`;
}

/**
 * Only NAT can change the port, so ipvsadm gives any other server its service's port. Under a firewall mark, a server
 * keeps the port that it is written with. `command` is the ipvsadm command that adds the server.
 */
export function kernelAddress(service: string, address: string, command: string): string {
  const { host, port } = split(address);
  const servicePort = /:(\d+)$/u.exec(service)?.[1];
  const keepsPort = servicePort === undefined || /\s(?:-m|--masq\w*)(?:\s|$)/u.test(command);
  return `${canonicalHost(host)}:${Number((keepsPort ? port : undefined) ?? servicePort ?? 0)}`;
}
