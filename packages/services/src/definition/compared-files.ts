/** Decides which of the configuration files that the nodes have found are compared from now on. */
import type { Installation } from '@systole/api';
import { isWithin } from '../state/service-data.ts';
import type { SurveyedNode } from './preflight.ts';

/** A directory in which more files differ is specific to each node, and is left out as a whole. */
const exclusionsMax = 10;

export interface ComparedFiles {
  /** For `standby-files`. */
  readonly compared: readonly string[];
  /** For `standby-files-exclude`: those of `differing` that are inside a compared directory. */
  readonly excluded: readonly string[];
  /** A file that differs from the start may be meant to, so it is not compared later. */
  readonly differing: readonly string[];
}

type Digests = Installation['configuration'];

const pathsIn = (all: readonly Digests[]): readonly string[] => [...new Set(all.flatMap((one) => Object.keys(one)))];

const differs = (all: readonly Digests[], path: string): boolean => new Set(all.map((one) => one[path])).size > 1;

const outermost = (paths: readonly string[]): readonly string[] =>
  [...new Set(paths)].filter((path) => !paths.some((other) => other !== path && isWithin(path, other)));

/** A meta attribute cannot list every file name, so the directory stands for such a file. */
const listable = (path: string): string => path.replace(/\/[^/]*[^\w./@+:=~-].*/su, '');

export function comparedFiles(nodes: readonly SurveyedNode[]): ComparedFiles {
  const all = nodes.map(({ installation }) => installation);
  const roots = all.map(({ configuration }) => configuration);
  const files = all.flatMap(({ configurationFiles }) => (configurationFiles === undefined ? [] : [configurationFiles]));
  const found = pathsIn(roots);
  const changed = pathsIn(files).filter((path) => differs(files, path));
  const differing = outermost(
    found
      .filter((root) => differs(roots, root))
      .flatMap((root) => {
        const inside = outermost(changed.filter((path) => isWithin(path, root)).map(listable));
        const isFew = inside.length > 0 && inside.length <= exclusionsMax;
        return isFew && inside.every((path) => isWithin(path, root)) ? inside : root;
      }),
  );
  const compared = found.filter((root) => !differing.some((path) => isWithin(root, path)));
  return { compared, excluded: differing.filter((path) => compared.some((root) => isWithin(path, root))), differing };
}
