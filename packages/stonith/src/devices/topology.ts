/** Fencing topology. Levels are tried in order until one succeeds, and a level succeeds if all its devices do. */
import type { FencingLevel, FencingTarget } from '@systole/cib';
import { byNumber, sameName } from '@systole/kernel';
import { compilePosixRegex } from '@systole/kernel/posix-regex';
import type { FencerNode } from '../contract/contract.ts';

export const levelIndexMax = 9;

/** The target's devices, by ascending level. Empty if it has no topology, in which case any capable device will do. */
export function levelsFor(
  target: string,
  levels: readonly FencingLevel[],
  nodes: readonly FencerNode[],
): readonly (readonly string[])[] {
  const named = levels.filter((level) => level.target.type === 'node' && sameName(level.target.name, target));
  const fitting = named.length > 0 ? named : sameKind(levels.filter((level) => matches(level.target, target, nodes)));
  const valid = fitting.filter(({ index }) => index >= 1 && index <= levelIndexMax);
  const indexes = [...new Set(valid.map(({ index }) => index))].toSorted(byNumber);
  return indexes.map((index) => valid.filter((level) => level.index === index).flatMap(({ devices }) => devices));
}

/**
 * If several patterns or attributes match, keeps only the levels of the first one configured, so that topologies are
 * never mixed.
 */
function sameKind(levels: readonly FencingLevel[]): readonly FencingLevel[] {
  const key = ({ target }: FencingLevel): string => JSON.stringify(target);
  const first = levels[0];
  return first === undefined ? [] : levels.filter((level) => key(level) === key(first));
}

function matches(target: FencingTarget, name: string, nodes: readonly FencerNode[]): boolean {
  switch (target.type) {
    case 'node':
      return sameName(target.name, name);
    case 'pattern': {
      const pattern = compilePosixRegex(target.pattern, { hasDigitEscapes: true });
      return pattern.ok && pattern.value.match(name) !== undefined;
    }
    case 'attribute': {
      const node = nodes.find((candidate) => sameName(candidate.name, name));
      return node?.attributes[target.name] === target.value;
    }
  }
}
