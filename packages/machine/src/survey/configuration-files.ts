/** Finds the configuration files of a program that is about to become a service, and digests them for comparison between nodes. */
import { createHash, subtle } from 'node:crypto';
import type { FileFacts, Installation } from '@systole/api';
import { FileScan, filesMax } from './file-facts.ts';

/** Enough to notice a difference, and short enough to send one for each file. */
const fileDigestLength = 12;

const digestOf = (facts: readonly FileFacts[]): string => {
  const version = facts.map((one) => [one.path, one.content, one.mode, one.owner].join()).toSorted();
  return createHash('sha256').update(version.join('\n')).digest('hex');
};

/** The places where a program of this name usually has its configuration. */
export const usualConfiguration = (name: string): readonly string[] => [
  ...['', '.conf', '.cfg', '.ini', '.env', '.json', '.toml', '.yaml', '.yml'].map((end) => `/etc/${name}${end}`),
  `/etc/default/${name}`,
  `/etc/sysconfig/${name}`,
];

/** Only /etc counts as configuration. Programs differ between nodes during every rolling update. */
export async function digestConfiguration(
  name: string,
  candidates: readonly string[],
): Promise<Required<Pick<Installation, 'configuration' | 'configurationFiles'>>> {
  const paths = [...new Set(candidates)].filter((path) => /^\/etc\/[^,*?]+$/.test(path));
  const key = await subtle.importKey('raw', Buffer.from(name), { name: 'HMAC', hash: 'SHA-256' }, false, ['sign']);
  const configuration: Record<string, string> = {};
  const configurationFiles: Record<string, string> = {};
  for (const path of paths.filter((one) => !paths.some((other) => one.startsWith(`${other}/`)))) {
    // What a standby check could not read, such as a very large directory, is not proposed for one.
    const facts = await new FileScan({ key, volumes: [], previous: new Map() }).read([path]).catch(() => []);
    if ((facts[0]?.type ?? 'missing') === 'missing') continue;
    if (Object.keys(configurationFiles).length + facts.length > filesMax) continue;
    configuration[path] = digestOf(facts);
    for (const one of facts) configurationFiles[one.path] = digestOf([one]).slice(0, fileDigestLength);
  }
  return { configuration, configurationFiles };
}
