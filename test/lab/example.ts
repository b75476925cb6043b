/** Loads an example's configuration unchanged, except that the lab's power switch replaces its fence device. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../support/repository.ts';

/**
 * `path` is relative to `examples/`. `replaced` maps texts of the example, such as paths, to their values on this host.
 */
export async function example(path: string, replaced: Readonly<Record<string, string>> = {}): Promise<string> {
  const written = await readFile(join(root, 'examples', path), 'utf8');
  const [device] = /^primitive power stonith:fence_ipmilan(?:.*\\\n)*.*\n/mu.exec(written) ?? [];
  if (device === undefined) throw new Error(`examples/${path} has no fence device named power`);
  // Keep the example's host list, so that the fencer need not query the device first.
  const [, map = ''] = /pcmk_host_map="(.*?)"/u.exec(device) ?? [];
  const hosts = map.replaceAll(/:[^;]*;?/gu, ' ').trim();
  const list = hosts === '' ? '' : `pcmk_host_list="${hosts}" `;
  let text = written.replace(
    device,
    `primitive power stonith:fence_netns params socket=POWER ${list}op monitor interval=60s\n`,
  );
  for (const [from, to] of Object.entries(replaced)) {
    if (!text.includes(from)) throw new Error(`examples/${path} has no ${from}`);
    text = text.replaceAll(from, to);
  }
  return text;
}
