/** The state that an action of the console asks for. It is the same as that of the equivalent shell command. */
import type { Draft as Action } from '@systole/api';
import { Draft } from '@systole/language/draft/draft';
import { standbyArguments } from '@systole/language/edits/edits';
import { untagged } from '@systole/language/edits/find';
import { bannedNode, readTarget, withMovedResource } from '@systole/language/edits/move';
import { factsOf, namedNodes } from '@systole/language/edits/operation';
import { readText } from '@systole/language/text/words';
import type { Snapshot } from './verdict.ts';
import * as wanted from './wanted-state.ts';

/** The action must have been planned successfully for `before`. */
export function wantedByDraft(action: Action, before: Snapshot): wanted.WantedState | undefined {
  if ('act' in action && action.act === 'cleanUp')
    return wanted.withoutFailures(wanted.subjectsNamed(before.status, action.resource), action.node);
  if (!('lines' in action)) return undefined;
  const commands = action.lines.flatMap((line) => readText(line).statements);
  // A command may refer to what the same draft defines, which `before` does not have.
  if (commands.some(({ words }) => words[0]?.text === 'configure')) return undefined;
  const states = commands.flatMap(
    ({ words }) =>
      wantedBy(
        words.map(({ text }) => text),
        before,
      ) ?? [],
  );
  if (states.length <= 1) return states[0];
  return {
    concerns: (report) => states.flatMap((one) => one.concerns(report)),
    unmet: (report, cib) => states.flatMap((one) => one.unmet(report, cib)),
  };
}

function wantedBy([level, command, ...args]: readonly string[], before: Snapshot): wanted.WantedState | undefined {
  const draft = new Draft(before.cib.configuration);
  const facts = factsOf(before.status, 0);
  const subjects = (): readonly wanted.Subject[] => wanted.subjectsOf(draft, untagged(draft, args));
  switch (`${level} ${command}`) {
    case 'node standby':
      return wanted.emptied(namedNodes(standbyArguments(args).names, facts));
    case 'node online':
      return wanted.outOfStandby(namedNodes(args, facts));
    case 'resource start':
    case 'service start':
      return wanted.started(subjects(), before.status);
    case 'resource stop':
    case 'service stop':
      return wanted.stopped(subjects());
    case 'resource promote':
    case 'resource demote':
      return wanted.promoted(subjects(), command === 'promote');
    case 'resource restart':
      return wanted.restarted(draft, untagged(draft, args), before.status, before.cib);
    case 'resource move':
      return wanted.placedElsewhere(draft, readTarget(withMovedResource(draft, args), facts));
    case 'resource ban': {
      const target = readTarget(args, facts);
      return wanted.bannedFrom(target.id, bannedNode(target));
    }
    default:
      return undefined;
  }
}
