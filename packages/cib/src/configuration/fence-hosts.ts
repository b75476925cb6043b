/** Reads the nodes that a fence device lists in its parameters. Shared by the fencer and the policy engine. */

/** Parses `pcmk_host_list`: names separated by commas, semicolons or spaces. */
export const readHostList = (text = ''): readonly string[] => text.split(/[,;\s]+/).filter((name) => name !== '');

/** Whether a device may be able to fence the node: its host list or map names the node, or it has neither. */
export function isFenceHost(parameters: Readonly<Record<string, string>>, node: string): boolean {
  const mapped = readHostMap(parameters['pcmk_host_map']).map(([name]) => name);
  const names = [...readHostList(parameters['pcmk_host_list']), ...mapped];
  return names.length === 0 || names.some((name) => name.toLowerCase() === node.toLowerCase());
}

/**
 * Parses `pcmk_host_map`: `node:port;node=port,port`. A list of ports is passed on as one string. A backslash escapes
 * a separator in a port, as in `n1:Web\ 1`.
 */
export const readHostMap = (text = ''): readonly (readonly [node: string, port: string])[] =>
  (text.match(/(?:\\[;\s]|[^;\s])+/g) ?? [])
    .map((entry) => /^([^:=]+)[:=](.+)$/.exec(entry))
    .filter((match) => match !== null)
    .map(([, node = '', port = '']) => [node, port.replaceAll(/\\([;:=\s])/g, '$1')] as const);
