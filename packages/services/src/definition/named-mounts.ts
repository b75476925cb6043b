/** Combines the mount points of `--data-mount` with those that were found. */
import type { Definition } from './options.ts';

const pointsIn = (mounts = ''): readonly string[] => mounts.split(/:(?=\/)/u).filter(Boolean);

/** Adds the mount points of `--data-mount` to a value of `data-mounts`. */
export const withNamedMounts = (mounts: string | undefined, { 'data-mount': named }: Definition): string | undefined =>
  named === undefined ? mounts : [...new Set([...pointsIn(mounts), ...named])].toSorted().join(':');

export const withoutNamedMounts = (
  mounts: string | undefined,
  { 'data-mount': named = [] }: Definition,
): string | undefined =>
  pointsIn(mounts)
    .filter((point) => !named.includes(point))
    .join(':') || undefined;
