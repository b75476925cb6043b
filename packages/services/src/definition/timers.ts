/**
 * Decides whether the cluster takes over the schedule of a timer unit. systemd records the last run on each node, so a timer that moves
 * would repeat a due time, or miss it.
 */
import type { Installation } from '@systole/api';
import { isEqual, isJobAgent, type Primitive } from '@systole/cib';
import { printable, sh } from '@systole/kernel';
import { parameterOf } from './layout.ts';
import { type Definition, type OptionKey, serviceOptions } from './options.ts';
import type { SurveyedNode, SurveyedProgram } from './preflight.ts';
import { programsOf } from './programs.ts';

export type CalendarTimer = NonNullable<Installation['calendarTimer']>;

/** The timer that a job's resource has taken over. */
export function timerOf(primitive: Primitive): CalendarTimer | undefined {
  if (primitive.agent === undefined || !isJobAgent(primitive.agent) || !parameterOf(primitive, 'timer'))
    return undefined;
  return { service: parameterOf(primitive, 'unit') ?? '', schedule: parameterOf(primitive, 'schedule') ?? '' };
}

/** Whether a service has nothing that a job cannot have. */
export const couldBeJob = (definition: Definition): boolean =>
  programsOf(definition).length === 1 &&
  (serviceOptions.schedule.contradicts ?? []).every((key) => definition[key] === undefined);

/** Undefined unless all nodes have the same calendar timer. */
export function surveyedTimer([first, ...others]: readonly SurveyedNode[]): CalendarTimer | undefined {
  const timer = first?.installation.calendarTimer;
  return others.every(({ installation }) => isEqual(installation.calendarTimer, timer)) ? timer : undefined;
}

/** Objects to a timer with `Persistent=true` that systemd keeps running, unless it runs on every node, or always on the same one. */
export function repeatingTimers(
  { definition, named }: { readonly definition: Definition; readonly named: ReadonlySet<OptionKey> },
  programs: readonly SurveyedProgram[],
): readonly string[] {
  if (!named.has('units') || definition.stateless || definition['local-data']) return [];
  if (couldBeJob(definition) && surveyedTimer(programs[0]?.nodes ?? []) !== undefined) return [];
  const timers = programs.flatMap(({ nodes }) =>
    nodes.flatMap(({ installation }) => installation.persistentTimers ?? []),
  );
  const texts = timers.map(({ timer, service, schedules: [schedule, other] }) => {
    const job =
      schedule === undefined || other !== undefined
        ? ''
        : `Run ${sh`systemctl disable --now ${timer}`} on every node, and add it as a job, which also makes up missed runs: ${sh`--unit ${service} --schedule ${schedule}`}\n    → `;
    return `${printable(`${timer} has Persistent=true, so it would repeat its last run after a move.`)}\n    → ${job}To keep the timer, set Persistent=false`;
  });
  return [...new Set(texts)];
}
