/** Loads an example's configuration unchanged, except that the lab's power switch replaces its fence devices. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../support/repository.ts';

/**
 * `path` is relative to `examples/`. `replaced` maps texts of the example, such as paths, to their values on this host.
 */
export async function example(path: string, replaced: Readonly<Record<string, string>> = {}): Promise<string> {
  const written = await readFile(join(root, 'examples', path), 'utf8');
  const [devices] = /(?:^primitive power-\w+ stonith:fence_ipmilan(?:.*\\\n)*.*\n)+/mu.exec(written) ?? [];
  if (devices === undefined) throw new Error(`examples/${path} has no fence devices named power-NODE`);
  // Keep the example's host lists, so that the fencer need not query the device first.
  const hosts = [...devices.matchAll(/pcmk_host_list=(\w+)/gu)].map(([, host]) => host).join(' ');
  let text = written.replace(
    devices,
    `primitive power stonith:fence_netns params socket=POWER pcmk_host_list="${hosts}" op monitor interval=60s\n`,
  );
  for (const [from, to] of Object.entries(replaced)) {
    if (!text.includes(from)) throw new Error(`examples/${path} has no ${from}`);
    text = text.replaceAll(from, to);
  }
  return text;
}
