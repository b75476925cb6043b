/** Condenses the predicted losses into the lines that `status` shows. */
import type { Loss, LossProblem, Resilience, ServiceRow, WeakPoint } from '@systole/api';
import { counted, sh } from '@systole/kernel';

const format = 'systole-resilience/1';

export const unknownResilience = (reason: string): Resilience => ({
  format,
  state: 'unknown',
  summary: `Resilience is unknown: ${reason}`,
  losses: [],
});

/** Whether the state is `degraded` because of a current outage, which the predictions for the nodes do not cover. */
export const isAlreadyDegraded = ({ state, losses }: Resilience): boolean =>
  state === 'degraded' && losses.every(({ kind, isSurvived }) => kind !== 'node' || isSurvived);

/** How many services a problem affects. Lost quorum and blocked fencing affect all of them. */
const reachOf = ({ kind, resources }: LossProblem): number =>
  kind === 'data' ? 1 : (resources?.length ?? Number.MAX_SAFE_INTEGER);

/** Weak points with the same fix are listed once. */
export function summarizeLosses(losses: readonly Loss[], risks: readonly WeakPoint[]): Resilience {
  const problems = losses
    .filter(({ kind, isSurvived }) => kind === 'node' && !isSurvived)
    .flatMap(({ name, problems: own }) =>
      own.filter(({ isDrainOnly }) => isDrainOnly !== true).map((problem) => ({ name, ...problem })),
    )
    .toSorted((a, b) => reachOf(b) - reachOf(a));
  const fatal = [...Map.groupBy(problems, ({ fix }) => fix)].map(([fix, [first, ...more]]) => {
    const others =
      more.length === 0
        ? ''
        : ` or ${more.length === 1 ? more[0]?.name : `any of ${counted(more.length, 'other node')}`}`;
    const isOfFirst = first?.kind === 'quorum' && more.some(({ text }) => text !== first.text);
    const problem = `${isOfFirst ? `without ${first?.name}, ` : ''}${first?.text}`;
    return { text: `would not survive the loss of ${first?.name}${others}: ${problem}`, fix };
  });
  const retries = losses.flatMap(({ name, problems: own }) =>
    own
      .filter(({ needsRetry }) => needsRetry === true)
      .map(({ text, fix }) => ({ text: `without ${name}, ${text}`, fix })),
  );
  const [weakest, ...others] = [...fatal, ...retries, ...risks].filter(
    ({ fix }, index, all) => all.findIndex((one) => one.fix === fix) === index,
  );
  const survives = 'Survives the loss of any one node';
  if (weakest === undefined) return { format, state: 'resilient', summary: survives, losses };
  const rest = { fix: weakest.fix, ...(others.length === 0 ? {} : { otherWeakPoints: others }), losses };
  return fatal.length === 0
    ? { format, state: 'resilient', summary: `${survives}, but ${weakest.text}`, risk: weakest, ...rest }
    : { format, state: 'degraded', summary: weakest.text.replace(/^w/, 'W'), ...rest };
}

/** Survival is not promised while nothing shows whether a failover would work, as with files that differ between the nodes. */
export function withDoubts(result: Resilience, [doubt]: readonly WeakPoint[]): Resilience {
  if (result.state !== 'resilient' || doubt === undefined) return result;
  const { text, fix } = result.risk ?? doubt;
  return { ...result, summary: `Probably survives the loss of any one node, but ${text}`, risk: { text, fix }, fix };
}

/** Says which of the services with `fast-failover` would get one. One that would not is the least serious weak point. */
export function withFastFailovers(result: Resilience, services: readonly ServiceRow[] = []): Resilience {
  const fast = services.filter(({ failover }) => failover?.isFast === true).map(({ name }) => name);
  const slow = services
    .filter(({ state, failover }) => state === 'healthy' && failover?.isFast === false)
    .map(({ name, failover }) => ({
      text: `${name} would not fail over fast, because ${failover?.reason}`,
      fix: `see docs/how-to/fast-failover.md#requirements, or run: ${sh`systole service set ${name} --unset fast-failover`}`,
    }));
  if (result.state !== 'resilient') return result;
  const risk = result.risk === undefined ? slow.shift() : undefined;
  return {
    ...result,
    ...(fast.length > 0 && { fastFailovers: fast }),
    ...(risk && { summary: `${result.summary}, but ${risk.text}`, risk, fix: risk.fix }),
    ...(slow.length > 0 && { otherWeakPoints: [...(result.otherWeakPoints ?? []), ...slow] }),
  };
}

/** The losses of `after` that have become worse, each with only its new problems. */
export function loweredLosses(before: readonly Loss[], after: readonly Loss[]): readonly Loss[] {
  const effects = ({ kind, name }: Loss, problem: Loss['problems'][number]): readonly string[] =>
    problem.resources ?? [kind === 'link' ? `link ${name}` : `${kind} ${name} ${problem.kind}`];
  // A link matters as soon as it has no backup, even if one node could continue alone.
  const matters = ({ kind, isSurvived }: Loss): boolean => kind === 'link' || !isSurvived;
  // A stranded service counts once, whichever node it runs on: moving it does not lower resilience.
  const known = new Set(before.filter(matters).flatMap((loss) => loss.problems.flatMap((one) => effects(loss, one))));
  return after.filter(matters).flatMap((loss) => {
    const problems = loss.problems.filter((one) => effects(loss, one).some((effect) => !known.has(effect)));
    return problems.length === 0 ? [] : [{ ...loss, problems }];
  });
}
