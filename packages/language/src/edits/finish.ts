/** Follow-up steps for commands with a temporary effect: how to complete a restart or move, and how to undo a move. */
import type { Draft, Plan } from '@systole/api';
import { parseDuration } from '@systole/kernel';
import { restartIsOver } from './line.ts';

/** @param placesOf Returns the nodes on which a resource is currently running. */
export function finishOf(
  draft: Draft,
  placesOf: (resource: string) => readonly string[],
): Pick<Plan, 'finish' | 'back'> {
  const [line = '', ...others] = 'lines' in draft ? draft.lines : [];
  const [level, command, id = '', ...more] = line.trim().split(/\s+/);
  if (others.length > 0 || level !== 'resource') return {};
  if (command === 'restart' && more.at(-1) !== restartIsOver)
    return { finish: { when: 'stopped', draft: { lines: [`${line.trim()} ${restartIsOver}`] } } };
  if (command !== 'move' || more.some((word) => parseDuration(word).ok)) return {};
  const [from, ...rest] = placesOf(id);
  return {
    finish: { when: 'idle', draft: { lines: [`resource clear ${id}`] } },
    ...(from === undefined || rest.length > 0 ? {} : { back: { lines: [`resource move ${id} ${from}`] } }),
  };
}
