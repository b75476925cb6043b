/** Describes why a member could not start a replica of a bundle. */
import type { WeakPoint } from '@systole/api';
import type { Configuration } from '@systole/cib';
import { sh } from '@systole/kernel';

/** What a member reports about a bundle that it could not start. */
export interface UnreadyBundle {
  readonly bundle: string;
  /** `engine`: the container engine is missing or does not work. `room`: the executor would not fit on the disk. */
  readonly lacks: 'engine' | 'image' | 'room';
  /** For `room`: where the executor is installed, and its size. */
  readonly directory?: string;
  readonly neededMb?: number;
}

/** Undefined if the bundle has been deleted since the report. */
export function bundleProblem(
  { resources }: Configuration,
  node: string,
  { bundle: id, lacks, directory = '', neededMb = 0 }: UnreadyBundle,
): WeakPoint | undefined {
  const bundle = resources.find((resource) => resource.id === id);
  if (bundle?.kind !== 'bundle') return undefined;
  const { containerType: engine, container } = bundle;
  const image = container['image'] ?? '';
  if (lacks === 'room') {
    const text = `${node} has no room for the executor of ${id}`;
    return { text, fix: `on ${node}, make sure that ${directory} has ${neededMb} MB free` };
  }
  if (lacks === 'engine')
    return { text: `${engine} does not work on ${node}`, fix: `install or start ${engine} on ${node}` };
  const fix = image.startsWith('localhost/')
    ? `build or load the image ${image} on ${node}`
    : `on ${node}, run: ${sh`${engine} pull ${image}`}`;
  return { text: `${node} does not have the image ${image}`, fix };
}
