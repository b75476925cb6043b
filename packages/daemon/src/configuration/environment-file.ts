/** The `environment_file` setting: variables that the site's agents and webhooks need, such as a proxy or cloud credentials. */
import { readFileBounded } from '@systole/linux/system/bounded-files';
import { checkedEnvironment } from '@systole/ra/environment-file';
import { readProxy } from './proxy.ts';
import type { SettingsFile } from './settings-file.ts';

/** Problems are added to `file`. They never quote a line, which may hold a secret. */
export function readEnvironmentFile(
  file: SettingsFile<{ readonly environment_file?: string }>,
): Readonly<Record<string, string>> {
  if (file.written.environment_file === undefined) return {};
  const path = file.absolute(file.written.environment_file);
  let text: string;
  try {
    text = readFileBounded(path).toString();
  } catch (error) {
    file.refuse(['environment_file'], `cannot be read: ${(error as Error).message}`);
    return {};
  }
  // Decoding has replaced the invalid bytes. They are harmless in a comment.
  const undecoded = text.split('\n').findIndex((line) => !/^\s*[#;]/.test(line) && line.includes('\ufffd'));
  if (undecoded !== -1) {
    file.refuse(['environment_file'], `is not UTF-8 (${path}:${undecoded + 1}); save the file as UTF-8`);
    return {};
  }
  const { variables, invalidLines } = checkedEnvironment(text);
  for (const line of invalidLines)
    file.refuse(['environment_file'], `has an invalid line (${path}:${line}); write NAME=value or NAME="value"`);
  for (const protocol of ['http', 'https'] as const) {
    const proxy = readProxy(protocol, variables);
    if (!proxy.ok) file.warn(['environment_file'], `has a proxy that webhooks cannot use: ${proxy.error}`);
  }
  return variables;
}
