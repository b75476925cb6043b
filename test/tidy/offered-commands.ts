/** The shell's commands, for the tests that require something of each. */
import { type Command, isLevel, isOffered, type Level } from '../../packages/cli/src/interpreter/command-tree.ts';
import { root } from '../../packages/cli/src/tree/root.ts';

const offered = (level: Level, path: readonly string[]): readonly (readonly [string, Command])[] =>
  level.children.filter(isOffered).flatMap((entry) => {
    const here = [...path, entry.word];
    return isLevel(entry) ? offered(entry, here) : [[here.join(' '), entry] as const];
  });

export const commandsByPath: ReadonlyMap<string, Command> = new Map(offered(root, []));
export const offeredCommands = [...commandsByPath.keys()];
