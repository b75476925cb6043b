/**
 * Notices that this machine could not start a replica of a bundle, because it lacks the container engine, the image, or room
 * for the executor. The probe of a container succeeds without any of them.
 */
import { readdir, stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import process from 'node:process';
import type { Configuration, ResourceHistory } from '@systole/cib';
import { mayRun } from '@systole/crm';
import { ignoreCodes } from '@systole/kernel';
import { runFile } from '@systole/machine/system/run-file';
import { programMs } from '@systole/machine/system/systemctl';
import type { UnreadyBundle } from '@systole/status/resilience/unready-bundles';

/** A call of the container engine takes about 50 ms of CPU time. */
const recheckMs = 15_000;
/** The executor is a copy of Node.js, its libraries and this release's programs. */
const executorSizeFactor = 1.25;
const megabyte = 1024 * 1024;

type Bundle = Extract<Configuration['resources'][number], { kind: 'bundle' }>;

export class BundleWatch {
  readonly #runtimes: string;
  #key = '';
  #validUntil = 0;
  #unready: readonly UnreadyBundle[] = [];

  /** `runtimes` is the directory in which the executor is installed. */
  constructor(runtimes: string) {
    this.#runtimes = runtimes;
  }

  /** `history` is this node's. A bundle that has a replica here needs no check. */
  async check(
    { resources }: Configuration,
    history: readonly ResourceHistory[],
    now: number,
  ): Promise<readonly UnreadyBundle[]> {
    const idle = resources
      .filter((resource) => resource.kind === 'bundle')
      .filter(
        ({ id, containerType }) => !history.some((one) => one.id.startsWith(`${id}-${containerType}-`) && mayRun(one)),
      );
    const key = JSON.stringify(idle.map(({ id, containerType, container }) => [id, containerType, container['image']]));
    if (key === this.#key && now < this.#validUntil) return this.#unready;
    const lacking = idle.some(({ primitive }) => primitive !== undefined)
      ? await lackingRoom(this.#runtimes)
      : undefined;
    const images = new Map<string, UnreadyBundle['lacks'] | undefined>();
    const unready: UnreadyBundle[] = [];
    for (const bundle of idle) {
      const image = `${bundle.containerType} ${bundle.container['image']}`;
      if (!images.has(image)) images.set(image, await lackingSoftware(bundle));
      const lacks = images.get(image);
      if (lacks !== undefined) unready.push({ bundle: bundle.id, lacks });
      else if (bundle.primitive !== undefined && lacking !== undefined)
        unready.push({ bundle: bundle.id, lacks: 'room', ...lacking });
    }
    [this.#key, this.#validUntil, this.#unready] = [key, now + recheckMs, unready];
    return unready;
  }
}

async function lackingSoftware({
  containerType,
  container: { image },
}: Bundle): Promise<UnreadyBundle['lacks'] | undefined> {
  if (image === undefined || !['podman', 'docker'].includes(containerType)) return undefined;
  try {
    await runFile(containerType, ['image', 'inspect', '--format={{.Id}}', '--', image], { timeout: programMs });
    return undefined;
  } catch (error) {
    const { code, killed, stderr = '' } = error as { code?: unknown; killed?: boolean; stderr?: string };
    // A busy engine does not show that anything is missing.
    if (killed === true) return undefined;
    if (code !== 'ENOENT' && typeof code !== 'number') throw error;
    return /no such image|image not known|no such object/i.test(stderr) ? 'image' : 'engine';
  }
}

/** An executor from before a reboot or an upgrade is deleted to make room for the new one. */
async function lackingRoom(runtimes: string): Promise<Pick<UnreadyBundle, 'directory' | 'neededMb'> | undefined> {
  const installed = await readdir(runtimes).catch(ignoreCodes('ENOENT'));
  if (installed?.some((name) => !name.includes('.')) === true) return undefined;
  const directory = installed === undefined ? dirname(runtimes) : runtimes;
  const [{ bsize, bfree }, { size }] = await Promise.all([statfs(directory), stat(process.execPath)]);
  const neededBytes = size * executorSizeFactor;
  return bsize * bfree >= neededBytes ? undefined : { directory, neededMb: Math.ceil(neededBytes / megabyte) };
}
