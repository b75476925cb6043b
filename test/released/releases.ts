import { read } from '../support/repository.ts';

/** The versions in the changelog, newest first. */
export const releases: readonly string[] = [...read('CHANGELOG.md').matchAll(/^## \[?(\d+\.\d+\.\d+)/gmu)].map(
  ([, version = '']) => version,
);

export const releasesSince = (first: string): readonly string[] => releases.slice(0, releases.indexOf(first) + 1);
