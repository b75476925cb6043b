/** Parses the addresses in configuration files. */
export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/** The default port of arbiters, and of sites for voting on tickets. */
export const arbiterPort = 5416;

/** Accepts `10.0.0.1`, `10.0.0.1:5405`, `fd00::1` and `[fd00::1]:5405`. */
export function addressOf(text: string, port: number): HostAndPort {
  const withPort = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(text);
  if (withPort !== null) return { host: withPort[1] ?? withPort[2] ?? '', port: Number(withPort[3]) };
  return { host: text.replace(/^\[|\]$/g, ''), port };
}
