/** Condenses the predicted losses into the line that `status` shows. */
import type { Loss, Resilience } from '@systole/api';

const format = 'systole-resilience/1';

export const unknownResilience = (reason: string): Resilience => ({
  format,
  state: 'unknown',
  summary: `Resilience is unknown: ${reason}`,
  losses: [],
});

export function summarizeLosses(losses: readonly Loss[]): Resilience {
  const fatal = losses.filter(({ kind, isSurvived }) => kind === 'node' && !isSurvived);
  const [weakest] = fatal.toSorted((a, b) => severity(b) - severity(a));
  const [problem] = weakest?.problems ?? [];
  if (weakest === undefined || problem === undefined)
    return { format, state: 'resilient', summary: 'Survives the loss of any one node', losses };
  const others =
    fatal.length === 1 ? '' : ` (nor of ${fatal.length - 1} other ${fatal.length === 2 ? 'node' : 'nodes'})`;
  const summary = `Would not survive the loss of ${weakest.name}${others}: ${problem.text}`;
  return { format, state: 'degraded', summary, fix: problem.fix, losses };
}

/** Lost quorum and blocked fencing affect every service. */
const severity = ({ problems: [first] }: Loss): number => first?.resources?.length ?? Number.MAX_SAFE_INTEGER;

/** The losses of `after` that have become worse: no longer survived, or with more services affected. */
export function loweredLosses(before: readonly Loss[], after: readonly Loss[]): readonly Loss[] {
  const isFatal = ({ kind, isSurvived }: Loss): boolean => kind !== 'link' && !isSurvived;
  const effects = ({ kind, name, problems }: Loss): readonly string[] =>
    problems.flatMap((problem) => problem.resources ?? [`${kind} ${name} ${problem.kind}`]);
  // A stranded service counts once, whichever node it runs on: moving it does not lower resilience.
  const known = new Set(before.filter(isFatal).flatMap(effects));
  return after.filter((loss) => isFatal(loss) && effects(loss).some((effect) => !known.has(effect)));
}
