/**
 * Files of `NAME=value` lines, as systemd's `EnvironmentFile=` reads them: no expansion, and `#` starts a comment only at the start
 * of a line. Node's `parseEnv` would cut a password at its `#`, and skips invalid lines silently.
 */

export interface ParsedEnvironment {
  readonly variables: Readonly<Record<string, string>>;
  /** Line numbers, starting at 1. */
  readonly invalidLines: readonly number[];
}

const assignment = /^(?:export\s+)?([A-Za-z_]\w*)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|(?!["'“‘])(.*))$/;

export function parseEnvironment(text: string): ParsedEnvironment {
  const variables = new Map<string, string>();
  const invalidLines: number[] = [];
  for (const [index, raw] of text.split(/\r\n?|\n/).entries()) {
    const line = raw.trim(); // also removes a byte order mark
    if (line === '' || /^[#;]/.test(line)) continue;
    const [, name, doubleQuoted, singleQuoted, plain] = assignment.exec(line) ?? [];
    if (name === undefined || line.includes('\0') || line.endsWith('\\')) invalidLines.push(index + 1);
    else variables.set(name, doubleQuoted?.replaceAll(/\\(["\\$`])/g, '$1') ?? singleQuoted ?? plain ?? '');
  }
  return { variables: Object.fromEntries(variables), invalidLines };
}

export const formatEnvironment = (variables: Readonly<Record<string, string>>): string =>
  Object.entries(variables)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\$`]/g, String.raw`\$&`)}"\n`)
    .join('');
